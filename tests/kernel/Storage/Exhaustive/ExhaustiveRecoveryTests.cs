using static Quorate.Tests.Storage.StorageStep;

namespace Quorate.Tests.Storage;

/// <summary>All short histories of a member's storage, with crashes and corruption: see <see cref="StorageSearch"/>.</summary>
public class ExhaustiveRecoveryTests(ITestOutputHelper output)
{
    private static readonly StorageStep[] StepsOfSingleServer = [AppendOne, AppendTwo, Idle, Snapshot, SnapshotBeforeLast];

    [Fact]
    public void Three_steps_and_a_crash() => Search(new(Depth: 3, Crashes: 1));

    [Fact]
    public void Three_steps_and_a_crash_of_a_single_server() =>
        Search(new(Depth: 3, Crashes: 1) { IsSingleServer = true, Steps = StepsOfSingleServer });

    [Theory]
    [InlineData(StorageOrigin.Empty, false), InlineData(StorageOrigin.Empty, true)]
    [InlineData(StorageOrigin.Imported, false), InlineData(StorageOrigin.Imported, true)]
    internal void Crashes_during_the_first_starts(StorageOrigin origin, bool isSingleServer) =>
        Search(new(Depth: 1, Crashes: 2) { Origin = origin, IsSingleServer = isSingleServer, Steps = [AppendOne] });

    [Fact]
    public void Steps_that_overtake_a_flush() =>
        Search(new(Depth: 3, Crashes: 1) { Prefix = [AppendTwo, AppendOne], Steps = [BeginAppend, ReplaceOne, ReplaceTwoByOne, Install] });

    [Fact]
    public void A_crash_during_or_after_a_repair() => Search(new(Depth: 1, Crashes: 2) { Prefix = [AppendTwo, Snapshot] });

    [Fact]
    public void A_torn_batch_and_then_a_torn_header() =>
        Search(new(Depth: 2, Crashes: 3) { Prefix = [AppendTwo], Steps = [NewLeaderAhead, SnapshotBeforeLast], Corrupts = false });

    [Fact]
    public void Three_crashes_during_an_install() =>
        Search(new(Depth: 1, Crashes: 3) { Prefix = [AppendOne], Steps = [Install], Corrupts = false });

    [Fact]
    public void Two_crashes_that_tear_the_superblock() => Search(new(Depth: 1, Crashes: 2)
    {
        Prefix = [AppendOne, Snapshot, AppendOne],
        Steps = [Snapshot],
        IsSingleServer = true,
        MembershipBytes = 600,
        Corrupts = false,
    });

    [Fact, Slow]
    public void Five_steps_and_a_crash() => Search(new(Depth: 5, Crashes: 1));

    [Fact, Slow]
    public void Three_steps_and_two_crashes() =>
        Search(new(Depth: 3, Crashes: 2) { Steps = [AppendOne, AppendTwo, NewLeader, ReplaceOne, Idle, Snapshot, Install] });

    [Fact, Slow]
    public void Four_steps_and_three_crashes() =>
        Search(new(Depth: 3, Crashes: 3) { Prefix = [AppendTwo], Steps = [.. StepsOfSingleServer, NewLeaderAhead], Corrupts = false });

    private void Search(SearchScope scope)
    {
        var recoveries = new StorageSearch(scope).Run();
        Assert.True(recoveries > 0, "The prefix of the scope is impossible.");
        output.WriteLine($"{recoveries:N0} recoveries");
    }
}
