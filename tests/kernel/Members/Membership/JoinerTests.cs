using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests whether a joiner (a server that receives the log but is not yet a member) serves clients. This matters because ZooKeeper's tools
/// wait for a new server to serve before they add it to the cluster.
/// </summary>
public sealed class JoinerTests : IDisposable
{
    private static readonly TimeSpan LongEnough = TimeSpan.FromSeconds(10);

    private readonly MemoryTrio _trio = new(settings: ReconfigHelpers.Settings with { TracksReadiness = true });

    public void Dispose() => _trio.Dispose();

    [Fact]
    public void A_new_server_serves_like_an_observer_and_keeps_its_clients_when_it_is_added()
    {
        var joiner = Join();
        var client = _trio.Operator(joiner);
        Assert.Equal(0, client.Await(client.BeginCreate("/before")).Error);
        Assert.Equal(0, client.Await(client.BeginSync()).Error);
        Assert.Equal(("observer", true, false), (joiner.Server.Admin.Mode, joiner.Server.IsJoiner, joiner.Server.Readiness.WasReady));

        Assert.Equal(0, client.Await(client.BeginReconfig(ReconfigHelpers.Line(4))).Error);
        Assert.Equal(0, client.Await(client.BeginCreate("/after")).Error);
        Assert.Equal(("follower", false, true), (joiner.Server.Admin.Mode, joiner.Server.IsJoiner, joiner.Server.Readiness.WasReady));
    }

    [Theory]
    [InlineData(false, false, false), InlineData(true, false, true), InlineData(false, true, true), InlineData(true, true, true)]
    public void A_joiner_serves_only_if_configured_as_an_observer_or_if_reconfig_is_on(bool isObserver, bool isReconfigEnabled, bool serves)
    {
        var output = new List<string>();
        var world = WorldWithJoiner(voters: 3, output, new() { ReconfigEnabled = isReconfigEnabled }, isObserver: isObserver);
        Assert.Equal(serves, OpensSession(world, 4));
        Assert.Equal(serves, world[4].Server.ServesReads);
        Assert.Equal(!serves, output.Exists(static line => line.Contains("until quorate members add", StringComparison.Ordinal)));

        world.End(4, keeps: null);
        world.Restart(4);
        world.Run(LongEnough);
        Assert.Equal(serves, OpensSession(world, 4));
    }

    [Fact]
    public void A_joining_server_does_not_serve_clients_just_because_another_server_is_configured_as_an_observer()
    {
        var other = new EnsembleMember(new(5), "other:2888", IsObserver: true);
        var world = WorldWithJoiner(voters: 3, [], new(), members => members with { Ensemble = [.. members.Ensemble, other] });
        Assert.Equal(world[1].Server.LogEnd, world[4].Server.LogEnd);
        Assert.False(OpensSession(world, 4));
    }

