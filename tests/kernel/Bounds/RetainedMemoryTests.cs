using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.StateMachine;
using Quorate.Tests.Kits;
using Quorate.Tests.StateMachine;

namespace Quorate.Tests.Bounds;

/// <summary>
/// Tests that the memory a server retains, including free blocks and temporary copies, stays within its configured limits
/// (kernel/docs/design/limits.md#memory).
/// </summary>
[Slow]
public class RetainedMemoryTests(ITestOutputHelper output)
{
    private static readonly int[] ShrinkingSizes = [8200, 4100, 2049, 1025, 513, 257, 129];

    /// <summary>
    /// Runs random workloads, and prints the five with the highest usage in each memory category. <c>QUORATE_HISTORIES</c> sets the number
    /// of workloads.
    /// </summary>
    [Fact]
    public void Random_workloads_retain_no_more_memory_than_the_limits_allow()
    {
        var histories = int.TryParse(Environment.GetEnvironmentVariable("QUORATE_HISTORIES"), out var wanted) ? wanted : 4;
        var shares = new List<(double Share, string Memory, string Phases)>();
        Phase.Any.Array[2, 12].Sample(phases =>
        {
            var (history, text) = (new MemoryHistory().Run(phases), string.Join(' ', phases));
            shares.Add((history.TreeShare, "tree", text));
            shares.Add((history.ClientShare, "clients", text));
            shares.Add((history.BufferShare, "buffers", text));
            shares.Add((history.EffectShare, "effects", text));
        }, iter: histories, threads: 1);
        foreach (var memory in shares.OrderByDescending(static run => run.Share).GroupBy(static run => run.Memory))
            foreach (var run in memory.Take(5))
                output.WriteLine($"{run.Memory}: {run.Share:F2} {run.Phases}");
    }

    [Theory]
    [InlineData(PhaseKind.Data)]
    [InlineData(PhaseKind.Names)]
    internal void A_few_surviving_znodes_of_each_size_do_not_pin_the_memory_of_deleted_ones(PhaseKind kind) =>
        new MemoryHistory().Run([.. ShrinkingSizes.SelectMany(size => new Phase[] { new(kind, size), new(PhaseKind.Thin, KeptEach: 14) })]);

    /// <summary>
    /// Each workload fills the tree's memory budget. All but one in 500 znodes are then deleted, which leaves survivors scattered across
    /// the chunks of the tree's tables.
    /// </summary>
    [Fact]
    public void Table_memory_of_deleted_znodes_is_reused_for_data()
    {
        Phase[] fills = [new(PhaseKind.Parents, 1), new(PhaseKind.EphemeralNames, 1), new(PhaseKind.Acls, 1), new(PhaseKind.Data, 257)];
        var thin = new Phase(PhaseKind.Thin, KeptEach: 500);
        var history = new MemoryHistory().Run([.. fills.SelectMany(fill => new[] { fill, thin }), new(PhaseKind.Data, 4097)]);
        output.WriteLine($"tree: {history.TreeShare:F2}");
    }

    /// <summary>
    /// Uses ACLs of just over 512 entries, where the tables of an ACL's lookup index have just doubled and waste the most memory.
    /// </summary>
    [Fact]
    public void The_indexes_of_long_ACLs_stay_within_the_budget() =>
        output.WriteLine($"tree: {new MemoryHistory().Run(new Phase(PhaseKind.Acls, 512 * 16)).TreeShare:F2}");

    [Fact]
    public void A_few_surviving_watches_of_each_size_do_not_pin_the_memory_of_removed_ones() => new MemoryHistory().Run(
        [.. Enumerable.Range(0, 24).Select(static i => new Phase(PhaseKind.Watches, (int)(400 * Math.Pow(1.15, i)), KeptEach: 40))]);

    [Fact]
    public void Client_memory_freed_by_watches_is_reused_for_other_watches_and_requests() => new MemoryHistory().Run(
        new(PhaseKind.SharedWatches), new(PhaseKind.Watches, 1, KeptEach: 100), new(PhaseKind.Watches, 9000, KeptEach: 2),
        new(PhaseKind.UnreadRequests, 9000));

    [Theory]
    [InlineData(PhaseKind.EphemeralNames, PhaseKind.CloseInSnapshot)]
    [InlineData(PhaseKind.Data, PhaseKind.FailingMultiInSnapshot)]
    internal void Closing_a_session_or_failing_a_multi_during_a_snapshot_uses_bounded_memory(PhaseKind fill, PhaseKind change) =>
        new MemoryHistory().Run(new(fill, 60_000), new(change), new(PhaseKind.Restart));

