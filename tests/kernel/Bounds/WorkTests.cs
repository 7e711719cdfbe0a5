using Quorate.Kernel;
using Quorate.Simulation.Costs;
using Quorate.Tests.Frontend;
using Quorate.Tests.Kits;
using static Quorate.Simulation.Costs.Dimension;

namespace Quorate.Tests.Bounds;

/// <summary>
/// Tests that the work of a request, measured in bytes touched, stays within its budget (kernel/docs/design/limits.md#work). Each named
/// case is a regression test for a request that used to exceed the budget.
/// </summary>
public class WorkTests
{
    private static readonly Limits Base = new() { LogRingBytes = 8 << 20, LogRingEntries = 1 << 12 };

    private static readonly Dictionary<string, CostCase> Cases = new()
    {
        ["a list above the limit"] = new(CostRequest.GetChildren, (Leaves, 20), (LeafNameBytes, 4000), (ListLimitShift, 8), (Target, 2)),
        ["a multiRead of such lists"] =
            new(CostRequest.GetChildren, (Leaves, 20), (LeafNameBytes, 4000), (ListLimitShift, 8), (Target, 2), (OperationCount, 100)),
        ["a write below a quota with a long text"] = new(CostRequest.SetData, (Quotas, 1), (QuotaTextBytes, 100_000)),
        ["a failing change of that quota"] = new(CostRequest.SetQuota, (Quotas, 1), (QuotaTextBytes, 100_000), (Fails, 1)),
        ["a failing set of a large znode"] = new(CostRequest.SetData, (DataBytes, 100_000), (Fails, 1)),
        ["a failing delete of large znodes"] =
            new(CostRequest.Delete, (Leaves, 10), (DataBytes, 100_000), (OperationCount, 10), (Target, 1), (Fails, 1)),
        ["a long and deep path with quotas"] =
            new(CostRequest.SetQuota, (Depth, 100), (TopNameBytes, 20_000), (Quotas, 1), (OperationCount, 9)),
        ["such a path with a recursive watch"] =
            new(CostRequest.SetData, (Depth, 100), (TopNameBytes, 20_000), (Watchers, 1), (WatchKind, 1)),
        ["a multi with many identities"] = new(CostRequest.Check, (Identities, 330), (Private, 1), (OperationCount, 1000)),
        ["a multiRead with many identities"] = new(CostRequest.GetData, (Identities, 330), (Private, 1), (OperationCount, 1000)),
        ["setWatches with many identities"] =
            new(CostRequest.SetWatches, (Identities, 330), (Private, 1), (OperationCount, 1000), (Fails, 1)),
        ["many identities on many ACLs"] =
            new(CostRequest.Check, (Identities, 330), (Leaves, 90), (AclEntries, 15), (DistinctAcls, 1), (OperationCount, 90), (Target, 1)),
        ["auth entries for many identities"] =
            new(CostRequest.CreateAndDelete, (Identities, 330), (AuthEntries, 3), (OperationCount, 1000)),
        ["watchers that may not read"] = new(CostRequest.SetData, (Watchers, 300), (Private, 1), (OperationCount, 10_000)),
    };