    [Fact]
    public void A_joiner_partitioned_with_the_old_leader_disconnects_its_client_without_answering_a_sync()
    {
        var joiner = Join();
        var client = _trio.Connect(joiner);
        client.Await(client.BeginSync());
        _trio.Ensemble.Partition(_trio.Leader.Id.Value, joiner.Id.Value);
        var sync = client.BeginSync();
        _trio.Until(() => client.IsClosed, seconds: 6);
        Assert.Null(client.Find(sync));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void A_server_waiting_to_be_added_serves_clients_again_after_a_restart(bool isOrderly)
    {
        var joiner = Join();
        if (isOrderly)
            Stop(joiner);
        joiner.Restart();
        AssertServes(joiner);
    }

    [Fact]
    public void A_joining_server_restarted_from_a_snapshot_serves_clients_only_after_it_is_added()
    {
        var joiner = Join();
        RestartFromSnapshot(joiner);
        AssertRefuses(joiner);
        Change(ReconfigHelpers.Line(4));
        AssertServes(joiner);
    }

    [Theory]
    [InlineData(false, true), InlineData(true, false)]
    public void An_observer_with_only_a_server_line_serves_after_a_restart_from_a_snapshot_unless_it_is_laxer(bool skipsAcls, bool serves)
    {
        var world = WorldWithJoiner(voters: 3, [], new(), members => members with { SkipAcl = skipsAcls }, isObserver: true);
        RestartFromSnapshot(world, 4);
        Assert.Equal(serves, OpensSession(world, 4));
    }

    [Fact]
    public void An_observer_that_was_restarted_from_a_snapshot_stops_serving_when_it_is_removed()
    {
        var world = WorldWithJoiner(voters: 3, [], new(), isObserver: true);
        RestartFromSnapshot(world, 4);
        world.Connect("operator", 1, isOperator: true);
        world.Client("operator").Reconfig(ReconfigHelpers.Line(4, "observer"), leaving: null);
        world.Run(LongEnough);
        RestartFromSnapshot(world, 4);
        Assert.True(world[4].Server.Raft.IsMember && OpensSession(world, 4));

        world.Connect("remover", 1, isOperator: true);
        world.Client("remover").Reconfig(null, leaving: "4");
        world.Run(LongEnough);
        Assert.False(OpensSession(world, 4));
    }

    [Theory]
    [InlineData(3), InlineData(4)]
    public void A_removed_server_serves_no_clients_even_after_restarts(int id)
    {
        Join();
        Change(ReconfigHelpers.Line(4));
        var removed = _trio.Members[id - 1];
        Change(leaving: $"{id}");
        AssertRefuses(removed);
        removed.Restart();
        AssertRefuses(removed);
        RestartFromSnapshot(removed);
        AssertRefuses(removed);
    }

    [Fact]
    public void A_wiped_member_serves_clients_only_after_its_id_is_removed_from_the_membership()
    {
        var wiped = _trio.OtherFollower;
        wiped.Kill();
        wiped.Wipe();
        wiped.Restart();
        AssertRefuses(wiped);
        Change(leaving: $"{wiped.Id}");
        AssertServes(wiped);
    }

    [Fact]
    public void A_joining_server_can_still_open_sessions_after_another_server_has_used_its_id()
    {
        var output = new List<string>();
        var world = WorldWithJoiner(voters: 3, output);
        world.Connect("first", 4);

        // Connect the cluster to a second server that also has the id 4. The first one keeps running, but is cut off.
        var first = world[4];
        var second = new ServerMember(world, first.Settings);
        // The disk id is derived from a seed that depends on the start count. Use up one start, so that the second server does not get the
        // same disk id as the first.
        second.Start();
        second.End(keeps: null);
        second.Disk = new();
        world.Replace(second);
        world.Restart(4);
        world.Run(LongEnough);
        world.Connect("second", 4);
        world.Replace(first);
        world.Link(4);
        world.Run(LongEnough);

        world.Connect("third", 4);
        Assert.Single(output, static line => line.Contains("Another server with the id 4", StringComparison.Ordinal));
    }

    [Fact]
    public void The_leader_logs_a_joining_servers_expected_audit_count_only_after_that_server_exits()
    {
        var output = new List<string>();
        var world = WorldWithJoiner(voters: 3, output);
        world[1].SeesRequests = true;
        world.Connect("writer", 4);
        world.Client("writer").Create("/a", "");
        world.Run(world.Settings.ElectionTimeout);
        Assert.DoesNotContain(output, IsAbsence);
        world.End(4, keeps: null);
        world.Run(world.Settings.ElectionTimeout);
        Assert.Single(output, IsAbsence);

        static bool IsAbsence(string line) => line.Contains("Member 4 is absent", StringComparison.Ordinal);
    }

    [Fact]
    public void Writes_forwarded_by_a_joining_server_do_not_delay_the_shutdown_of_the_only_member()
    {
        var world = WorldWithJoiner(voters: 1, []);
        world.Connect("writer", 2);
        world[1].IsDiskSlow = true;
        world.Client("writer").Create("/before", "");
        world.Settle();
        var end = world[1].Server.LogEnd;
        world[1].Step(InputKind.Operator, (ulong)OperatorRequest.Stop, default);
        world.Client("writer").Create("/after", "");
        world.Settle();
        Assert.Equal((ServerState.Stopping, end), (world[1].Server.State, world[1].Server.LogEnd));
    }

    [Theory]
    [InlineData(true, false, true), InlineData(false, false, false), InlineData(true, true, false)]
    public void A_joiner_with_weaker_ACL_settings_than_its_cluster_serves_no_clients(bool isClosed, bool skipsAcls, bool serves)
    {
        foreach (var isObserver in (bool[])[true, false])
        {
            var closed = new Settings { ClosedRoot = true, ReconfigEnabled = !isObserver };
            var world = WorldWithJoiner(
                voters: 3, [], closed, members => members with { ClosedRoot = isClosed, SkipAcl = skipsAcls }, isObserver);
            Assert.Equal(serves, OpensSession(world, 4));
        }
    }

    [Theory]
    [InlineData(true, false, true), InlineData(false, false, false), InlineData(true, true, false)]
    public void A_joiner_with_weaker_ACL_settings_serves_no_clients_even_after_it_is_added(bool isClosed, bool skipsAcls, bool serves)
    {
        var world = WorldWithJoiner(
            voters: 3, [], new() { ClosedRoot = true }, members => members with { ClosedRoot = isClosed, SkipAcl = skipsAcls });
        AddJoiner(world);
        Assert.Equal(serves, OpensSession(world, 4));
    }

    [Fact]
    public void A_cluster_that_moves_to_a_server_with_weaker_ACL_settings_keeps_serving()
    {
        var world = WorldWithJoiner(voters: 3, [], new() { StandaloneEnabled = false }, members => members with { SkipAcl = true });
        world.Connect("operator", 1, isOperator: true);
        world.Client("operator").Reconfig(ReconfigHelpers.Line(4), leaving: "1,2,3");
        world.Run(LongEnough);
        Assert.True(OpensSession(world, 4));
    }

    [Fact]
    public void An_added_server_keeps_serving_while_a_rolling_restart_opens_the_cluster()
    {
        var world = WorldWithJoiner(voters: 3, [], new() { ClosedRoot = true });
        AddJoiner(world);
        world.End(4, keeps: null);
        world.Replace(new(world, world[4].Settings with { ClosedRoot = false }) { Disk = world[4].Disk });
        world.Restart(4);
        world.Run(LongEnough);
        Assert.True(OpensSession(world, 4));
    }

    private static void AddJoiner(ServerWorld world)
    {
        world.Connect("operator", 1, isOperator: true);
        world.Client("operator").Reconfig(ReconfigHelpers.Line(4), leaving: null);
        world.Run(LongEnough);
        Assert.True(world[4].Server.Raft.IsMember);
    }

    private static void RestartFromSnapshot(ServerWorld world, int id)
    {
        world[id].Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, default);
        world.Run(LongEnough);
        world.End(id, keeps: null);
        world.Restart(id);
        world.Run(LongEnough);
    }

