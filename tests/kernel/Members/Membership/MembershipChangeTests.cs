using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests membership changes in a running cluster: servers join, leave, change roles, or come back with a wiped disk.</summary>
public class MembershipChangeTests
{
    private static void Change(MemoryTrio trio, MemoryMember through, string? joining = null, string? leaving = null)
    {
        var client = trio.Operator(through);
        var reply = client.Await(client.BeginReconfig(joining, leaving));
        Assert.Equal(ErrorCode.Ok, (ErrorCode)reply.Error);
    }

    /// <summary>
    /// Has the leader (member 1) run a reconfig that gives member 3 a different address from the one in the configuration files.
    /// </summary>
    private static void MoveThird(ServerWorld world)
    {
        world.Connect("operator", 1, isOperator: true);
        world.Client("operator").Reconfig("server.3=elsewhere:2888:3888;2181", null);
        world.Run(4 * world.Settings.ElectionTimeout);
    }

    private static string[] HostsOfThird(ServerMember knownTo) =>
        [.. knownTo.Server.Contacts.Where(static server => server.Id.Value == 3).Select(static server => server.PeerAddress.Split(':')[0])];

    private static MemoryMember Filled(MemoryTrio trio)
    {
        var client = trio.Connect(trio.Leader);
        for (var i = 0; i < 20; i++)
            client.Await(client.BeginCreate($"/entry-{i}"));
        return trio.Leader;
    }

    private static bool Has(MemoryTrio trio, MemoryMember member, string path)
    {
        var client = trio.Connect(member);
        return client.Await(client.BeginGet(path)).Error == 0;
    }

    [Fact]
    public void A_server_with_an_empty_disk_joins_and_then_votes()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        Filled(trio);
        var fourth = trio.Ensemble.Join();
        trio.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(trio.Leader.Server.Machine.Digest, fourth.Server.Machine.Digest);
        Change(trio, trio.Follower, ReconfigHelpers.Line(4));
        trio.Until(trio.Agree);
        Assert.True(Has(trio, fourth, "/entry-19"));
        Assert.Equal("1 2 3 4", fourth.Server.Membership.ToString());