    public static TheoryData<string> Names => [.. Cases.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_worst_case_request_stays_within_its_work_budget(string name)
    {
        var cost = new CostTrial(Cases[name]).Measure();
        Assert.False(cost.IsOverBudget, cost.ToString());
    }

    [Fact]
    public void No_random_request_exceeds_its_work_budget() => Assert.Null(new CostSearch(seed: 1, sizeMax: 256 << 10).Run(trials: 300));

    [Fact]
    public void The_work_of_failing_multis_counts_towards_the_batch_limit()
    {
        var (world, client, path) = WithDeepPath(new(), Base with { WorkPerBatch = 1000 });
        world.SlowDisk = true;
        SendFailingMultis(client, path, 50);
        var (before, ahead) = (world.Applied.Count, 0);
        world.Replied = _ => ahead = Math.Max(ahead, world.Applied.Count - before - client.Count);
        world.Finish();
        Assert.Equal(50, client.Take().Length);
        Assert.InRange(ahead, 1, 3);
    }

    /// <summary>The entries total less than <c>SnapshotEveryBytes</c>, but replaying them after a restart would be expensive.</summary>
    [Fact]
    public void Log_entries_that_are_expensive_to_replay_trigger_a_snapshot_early()
    {
        var (world, client, path) = WithDeepPath(new() { SnapshotEveryBytes = 256 << 10 }, Base);
        world.Execute(OperatorRequest.Snapshot);
        world.Wait(1);
        world.Log.Clear();
        SendFailingMultis(client, path, 300);
        world.Wait(1);
        Assert.Contains(world.Log, static note => note.Contains("Wrote snapshot", StringComparison.Ordinal));
    }

    [Fact]
    public void Expensive_reads_with_short_replies_count_towards_the_batch_limit_of_their_connection()
    {
        var world = new FrontWorld(limits: new() { AnswerBytesPerBatch = 1000 });
        var client = world.Client();
        for (var xid = 1; xid <= 200; xid++)
            client.Call(RequestFrames.Create(xid, $"/{xid}", "", 1));
        for (var xid = 201; xid <= 210; xid++)
            client.Send(RequestFrames.Path(xid, OpCode.GetEphemerals, "/none"));
        world.AnswerReads();
        Assert.Equal((0, true), (world.Front.Pipeline.ReadyReads, world.Front.Pipeline.AnyReadWaits));
    }

    [Fact]
    public void Long_prefix_comparisons_in_getEphemerals_count_towards_ListBytes()
    {
        var client = new FrontWorld(limits: new() { ListBytes = 2000 }).Client();
        var common = "/" + new string('x', 1000);
        for (var xid = 1; xid <= 5; xid++)
            client.Call(RequestFrames.Create(xid, $"{common}{xid}", "", 1));
        Assert.Equal(ErrorCode.Ok, client.Call(RequestFrames.Path(6, OpCode.GetEphemerals, "/none")).Error);
        Assert.Equal(ErrorCode.SystemError, client.Call(RequestFrames.Path(7, OpCode.GetEphemerals, common + "none")).Error);
    }

    [Fact]
    public void A_long_quota_definition_is_still_enforced_after_a_multi_rollback_and_a_snapshot_load()
    {
        const string limits = "/zookeeper/quota/a/zookeeper_limits";
        var padding = new string(',', 1000);
        var world = SoloWorld.Serving(new() { EnforceQuota = true });
        var client = world.Client();
        client.Create("/a").Create("/zookeeper/quota/a").Create(limits, padding + "countHardLimit=2")
            .Create("/zookeeper/quota/a/zookeeper_stats").Multi(
                MultiOperations.Set(limits, padding), MultiOperations.Delete(limits), MultiOperations.Create("/b", padding + padding),
                MultiOperations.Check("/none")).SendAll().Take();
        client.Create("/a/1").Create("/a/2").SendAll().Expect("create /a/1", "create QuotaExceeded");
        world.Execute(OperatorRequest.Snapshot);
        world.Wait(1);
        world.KillAndRestart().Client().Create("/a/2").Set(limits, padding).Create("/a/2").SendAll()
            .Expect("create QuotaExceeded", "set v1", "create /a/2");
        world.CheckInvariants();
    }

    [Fact]
    public void Data_that_is_copied_into_a_snapshot_counts_as_work()
    {
        const int Length = 100_000;
        var world = SoloWorld.Serving();
        world.Client().Create("/large", new('x', Length)).Call();
        var before = world.Server.Machine.Work;
        world.Execute(OperatorRequest.Snapshot);
        world.Wait(1);
        Assert.InRange(world.Server.Machine.Work - before, Length, 2 * Length);
    }

    private static (SoloWorld SoloWorld, WorldClient Client, string Path) WithDeepPath(Settings settings, Limits limits)
    {
        var world = SoloWorld.Serving(settings, limits);
        var (client, path) = (world.Client(timeout: 40_000), "");
        for (var level = 0; level < 250; level++)
            client.Create(path += "/l");
        client.SendAll().Take();
        return (world, client, path);
    }

    private static void SendFailingMultis(WorldClient client, string path, int count)
    {
        for (var i = 0; i < count; i++)
            client.Multi(MultiOperations.Set(path, "x"), MultiOperations.Check("/none"));
        client.SendAll();
    }
}