    private static bool OpensSession(ServerWorld world, int id)
    {
        var client = new ServerClient("client", world[id], static _ => { }, null, isOperator: false);
        world.Settle();
        return client.Session != SessionId.None;
    }

    private static ServerWorld WorldWithJoiner(
        int voters, List<string> output, Settings? settings = null, Func<Settings, Settings>? ofJoiner = null, bool isObserver = false)
    {
        settings ??= new() { ReconfigEnabled = true };
        var world = new ServerWorld(voters, 0, settings, new(), (_, text) => output.Add(text), static _ => { });
        world.Elect(1);
        var own = new EnsembleMember(new((byte)(voters + 1)), "joiner:2888", IsObserver: isObserver);
        var shared = ofJoiner?.Invoke(world[1].Settings) ?? world[1].Settings;
        world.Replace(new(world, shared with { Id = own.Id, Ensemble = [.. shared.Ensemble, own] }));
        world.Restart(own.Id.Value);
        world.Run(LongEnough);
        return world;
    }

    private MemoryMember Join()
    {
        var joiner = _trio.Ensemble.Join();
        _trio.Until(_trio.Agree);
        return joiner;
    }

    private void Change(string? joining = null, string? leaving = null)
    {
        var client = _trio.Operator(_trio.Leader);
        Assert.Equal(0, client.Await(client.BeginReconfig(joining, leaving)).Error);
    }

    private void Stop(MemoryMember server)
    {
        server.Ask(OperatorRequest.Stop);
        _trio.Until(() => server.State is ServerState.Stopped);
    }

    private void RestartFromSnapshot(MemoryMember server)
    {
        server.Ask(OperatorRequest.Snapshot);
        _trio.Advance(LongEnough);
        server.Restart();
    }

    private void AssertServes(MemoryMember server)
    {
        _trio.Until(() => server.State is ServerState.Serving);
        var client = _trio.Connect(server);
        Assert.Equal(0, client.Await(client.BeginSync()).Error);
    }

    private void AssertRefuses(MemoryMember server)
    {
        _trio.Advance(LongEnough);
        var client = _trio.Connect(server);
        _trio.Until(() => client.IsClosed);
        Assert.Equal(0, client.Session);
    }
}
