using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests that one member's settings cannot weaken the access rules of its cluster.</summary>
public sealed class AccessPolicyTests
{
    private static readonly TimeSpan LongEnough = TimeSpan.FromSeconds(10);
    private static readonly int[] All = [1, 2, 3];

    private readonly List<string> _replies = [], _log = [];
    private ServerWorld _world = null!;

    [Theory]
    [InlineData(null), InlineData(false)]
    public void A_member_that_loses_the_key_keeps_the_cluster_closed_even_as_its_leader(bool? key)
    {
        Found(closed: true);
        Restart(3, Closed(key));
        Assert.Equal((false, true), (StrangerReads(3), OperatorReads(3)));
        Assert.Equal(Restraint.ClosedWithoutKey, _world[3].Server.Restraint);
        Assert.False(_world[3].Server.ShowsTree);
        MoveLeader(3);
        Assert.True(_world[3].Server.Leads);
        Assert.DoesNotContain(All, StrangerReads);
    }

    [Fact]
    public void A_member_without_the_key_logs_once_that_the_cluster_is_closed_and_once_that_it_is_open()
    {
        Found(closed: true);
        Restart(3, Closed(false));
        Assert.Single(_log, static line => line.Contains("The cluster is closed, but", StringComparison.Ordinal));
        Restart(1, Closed(false));
        _log.Clear();
        Restart(2, Closed(false));
        Assert.Single(_log, static line => line.StartsWith("3 ", StringComparison.Ordinal)
            && line.Contains("The cluster is open", StringComparison.Ordinal));
    }

    [Fact]
    public void A_cluster_is_closed_from_its_founding_even_if_a_member_is_lost_immediately()
    {
        _world = new(3, 0, Closed(true)(new()), new(), static (_, _) => { }, _replies.Add);
        _world.End(3, keeps: null);
        _world.Elect(1);
        Restart(2, Closed(null));
        Assert.Equal((false, true), (StrangerReads(2), OperatorReads(2)));
    }

    [Fact]
    public void A_rolling_restart_closes_the_cluster_only_once_all_members_have_the_key()
    {
        Found(closed: null);
        Restart(1, Closed(true));
        Restart(2, Closed(true));
        MoveLeader(1);
        Assert.True(StrangerReads(3));
        Restart(3, Closed(true));
        Restart(3, Closed(null));
        Assert.False(StrangerReads(3));
    }

    [Fact]
    public void A_rolling_restart_opens_the_cluster_without_downtime_once_all_members_agree()
    {
        Found(closed: true);
        foreach (var id in All)
        {
            _world.End(id, keeps: null);
            _world.Run(LongEnough);
            Assert.All(All.Except([id]), other => Assert.Equal((false, true), (StrangerReads(other), OperatorReads(other))));
            Start(id, Closed(false));
        }
        Assert.All(All, id => Assert.True(_world[id].Server.ShowsTree && StrangerReads(id)));
        Restart(1, Closed(null));
        Assert.True(StrangerReads(1));
    }

    [Theory]
    [InlineData(1, false), InlineData(3, false), InlineData(1, true), InlineData(3, true)]
    public void Removing_the_key_from_all_members_does_not_open_the_cluster(int voters, bool startsFromSnapshots)
    {
        Found(closed: true, voters);
        foreach (var id in All[..voters])
        {
            if (startsFromSnapshots)
                TakeSnapshot(id);
            _world.End(id, keeps: null);
        }
        foreach (var id in All[..voters])
            Start(id, Closed(id == 1 ? null : false));
        Assert.All(All[..voters], id => Assert.Equal((false, true), (StrangerReads(id), OperatorReads(id))));
    }

    [Fact]
    public void A_member_that_has_withdrawn_its_consent_keeps_the_cluster_closed()
    {
        Found(closed: true);
        Restart(1, Closed(false));
        MoveLeader(1);
        Restart(2, Closed(false));
        _world.End(2, keeps: null);
        Restart(3, Closed(false));
        Start(2, Closed(true));
        Assert.DoesNotContain(All, StrangerReads);
    }

    [Theory]
    [InlineData(null, false), InlineData(false, false), InlineData(true, true)]
    public void A_readmitted_member_with_laxer_rules_neither_serves_nor_leads_until_they_are_corrected(bool? key, bool skipsAcls)
    {
        Found(closed: true);
        Replace(3, settings => Closed(key)(settings) with { SkipAcl = skipsAcls });
        AssertHeldBack(3);
        Restart(3, static settings => settings);
        AssertHeldBack(3);
        TakeSnapshot(3);
        Restart(3, static settings => settings);
        AssertHeldBack(3);
        Restart(3, settings => Closed(true)(settings) with { SkipAcl = false });
        MoveLeader(3);
        Assert.True(_world[3].Server.Leads && OperatorReads(3));
    }

