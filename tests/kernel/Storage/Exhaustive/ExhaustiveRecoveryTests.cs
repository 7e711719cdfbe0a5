using static Quorate.Tests.Storage.StorageStep;

namespace Quorate.Tests.Storage;

/// <summary>
/// Tests recovery against every short sequence of storage operations, crashes and corruption, using <see cref="StorageSearch"/>.
/// </summary>
public class ExhaustiveRecoveryTests(ITestOutputHelper output)
{
    private static readonly StorageStep[] StepsOfSingleServer = [AppendOne, AppendTwo, Idle, Snapshot, SnapshotBeforeLast];

    [Fact]
    public void Recovery_is_correct_after_any_three_storage_operations_and_a_crash() => Search(new(Depth: 3, Crashes: 1));

    [Fact]
    public void Standalone_recovery_is_correct_after_any_three_storage_operations_and_a_crash() =>
        Search(new(Depth: 3, Crashes: 1) { IsSingleServer = true, Steps = StepsOfSingleServer });

    [Theory]
    [InlineData(StorageOrigin.Empty, false), InlineData(StorageOrigin.Empty, true)]
    [InlineData(StorageOrigin.Imported, false), InlineData(StorageOrigin.Imported, true)]
    internal void Recovery_handles_crashes_while_a_new_data_directory_is_initialized(StorageOrigin origin, bool isSingleServer) =>
        Search(new(Depth: 1, Crashes: 2) { Origin = origin, IsSingleServer = isSingleServer, Steps = [AppendOne] });

    [Fact]
    public void Recovery_handles_log_truncations_and_snapshot_installs_while_a_flush_is_in_flight() =>
        Search(new(Depth: 3, Crashes: 1) { Prefix = [AppendTwo, AppendOne], Steps = [BeginAppend, ReplaceOne, ReplaceTwoByOne, Install] });

    [Fact]
    public void Recovery_handles_a_crash_during_corruption_repair() => Search(new(Depth: 1, Crashes: 2) { Prefix = [AppendTwo, Snapshot] });

    [Fact]
    public void Recovery_handles_a_torn_log_write_followed_by_a_torn_segment_header() =>
        Search(new(Depth: 2, Crashes: 3) { Prefix = [AppendTwo], Steps = [NewLeaderAhead, SnapshotBeforeLast], Corrupts = false });

    [Fact]
    public void Recovery_handles_three_crashes_during_a_snapshot_install() =>
        Search(new(Depth: 1, Crashes: 3) { Prefix = [AppendOne], Steps = [Install], Corrupts = false });

    [Fact]
    public void Recovery_handles_two_crashes_that_tear_the_superblock() => Search(new(Depth: 1, Crashes: 2)
    {
        Prefix = [AppendOne, Snapshot, AppendOne],
        Steps = [Snapshot],
        IsSingleServer = true,
        MembershipBytes = 600,
        Corrupts = false,
    });

    [Fact, Slow]
    public void Recovery_is_correct_after_any_five_storage_operations_and_a_crash() => Search(new(Depth: 5, Crashes: 1));

    [Fact, Slow]
    public void Recovery_is_correct_after_three_storage_operations_and_two_crashes() =>
        Search(new(Depth: 3, Crashes: 2) { Steps = [AppendOne, AppendTwo, NewLeader, ReplaceOne, Idle, Snapshot, Install] });

    [Fact, Slow]
    public void Recovery_is_correct_after_four_storage_operations_and_three_crashes() =>
        Search(new(Depth: 3, Crashes: 3) { Prefix = [AppendTwo], Steps = [.. StepsOfSingleServer, NewLeaderAhead], Corrupts = false });

    private void Search(SearchScope scope)
    {
        var recoveries = new StorageSearch(scope).Run();
        Assert.True(recoveries > 0, "The prefix of the scope is impossible.");
        output.WriteLine($"{recoveries:N0} recoveries");
    }
}