        trio.Follower.Kill();                                     // a quorum is now three of four, so the next write needs the new member
        var client = trio.Connect(trio.Leader);
        Assert.Equal(0, client.Await(client.BeginCreate("/with-three")).Error);
    }

    [Fact]
    public void A_reconfig_waits_for_an_added_server_that_starts_late()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        Filled(trio);
        var client = trio.Operator(trio.Follower);
        var asked = client.BeginReconfig(ReconfigHelpers.Line(4));
        trio.Advance(TimeSpan.FromMilliseconds(500));
        Assert.Null(client.Find(asked));
        trio.Ensemble.Join();
        Assert.Equal(0, client.Await(asked).Error);
    }

    [Fact]
    public void Client_writes_do_not_extend_a_reconfigs_wait_for_a_new_server_that_never_starts()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        trio.Ensemble.Join();
        var (writer, client) = (trio.Connect(trio.Leader), trio.Operator(trio.Leader));
        var asked = client.BeginReconfig($"{ReconfigHelpers.Line(4)},{ReconfigHelpers.Line(5)}");
        for (var i = 0; i < 40; i++)
        {
            writer.Await(writer.BeginCreate($"/during-{i}"));
            trio.Advance(TimeSpan.FromMilliseconds(100));
        }
        Assert.Equal(0, client.Find(asked)?.Error);
    }

    [Fact]
    public void A_voter_that_starts_long_after_it_was_added_counts_toward_the_quorum()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        Change(trio, Filled(trio), ReconfigHelpers.Line(4));
        trio.Follower.Kill();                                     // a majority of four is three, and only two are left
        var client = trio.Connect(trio.Leader);
        var asked = client.BeginCreate("/with-three");
        trio.Advance(TimeSpan.FromMilliseconds(50));
        Assert.Null(client.Find(asked));
        trio.Members.First(member => member.IsDown).Restart();
        trio.Until(() => trio.Agree());

        var fourth = trio.Ensemble.Join();
        trio.Until(trio.Agree);
        Assert.True(Has(trio, fourth, "/entry-19"));
        trio.Follower.Kill();
        client = trio.Connect(trio.Leader);
        Assert.Equal(0, client.Await(client.BeginCreate("/with-the-fourth")).Error);
        fourth.Kill();
        fourth.Wipe();
        fourth.Restart();
        trio.Advance(TimeSpan.FromSeconds(10));
        Assert.Null(trio.Ensemble.Leader);                        // with a wiped disk, server 4 no longer counts toward the quorum
    }

    [Fact]
    public void An_observer_started_only_after_it_was_added_catches_up_and_serves_clients()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        Change(trio, Filled(trio), ReconfigHelpers.Line(4, "observer"));
        Assert.Equal("1 2 3 (4)", trio.Leader.Server.Membership.ToString());
        var fourth = trio.Ensemble.Join();
        trio.Until(trio.Agree);
        Assert.True(Has(trio, fourth, "/entry-19"));
    }

    [Fact]
    public void A_server_that_was_never_added_does_not_count_toward_the_quorum()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        Filled(trio);
        var fourth = trio.Ensemble.Join();
        trio.Advance(TimeSpan.FromSeconds(1));
        foreach (var member in trio.Members.Take(3).Where(member => !member.Leads).ToArray())
            member.Kill();
        trio.Advance(TimeSpan.FromSeconds(10));
        Assert.Null(trio.Ensemble.Leader);
        Assert.Equal(ServerState.Looking, fourth.State);
    }

    [Fact]
    public void The_leader_is_removed_and_another_member_takes_over()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var removed = Filled(trio);
        var its = trio.Connect(removed);
        trio.Until(() => its.IsConnected);
        Change(trio, removed, leaving: $"{removed.Id}");          // the leader still replies to the reconfig that removes it
        trio.Until(() => trio.Ensemble.Leader is { } leader && leader != removed);
        Assert.True(its.IsClosed);
        Assert.Equal(ServerState.Looking, removed.State);
        var refused = trio.Connect(removed);
        trio.Until(() => refused.IsClosed);
        Assert.True(Has(trio, trio.Leader, "/entry-19"));
        removed.Kill();
        var client = trio.Connect(trio.Serving());
        Assert.Equal(0, client.Await(client.BeginCreate("/without")).Error);
    }

    [Fact]
    public void Removed_members_are_not_needed_for_a_quorum_once_the_reconfig_is_answered()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings, members: 5);
        var leaving = trio.Members.Where(member => !member.Leads).Take(2).ToArray();
        var client = trio.Operator(trio.Leader);
        var asked = client.BeginReconfig(leaving: string.Join(',', leaving.Select(member => member.Id)));
        client.Await(asked);
        foreach (var member in leaving)
            member.Kill();
        // two members still run: a majority of the new three, but not of the old five
        trio.Follower.Kill();
        Assert.Equal(0, client.Await(client.BeginCreate("/after")).Error);
    }

    [Fact]
    public void A_membership_change_takes_effect_when_appended_and_is_reverted_if_its_entry_is_truncated()
    {
        var world = new ServerWorld(3, 0, ReconfigHelpers.Settings, new(), static (_, _) => { }, static _ => { });
        world.Elect(1);
        world.Connect("operator", 1, isOperator: true);
        world.Client("operator").Reconfig(null, "2");
        world.Settle(until: () => world[1].Server.Membership.IsJoint);
        world.Isolate(1);
        world.Run(4 * world.Settings.ElectionTimeout);
        Assert.True(world[1].Server.Membership.IsJoint);
        // Kill the old leader, or it would resend the pending reconfig to the new leader once the partition heals.
        world.End(1, keeps: null);
        world.Heal();
        world.Restart(1);
        world.Run(4 * world.Settings.ElectionTimeout);
        Assert.All(world.All, member => Assert.Equal("1 2 3", member.Server.Membership.ToString()));
    }

    [Fact]
    public void A_new_leader_completes_a_reconfig_that_the_failed_leader_began()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var (old, origin) = (trio.Leader, trio.Follower);
        var client = trio.Operator(origin);
        client.Await(client.BeginSync());
        trio.OtherFollower.HangDisk();
        origin.HangDisk();
        // The reconfig entry reaches every member, but only the leader can flush it, so it does not commit.
        var asked = client.BeginReconfig(leaving: $"{old.Id}");
        trio.Advance(TimeSpan.FromMilliseconds(50));
        Assert.Null(client.Find(asked));
        old.Kill();
        origin.ReleaseDisk();
        trio.Members.Last(member => !member.IsDown && member != origin).ReleaseDisk();
        Assert.Equal(0, client.Await(asked).Error);
        Assert.Equal(2, trio.Leader.Server.Membership.Members.Count);
    }

    [Fact]
    public void A_voter_demoted_to_observer_and_promoted_again_counts_toward_the_quorum()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var third = trio.OtherFollower;
        var id = third.Id.Value;
        Change(trio, third, ReconfigHelpers.Line(id, "observer"));
        Assert.False(trio.Leader.Server.Membership.IsVoter(third.Id));
        trio.Until(trio.Agree);
        Change(trio, third, ReconfigHelpers.Line(id));
        Assert.True(trio.Leader.Server.Membership.IsVoter(third.Id));
        trio.Members.First(member => !member.IsDown && !member.Leads && member != third).Kill();
        var client = trio.Connect(third);
        Assert.Equal(0, client.Await(client.BeginCreate("/with-its-vote")).Error);
    }

    [Fact]
    public void The_leader_becomes_an_observer_and_continues_to_serve()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var old = trio.Leader;
        Change(trio, old, ReconfigHelpers.Line(old.Id.Value, "observer"));
        trio.Until(() => trio.Ensemble.Leader is { } leader && leader != old);
        trio.Until(trio.Agree);
        Assert.True(Has(trio, old, ReconfigHelpers.Config));
    }

    [Fact]
    public void A_wiped_member_does_not_count_toward_the_quorum_until_it_is_removed_and_added_again()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var (first, second, wiped) = (Filled(trio), trio.Follower, trio.OtherFollower);
        wiped.Kill();
        wiped.Wipe();
        wiped.Restart();
        trio.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(ServerState.Looking, wiped.State);
        second.Kill();                                            // the wiped member cannot vote, so only one of the three voters is left
        trio.Advance(TimeSpan.FromSeconds(10));
        Assert.Null(trio.Ensemble.Leader);
        second.Restart();
        trio.Until(() => trio.Ensemble.Leader is not null);

        var client = trio.Operator(first);
        Assert.Equal(ErrorCode.Ok, (ErrorCode)client.Await(client.BeginReconfig(leaving: $"{wiped.Id}")).Error);
        Assert.Equal(ErrorCode.Ok, (ErrorCode)client.Await(client.BeginReconfig(ReconfigHelpers.Line(wiped.Id.Value))).Error);
        trio.Until(trio.Agree);
        Assert.True(Has(trio, wiped, "/entry-19"));
        second.Kill();
        Assert.Equal(0, client.Await(client.BeginCreate("/with-the-one-that-is-back")).Error);
    }

    [Fact]
    public void A_single_reconfig_readmits_a_wiped_member_without_interrupting_writes()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var (leader, other, wiped) = (Filled(trio), trio.Follower, trio.OtherFollower);
        wiped.Kill();
        wiped.Wipe();
        wiped.Restart();
        trio.Advance(TimeSpan.FromSeconds(2));
        var (writer, its) = (trio.Connect(leader), trio.Operator(other));
        var asked = its.BeginReconfig($"server.{wiped.Id}=");
        for (var i = 0; wiped.State != ServerState.Serving; i++)
        {
            Assert.True(i < 1000, "The member with the new disk does not serve.");
            var write = writer.BeginCreate($"/during-{i}");
            trio.Advance(TimeSpan.FromMilliseconds(10));
            Assert.Equal(0, writer.Find(write)?.Error);
        }
        Assert.Equal(0, its.Await(asked).Error);
        trio.Until(trio.Agree);
        Assert.Equal(leader, trio.Leader);
        other.Kill();                                             // the next write can commit only if the readmitted member counts
        Assert.Equal(0, writer.Await(writer.BeginCreate("/with-the-new-disk")).Error);
    }

    [Fact]
    public void A_new_leader_does_not_restore_a_replaced_members_old_disk_id_from_a_stale_connection()
    {
        var world = new ServerWorld(3, 0, ReconfigHelpers.Settings, new(), static (_, _) => { }, static _ => { });
        world.Elect(2);
        world.Connect("operator", 1, isOperator: true);
        Transfer(from: 2, to: 1);
        // after a power failure, the peers' connections to member 3 appear to stay open
        world.End(3, keeps: static () => false);
        world[1].Step(InputKind.PeerDisconnected, 3, default);
        world.Client("operator").Reconfig("server.3=", null);
        world.Run(world.Settings.HeartbeatInterval);
        Assert.False(world[1].Server.Membership.IsComplete);
        Transfer(from: 1, to: 2);
        Assert.False(world[2].Server.Membership.IsComplete);

        void Transfer(byte from, byte to)
        {
            world[from].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [to]);
            world.Settle();
            Assert.True(world[to].Server.Leads);
        }
    }

    [Fact]
    public void A_wiped_member_is_not_readmitted_while_the_intact_members_lack_a_majority()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var (leader, other, wiped) = (Filled(trio), trio.Follower, trio.OtherFollower);
        var client = trio.Operator(leader);
        client.Await(client.BeginSync());
        // the next write reaches only the leader and the member that will be wiped
        other.Kill();
        client.Await(client.BeginCreate("/only-two-have-it"));
        wiped.Kill();
        wiped.Wipe();
        wiped.Restart();
        client.BeginReconfig($"server.{wiped.Id}=");
        trio.Advance(TimeSpan.FromSeconds(5));
        leader.Kill();
        other.Restart();
        trio.Advance(TimeSpan.FromSeconds(10));
        // Electing a leader would lose the write: one running member was wiped, and the other never received it.
        Assert.Null(trio.Ensemble.Leader);
        leader.Restart();
        trio.Until(() => trio.Ensemble.Leader is not null);
        Assert.True(Has(trio, trio.Leader, "/only-two-have-it"));
    }

    [Fact]
    public void A_joining_server_receives_the_log_even_if_reconfig_is_disabled()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings with { ReconfigEnabled = false });
        Filled(trio);
        var fourth = trio.Ensemble.Join();
        trio.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(trio.Leader.Server.Machine.Digest, fourth.Server.Machine.Digest);
    }

    [Fact]
    public void A_wiped_member_does_not_bootstrap_a_new_cluster_while_the_other_members_are_down()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        Filled(trio);
        var wiped = trio.Follower;
        foreach (var member in trio.Members)
            member.Kill();
        wiped.Wipe();
        wiped.Restart();
        var late = trio.Ensemble.Join();                          // a second server with an empty data directory
        trio.Advance(TimeSpan.FromSeconds(30));
        Assert.Null(trio.Ensemble.Leader);
        foreach (var member in trio.Members)
            if (member.IsDown)
                member.Restart();
        trio.Until(() => trio.Ensemble.Leader is not null);
        Assert.NotEqual(wiped, trio.Leader);
        Assert.NotEqual(late, trio.Leader);
        Assert.True(Has(trio, trio.Leader, "/entry-19"));
    }

    [Fact]
    public void A_server_removed_while_down_learns_of_its_removal_without_forcing_an_election()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var removed = trio.OtherFollower;
        removed.Kill();
        Change(trio, trio.Leader, leaving: $"{removed.Id}");
        var term = trio.Leader.Server.Term;
        removed.Restart();
        trio.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(ServerState.Looking, removed.State);
        Assert.Null(removed.Server.Membership.Find(removed.Id));
        Assert.Equal(term, trio.Leader.Server.Term);
        Change(trio, trio.Leader, ReconfigHelpers.Line(removed.Id.Value));
        trio.Until(trio.Agree);
    }

    [Fact]
    public void A_configured_address_superseded_by_a_reconfig_is_tried_only_while_there_is_no_leader()
    {
        var world = new ServerWorld(3, 0, ReconfigHelpers.Settings, new(), static (_, _) => { }, static _ => { });
        world.Elect(1);
        MoveThird(world);
        Assert.All(world.All, static member => Assert.Equal(["elsewhere"], HostsOfThird(member)));
        world.Isolate(2);
        world.Run(4 * world.Settings.ElectionTimeout);
        Assert.Equal(["elsewhere", "member-3"], HostsOfThird(world[2]));
    }

    [Fact]
    public void A_member_without_a_leader_also_tries_the_addresses_that_its_peers_announce()
    {
        var world = new ServerWorld(3, 0, ReconfigHelpers.Settings, new(), static (_, _) => { }, static _ => { });
        world.Elect(1);
        world.End(2, keeps: null);
        MoveThird(world);
        world.Cut(1, 2);
        world.Restart(2);
        world.Settle();
        world[3].Step(InputKind.PeerConnected, 2, default);
        world.Settle();
        Assert.Equal(["member-3", "elsewhere"], HostsOfThird(world[2]));
    }

    [Fact]
    public void A_member_with_a_wiped_disk_does_not_report_its_leader_as_a_different_cluster()
    {
        var notes = new List<string>();
        var world = new ServerWorld(3, 0, new(), new(), (_, text) => notes.Add(text), static _ => { });
        world.Elect(1);
        world.End(3, keeps: null);
        world[3].Disk = new();
        world.Restart(3);
        world.Run(4 * world.Settings.ElectionTimeout);
        Assert.Contains(notes, static note => note.Contains("member 3 has a different data directory", StringComparison.Ordinal));
        Assert.DoesNotContain(notes, static note => note.Contains("belongs to a different cluster", StringComparison.Ordinal));
    }

    [Fact]
    public void The_membership_survives_snapshots_and_restarts()
    {
        using var trio =
            new MemoryTrio(settings: ReconfigHelpers.Settings with { SnapshotEveryEntries = 5, SnapshotsKept = 1, SegmentBytes = 4 << 10 });
        trio.Ensemble.Join();
        trio.Advance(TimeSpan.FromSeconds(1));
        Change(trio, trio.Follower, ReconfigHelpers.Line(4));
        var configuration = trio.Configuration(trio.Leader);
        Filled(trio);
        trio.Until(trio.Agree);
        foreach (var member in trio.Members)
            member.Restart();
        trio.Until(trio.Agree);
        Assert.Equal(configuration, trio.Configuration(trio.Leader));
        Assert.All(trio.Members, member => Assert.Equal("1 2 3 4", member.Server.Membership.ToString()));
    }
}