    [Fact]
    public void A_readmitted_member_is_not_vetted_by_entries_from_before_the_rules_became_stricter()
    {
        Found(closed: null, skipsAcls: true);
        foreach (var id in All)
            Restart(id, static settings => settings with { SkipAcl = false });
        MoveLeader(1);
        Replace(3, static settings => settings with { SkipAcl = true });
        AssertHeldBack(3);
    }

    [Fact]
    public void A_readmitted_member_with_the_same_rules_may_change_them_like_any_other()
    {
        Found(closed: null);
        Replace(3, static settings => settings);
        Assert.True(_world[3].Server.ShowsTree);
        Restart(3, static settings => settings with { SkipAcl = true });
        Assert.True(StrangerReads(3));
    }

    [Fact]
    public void A_laxer_member_leaves_the_election_to_the_others()
    {
        Found(closed: null);
        Replace(3, static settings => settings with { SkipAcl = true });
        _world[3].Stepped = () => Assert.Equal(Role.Follower, _world[3].Role);
        for (var failures = 0; failures < 10; failures++)
        {
            var leader = _world.All.Single(static member => member.Server.Leads).Id.Value;
            _world.End(leader, keeps: null);
            _world.Run(LongEnough);
            Start(leader, static settings => settings);
        }
    }

    [Fact]
    public void A_laxer_member_with_the_newest_log_passes_it_on_without_serving()
    {
        Found(closed: null);
        Replace(3, static settings => settings with { SkipAcl = true });
        _world.End(2, keeps: null);
        _world.Client("operator").Create("/late", "kept");
        _world.Settle();
        _world.End(1, keeps: null);
        _world[3].Stepped = () => Assert.False(_world[3].Server.ServesReads);
        Start(2, static settings => settings);
        Assert.True(_world[2].Server.Leads);
        Assert.True(Reads(2, isOperator: false, "/late"));
        AssertHeldBack(3);
    }

    private static Func<Settings, Settings> Closed(bool? key) =>
        settings => settings with { ClosedRoot = key is true, RequiresVerifiedIdentity = key is true, OpensCluster = key is false };

    private void Found(bool? closed, int voters = 3, bool skipsAcls = false)
    {
        var settings = Closed(closed)(new() { SkipAcl = skipsAcls });
        _world = new(voters, 0, settings, new(), (id, line) => _log.Add($"{id.Value} {line}"), _replies.Add);
        _world.Elect(1);
    }

    private void Start(int id, Func<Settings, Settings> change)
    {
        _world[id].Settings = change(_world[id].Settings);
        _world.Restart(id);
        _world.Run(LongEnough);
    }

    private void Restart(int id, Func<Settings, Settings> change)
    {
        _world.End(id, keeps: null);
        Start(id, change);
    }

    private void Replace(int id, Func<Settings, Settings> change)
    {
        _world.End(id, keeps: null);
        _world[id].Disk = new();
        Start(id, change);
        _world.Connect("operator", 1, isOperator: true);
        _world.Client("operator").Reconfig($"server.{id}=", leaving: null);
        _world.Run(LongEnough);
        Assert.True(_world[id].Server.Raft.IsMember);
    }

    private void TakeSnapshot(int id)
    {
        _world[id].Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, default);
        _world.Run(LongEnough);
    }

    private void MoveLeader(int to)
    {
        _world.All.Single(static member => member.IsUp && member.Server.Leads)
            .Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [(byte)to]);
        _world.Run(LongEnough);
    }

    private void AssertHeldBack(int id)
    {
        var term = _world[id].Server.Term;
        MoveLeader(id);
        Assert.Equal((term, Restraint.LaxerRules), (_world[id].Server.Term, _world[id].Server.Restraint));
        Assert.False(_world[id].Server.ServesReads || _world[id].Server.Admin.IsServing || StrangerReads(id));
    }

    private bool StrangerReads(int id) => Reads(id, isOperator: false);

    private bool OperatorReads(int id) => Reads(id, isOperator: true);

    private bool Reads(int id, bool isOperator, string path = "/zookeeper/quota")
    {
        _replies.Clear();
        var client = new ServerClient("client", _world[id], _replies.Add, isOperator: isOperator);
        _world.Settle();
        if (client.Session == SessionId.None)
            return false;
        client.Get(path);
        _world.Settle();
        return _replies.Exists(reply => reply.Contains($"get {path} Ok", StringComparison.Ordinal));
    }
}