    [Fact]
    public void Deleting_many_ephemerals_during_a_snapshot_retains_no_excess_memory() => new MemoryHistory().Run(
        new(PhaseKind.Acls, 30721), new(PhaseKind.UnreadRequests, 7), new(PhaseKind.Thin, KeptEach: 32769),
        new(PhaseKind.EphemeralNames, 3), new(PhaseKind.Resize, 10241, KeptEach: 353), new(PhaseKind.EphemeralNames, 13313),
        new(PhaseKind.ReadBurst), new(PhaseKind.CloseInSnapshot));

    [Theory]
    [InlineData(PhaseKind.SyncBurst)]
    [InlineData(PhaseKind.ReadBurst)]
    [InlineData(PhaseKind.EventBurst)]
    [InlineData(PhaseKind.LongReads)]
    internal void A_burst_from_many_clients_stays_within_the_memory_limits(PhaseKind burst) =>
        new MemoryHistory().Run(new(PhaseKind.Names, 30_000), new(PhaseKind.Thin, KeptEach: 8), new(burst, 65_000));

    [Fact]
    public void Applying_entries_pauses_while_a_snapshot_still_needs_the_data_that_an_earlier_entry_deleted()
    {
        var world = SoloWorld.Serving(limits: new() { SnapshotBytesInFlight = 100_000 });
        var (owner, other) = (world.Client(), world.Client());
        for (var i = 0; i < 60; i++)
            owner.Create($"/{i}", new('x', 100_000), flags: 1).SendAll();
        var largest = 0;
        world.DiskRequested = request => largest = Math.Max(largest, request.Bytes.Length);
        world.SlowDisk = true;
        world.Execute(OperatorRequest.Snapshot);
        owner.CloseSession().SendAll();
        other.Create("/next").SendAll();
        world.SlowDisk = false;
        world.Finish();
        other.Expect("create /next");
        Assert.InRange(largest, 0, 2 << 20);
        var digest = world.Server.Machine.Tree.Digest;
        world.Wait(0.1);
        Assert.Equal(digest, world.KillAndRestart().Server.Machine.Tree.Digest);
    }

    [Fact]
    public void Expiring_a_session_does_not_allocate_copies_of_its_ephemeral_paths()
    {
        var driver = new MachineDriver();
        var session = driver.OpenSession();
        for (var i = 1u; i <= 50; i++)
            driver.Create(session, i, $"/{i}{new string('x', 100_000)}", flags: 1);
        var before = GC.GetAllocatedBytesForCurrentThread();
        driver.Apply(new() { Kind = CommandKind.ExpireSession, Session = session });
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);
        Assert.Equal(50, driver.Changes.Count);
    }

    [Fact]
    public void Clients_whose_requests_take_the_most_memory_are_closed_and_the_others_continue()
    {
        var world = SoloWorld.Serving(limits: new() { FrameBytes = 100_000, ClientBytes = 915_000 });
        var modest = world.Client();
        var greedy = Enumerable.Range(0, 10).Select(_ => world.Client()).ToList();
        foreach (var client in greedy.Prepend(modest))
        {
            world.Deliver(InputKind.ClientStalled, client.Id.Value, default);
            client.Exists(client == modest ? "/" : "/" + new string('x', 90_000)).SendAll();
        }
        Assert.InRange(greedy.Count(static client => !client.IsClosedByServer), 3, 4);
        Assert.Contains(world.Log, static note => note.Contains("quorate.maxClientBytes", StringComparison.Ordinal));
        world.Deliver(InputKind.ClientDrained, modest.Id.Value, default);
        world.Settle();
        modest.Expect("exists v0");
    }

    /// <summary>Checks the memory sizing table in checklist.md, which assumes znodes with 100 bytes of data and a 30-byte path.</summary>
    [Theory]
    [InlineData(256, 220_000), InlineData(512, 500_000), InlineData(1024, 1_000_000), InlineData(4096, 4_400_000)]
    public void Each_container_memory_limit_fits_the_documented_number_of_znodes(long mebibytes, int znodes)
    {
        var limits = MemoryBudgets.Apply(new(), (mebibytes << 20) * 3 / 4);
        Assert.InRange(StateBudget.BytesOf(znodes, 130L * znodes, aclBytes: 0), 0, StateBudget.Usable(limits.StateBytes));
        Assert.InRange(znodes, 0, StateBudget.Usable(limits.Znodes));
    }

    [Theory]
    [InlineData(96)]
    [InlineData(768)]
    [InlineData(64_000)]
    public void The_default_state_and_client_memory_budgets_together_fit_in_the_heap(long mebibytes)
    {
        const int SessionBytes = 200, RuntimeBytes = 20 << 20;
        var limits = MemoryBudgets.Apply(new(), mebibytes << 20);
        var state = MemoryHistory.TreeBound(limits) + (long)SessionBytes * limits.Sessions;
        var log = limits.LogRingBytes + limits.UncommittedBytes + limits.QueuedRequestBytes;
        Assert.InRange(state + limits.ClientBytes * 9 / 8 + log + RuntimeBytes, 0, mebibytes << 20);
    }
}
