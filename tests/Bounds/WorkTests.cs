using Quorate.Simulation.Costs;
using static Quorate.Simulation.Costs.Dimension;

namespace Quorate.Tests.Bounds;

/// <summary>Requests stay within their budget of work (kernel/docs/design.md#work). Each named case once exceeded it.</summary>
public class WorkTests
{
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
        ["a long and deep path with quotas"] = new(CostRequest.SetQuota, (Depth, 100), (TopNameBytes, 20_000), (Quotas, 1), (OperationCount, 9)),
        ["such a path with a recursive watch"] = new(CostRequest.SetData, (Depth, 100), (TopNameBytes, 20_000), (Watchers, 1), (WatchKind, 1)),
        ["a multi with many identities"] = new(CostRequest.Check, (Identities, 330), (Private, 1), (OperationCount, 1000)),
        ["a multiRead with many identities"] = new(CostRequest.GetData, (Identities, 330), (Private, 1), (OperationCount, 1000)),
        ["setWatches with many identities"] = new(CostRequest.SetWatches, (Identities, 330), (Private, 1), (OperationCount, 1000), (Fails, 1)),
        ["many identities on many ACLs"] =
            new(CostRequest.Check, (Identities, 330), (Leaves, 200), (AclEntries, 15), (DistinctAcls, 1), (OperationCount, 200), (Target, 1)),
        ["auth entries for many identities"] = new(CostRequest.CreateAndDelete, (Identities, 330), (AuthEntries, 3), (OperationCount, 5000)),
        ["watchers that may not read"] =
            new(CostRequest.SetData, (Watchers, 1000), (Private, 1), (OperationCount, 10_000)),
    };

    public static TheoryData<string> Names => [.. Cases.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_request_stays_within_its_budget(string name)
    {
        var cost = new CostTrial(Cases[name]).Measure();
        Assert.False(cost.IsOverBudget, cost.ToString());
    }

    [Fact]
    public void The_search_finds_no_request_above_its_budget() => Assert.Null(new CostSearch(seed: 1, sizeMax: 256 << 10).Run(trials: 500));
}
