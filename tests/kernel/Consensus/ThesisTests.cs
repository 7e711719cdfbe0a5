using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;
using Quorate.Tests.StateMachine;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests each claim of the Raft thesis (Ongaro, 2014) that Quorate relies on. The section numbers below refer to the thesis.
/// </summary>
public class ThesisTests
{
    /// <summary>§3.4: a member votes at most once in a term, for the first candidate.</summary>
    [Fact]
    public void A_member_votes_once_in_a_term()
    {
        var world = new RaftWorld(3);
        Ask(world, 1, voter: 3, term: 1);
        world[3].FinishDisk();
        Assert.True(Granted(world, 3, 1));
        Ask(world, 2, voter: 3, term: 1);
        Assert.False(Granted(world, 3, 2));
        Ask(world, 1, voter: 3, term: 1);
        Assert.True(Granted(world, 3, 1));
    }

    /// <summary>
    /// After a crash, the journal may hold entries from a term that the superblock has not recorded. A member sends nothing in a term until
    /// that term is durable, so it can safely adopt the journal's term with no vote cast (kernel/docs/design.md#durable-before-it-counts).
    /// </summary>
    [Fact]
    public void A_restarted_member_adopts_its_last_log_term_if_that_is_newer_than_its_persisted_term()
    {
        var world = new RaftWorld(3);
        world.Elect(1).Propose("a");
        world.Run(world.Settings.HeartbeatInterval);
        var disk = world[3].Saved;
        (disk.Term, disk.Vote) = (default, default);
        world[3].IsDiskSlow = true;
        world.Start(3, disk);
        Assert.Equal((new Term(1), default), (world[3].Raft.Term, world[3].Raft.VotedFor));
        world.Frames.Clear();
        Ask(world, 2, voter: 3, term: 1, lastIndex: 2, lastTerm: 1);
        Assert.Empty(world.Frames);
        while (world[3].DiskWaiting > 0)
            world[3].FinishDisk();
        Assert.True(Granted(world, 3, 2));
    }

    /// <summary>§3.4, §3.8: term and vote are durable before the vote is sent, and survive a crash.</summary>
    [Fact]
    public void A_vote_is_durable_before_it_is_sent_and_survives_a_crash()
    {
        var world = new RaftWorld(3);
        Ask(world, 1, voter: 3, term: 1);
        Assert.Empty(world.Frames);
        world[3].FinishDisk();
        Assert.True(Granted(world, 3, 1));
        world.Start(3);
        Ask(world, 2, voter: 3, term: 1);
        Assert.False(Granted(world, 3, 2));
        Assert.Equal(new(1), world[3].Raft.VotedFor);
    }

    /// <summary>§3.6.1: a candidate with an older log gets no vote.</summary>
    [Theory]
    [InlineData(2, 3, true)]
    [InlineData(2, 4, true)]
    [InlineData(3, 1, true)]
    [InlineData(2, 2, false)]
    [InlineData(1, 9, false)]
    public void A_vote_is_granted_only_if_the_candidates_log_is_at_least_as_up_to_date(uint lastTerm, ulong lastIndex, bool granted)
    {
        var world = new RaftWorld(3);
        world[3].Saved.Term = new(2);
        Save(world[3], 1, "a");
        Save(world[3], 2, "b");
        Save(world[3], 2, "c");
        world.Start(3);
        Ask(world, 1, voter: 3, term: 5, lastIndex, lastTerm);
        if (world[3].DiskWaiting > 1)
            world[3].FinishDisk();
        world[3].FinishDisk();
        Assert.Equal(granted, Granted(world, 3, 1));
    }

    /// <summary>§3.3, leader append-only: a leader never overwrites or deletes entries of its own log.</summary>
    [Fact]
    public void A_leader_only_appends()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        leader.Propose("a");
        world.Settle();
        var before = leader.LogText();
        world.Cut(1, 2);
        leader.Propose("b");
        world.Run(world.ElectionTimeout / 2);
        world.Heal();
        world.Run(world.ElectionTimeout / 2);
        Assert.StartsWith(before, leader.LogText(), StringComparison.Ordinal);
        Assert.Equal(Role.Leader, leader.Raft.Role);
    }

    /// <summary>§3.5, log matching: followers replace conflicting entries by those of the leader.</summary>
    [Theory]
    [InlineData("1 1 1 4 4 5 5 6 6")]
    [InlineData("1 1 1 4")]
    [InlineData("1 1 1 4 4 5 5 6 6 6 6")]
    [InlineData("1 1 1 4 4 5 5 6 6 6 7 7")]
    [InlineData("1 1 1 4 4 4 4")]
    [InlineData("1 1 1 2 2 2 3 3 3 3 3")]
    public void The_logs_of_followers_become_equal_to_the_leaders(string followersTerms)
    {
        // Thesis figure 3.6: the leader of term 8, and followers that lack entries, have additional ones, or both.
        var world = new RaftWorld(3);
        foreach (var (id, terms) in new[] { (1, "1 1 1 4 4 5 5 6 6 6"), (2, "1 1 1 4 4 5 5 6 6 6"), (3, followersTerms) })
        {
            foreach (var term in terms.Split(' ').Select(uint.Parse))
                Save(world[id], term, $"{term}");
            world[id].Saved.Term = new(7);
            world.Start(id);
        }
        world.StartElection(1);
        world.Settle();
        Assert.Equal(Role.Leader, world[1].Raft.Role);
        world.Run(world.Settings.HeartbeatInterval * 3);
        world.ExpectLogsMatch();
        Assert.Equal(world[1].LogText(), world[3].LogText());
        world.ExpectAgreement();
    }

    /// <summary>
    /// §3.6.2: a leader commits by counting replicas only for entries of its own term. A separate script test covers the scenario of figure
    /// 3.8.
    /// </summary>
    [Fact]
    public void An_entry_of_an_older_term_is_committed_by_an_entry_of_the_leaders_term()
    {
        var world = new RaftWorld(3);
        foreach (var member in world.All.ToArray())
        {
            Save(member, 2, "old");
            member.Saved.Term = new(2);
            world.Start(member.Id.Value).IsDiskSlow = false;
        }
        world[2].IsDiskSlow = world[3].IsDiskSlow = true;
        world.StartElection(1);
        world.Settle();
        world[2].FinishDisk();   // persist member 2's vote, but not yet the new leader's no-op
        world.Settle();
        Assert.Equal(Role.Leader, world[1].Raft.Role);
        // The entry from the old term is not committed, although all three members have it on disk.
        Assert.Equal(LogIndex.Zero, world[1].Raft.Committed);
        world[2].FinishDisk();
        world.Settle();
        Assert.Equal(["old", "open"], world[1].Applied);
    }

    /// <summary>
    /// §3.6.3, leader completeness: a new leader has every committed entry. Here a member that missed a committed entry campaigns first,
    /// and must lose.
    /// </summary>
    [Fact]
    public void A_member_that_lacks_committed_entries_is_not_elected()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        world.Isolate(3);
        leader.Propose("a");
        world.Settle();
        Assert.Contains("a", leader.Applied);
        world.Heal();
        world.Cut(1, 3);
        world.Stop(1);
        world.StartElection(3);
        world.Settle();
        Assert.NotEqual(Role.Leader, world[3].Raft.Role);
        Assert.Equal(2, world.Elect().Id.Value);
    }

    /// <summary>§3.10: leadership moves to an up-to-date member. Until then the old leader accepts no proposals.</summary>
    [Fact]
    public void Leadership_is_transferred_to_the_most_advanced_member()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        world.Cut(1, 2);
        leader.Propose("a");
        world.Settle();
        leader.Step(() => Assert.True(leader.Raft.Transfer(leader.Now)));
        Assert.False(leader.Propose("b"));
        world.Settle();
        Assert.Equal(Role.Leader, world[3].Raft.Role);
        Assert.Equal(Role.Follower, leader.Raft.Role);
    }

    /// <summary>§4.3: while two configurations are in force, a majority of one of them is not enough.</summary>
    [Theory]
    [InlineData("2 3", false)]
    [InlineData("4 5", false)]
    [InlineData("2 4", true)]
    public void A_commit_during_joint_consensus_needs_a_majority_of_both_configurations(string reachable, bool commits)
    {
        var world = new RaftWorld(3, observers: 2);
        var leader = world.Elect(1);
        var ids = reachable.Split(' ').Select(int.Parse).ToArray();
        foreach (var id in Enumerable.Range(2, 4).Except(ids))
            world.Cut(1, id);
        Assert.True(leader.Propose(leader.Raft.Membership.EnterJoint(new(Voters(1, 4, 5), []))));
        Assert.True(leader.Raft.Membership.IsJoint);
        world.Settle();
        Assert.Equal(commits, leader.Applied.Any(text => text.StartsWith("members", StringComparison.Ordinal)));
    }

    /// <summary>§4.3: during joint consensus, a majority of only one configuration cannot elect a leader.</summary>
    [Fact]
    public void An_election_during_joint_consensus_needs_a_majority_of_both_configurations()
    {
        var world = new RaftWorld(3, observers: 2);
        var leader = world.Elect(1);
        world[4].IsDiskSlow = world[5].IsDiskSlow = true;
        leader.Propose(leader.Raft.Membership.EnterJoint(new(Voters(1, 4, 5), [])));
        world.Settle();
        Assert.True(world[2].Raft.Membership.IsJoint);
        world.Stop(1);
        world.Cut(2, 4);
        world.Cut(2, 5);
        world.StartElection(2);
        world.Settle();
        Assert.NotEqual(Role.Leader, world[2].Raft.Role);   // 2 and 3 are a majority of the old configuration only
        world.Heal();
        world[4].IsDiskSlow = world[5].IsDiskSlow = false;
        world.Run(world.ElectionTimeout * 4);
        Assert.True(world.Leader.Raft.IsEstablishedLeader);
        Assert.Equal("1 4 5", world.Leader.Raft.Membership.ToString());
    }

    /// <summary>§4.2.1: a new member first catches up as a non-voting learner.</summary>
    [Fact]
    public void A_learner_receives_entries_but_does_not_count_toward_the_quorum()
    {
        var world = new RaftWorld(3, observers: 2);
        var leader = world.Elect(1);
        world.Isolate(2);
        world.Cut(1, 3);
        leader.Propose("a");
        world.Settle();
        Assert.DoesNotContain("a", leader.Applied);
        Assert.Equal(leader.LogText(), world[4].LogText());
        world.Heal();
        world.Run(world.Settings.HeartbeatInterval * 2);
        Assert.Contains("a", world[4].Applied);
    }

    /// <summary>
    /// §4.2.2: a leader that removes itself leads until the change is committed, without counting itself. Then it steps down.
    /// </summary>
    [Fact]
    public void A_removed_leader_steps_down_only_after_the_new_configuration_commits()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        leader.Propose(leader.Raft.Membership.EnterJoint(new(Voters(2, 3), [])));
        world.DeliverOnce();
        world[2].FinishDisk();
        world[2].IsDiskSlow = true;   // member 2 has flushed the joint entry, and now stops flushing
        world.Settle();
        Assert.Equal("2 3", leader.Raft.Membership.ToString());
        // The entry that ends joint consensus is on members 1 and 3, but is not committed, because member 1 is not in the new
        // configuration.
        Assert.Equal(Role.Leader, leader.Raft.Role);
        world[2].IsDiskSlow = false;
        world.Settle();
        Assert.Equal(Role.Follower, leader.Raft.Role);
        Assert.Equal("members(2 3)", leader.Applied[^1]);
        // No time has passed, so the new leader came from a leadership transfer and not from an election timeout.
        Assert.True(world.Leader.Raft.IsEstablishedLeader);
    }

    /// <summary>§4.2.3, §9.6: a removed member, or one that was disconnected, does not disturb members that have a leader.</summary>
    [Fact]
    public void A_rejoining_member_cannot_disrupt_a_cluster_with_a_live_leader()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        var term = leader.Raft.Term;
        world.Isolate(3);
        world.Run(world.ElectionTimeout * 10);
        Assert.Equal(term, world[3].Raft.Term);
        world.Heal();
        world.Run(world.ElectionTimeout * 3);
        Assert.Equal(term, leader.Raft.Term);
        Assert.Equal(Role.Leader, leader.Raft.Role);
        Assert.Equal(leader.Id, world[3].Raft.Leader);
        // A follower with a live leader also rejects a real vote request (not just a pre-vote), and does not adopt its newer term.
        Ask(world, 3, voter: 2, term: term.Value + 5, lastIndex: 99, lastTerm: term.Value);
        Assert.False(Granted(world, 2, 3));
        Assert.Equal(term, world[2].Raft.Term);
    }

    /// <summary>
    /// §5.1, §5.3: a snapshot beyond the end of the log replaces the configuration and the whole log, including conflicting entries.
    /// </summary>
    [Fact]
    public void A_snapshot_replaces_a_log_that_ends_before_it()
    {
        var world = new RaftWorld(3, observers: 1);
        world.Elect(3);
        world.Isolate(3);
        world[3].Propose("never committed");
        world.Settle();
        var leader = world.Elect(1);
        leader.Propose("a");
        leader.Propose(leader.Raft.Membership.EnterJoint(new(Voters(1, 2, 3, 4), [])));
        world.Settle();
        var snapshot = leader.TakeSnapshot();
        leader.Propose("b");
        world.Settle();

        world[3].Receive(leader.Id, RaftWorld.Frame(PeerKind.Heartbeat, leader.Id, leader.Raft.Term, Beat()));
        Assert.True(world[3].Install(snapshot));
        Assert.Equal(snapshot.Position, world[3].Raft.Log.LastPosition);   // all old entries are gone, including the conflict
        Assert.Equal("1 2 3 4", world[3].Raft.Membership.ToString());
        Assert.False(world[3].Install(snapshot));
        world.Heal();
        world.Run(world.Settings.HeartbeatInterval * 5);
        Assert.Equal("b", world[3].Applied[^1]);
        Assert.DoesNotContain("never committed", world[3].Applied);
        world.ExpectLogsMatch();
        world.ExpectAgreement();
    }

    /// <summary>§5.3: a follower that receives a snapshot of a prefix of its log keeps the entries that follow the snapshot.</summary>
    [Fact]
    public void A_snapshot_within_the_log_only_advances_the_commit_index()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        leader.Propose("a");
        var position = leader.Raft.Log.LastPosition;
        leader.Propose("b");
        world.DeliverOnce();
        world.CutOneWay(1, 3);
        world.Settle();
        Assert.Equal("b", leader.Applied[^1]);
        Assert.Equal("open", world[3].Applied[^1]);
        Assert.False(world[3].Install(new(position, leader.Raft.Log.LastTime, leader.Raft.AppliedMembership)));
        Assert.Equal("a", world[3].Applied[^1]);
        Assert.EndsWith("1:a 1:b", world[3].LogText(), StringComparison.Ordinal);
    }

    /// <summary>§6.3: a command that is sent or forwarded twice may be in the log twice, but is applied once.</summary>
    [Fact]
    public void A_command_that_reaches_the_log_twice_takes_effect_once()
    {
        const int Sequential = 2;
        var driver = new MachineDriver();
        var session = driver.OpenSession();
        Assert.Equal(ApplyStatus.Applied, driver.Create(session, 1, "/q-", Sequential).Status);
        var (zxid, digest) = (driver.Machine.Zxid, driver.Machine.Digest);
        Assert.Equal(ApplyStatus.Duplicate, driver.Create(session, 1, "/q-", Sequential).Status);
        Assert.Equal((zxid, digest), (driver.Machine.Zxid, driver.Machine.Digest));
        Assert.Equal(ApplyStatus.Applied, driver.Create(session, 2, "/q-", Sequential).Status);
        // A duplicate is detected even if it arrives after later commands.
        Assert.Equal(ApplyStatus.Duplicate, driver.Create(session, 1, "/q-", Sequential).Status);
        Assert.NotEqual(Tree.None, driver.Machine.Tree.Find("/q-0000000001"u8));
        Assert.Equal(Tree.None, driver.Machine.Tree.Find("/q-0000000002"u8));
    }

    /// <summary>§6.2: a leader without a majority steps down within an election timeout.</summary>
    [Fact]
    public void A_leader_without_a_majority_steps_down()
    {
        var world = new RaftWorld(5);
        var leader = world.Elect(1);
        world.Cut(1, 2);
        world.Cut(1, 3);
        world.Run(world.ElectionTimeout * 2);
        Assert.Equal(Role.Leader, leader.Raft.Role);
        world.Cut(1, 4);
        world.Run(world.ElectionTimeout + world.Settings.HeartbeatInterval);
        Assert.Equal(Role.Follower, leader.Raft.Role);
    }

    /// <summary>
    /// §6.4: ReadIndex waits for the new leader's no-op entry, and for a heartbeat round that started after the read was requested.
    /// </summary>
    [Fact]
    public void ReadIndex_is_not_confirmed_before_the_leaders_no_op_is_applied()
    {
        var world = new RaftWorld(3);
        world.Elect(1).Propose("a");
        world.Settle();
        world[1].IsDiskSlow = world[3].IsDiskSlow = true;
        world.StartElection(2);
        world.Settle();
        world[3].FinishDisk();
        world.Settle();
        var leader = world[2];
        Assert.Equal(Role.Leader, leader.Raft.Role);
        ulong round = 0;
        leader.Step(() => round = leader.Raft.RequestReadIndex());
        world.Settle();
        Assert.True(leader.Raft.ConfirmRounds() < round);   // all members have replied, but the no-op entry is only on one disk
        world[3].FinishDisk();
        world.Settle();
        Assert.Equal(round, leader.Raft.ConfirmRounds());
    }

    /// <summary>§6.4: heartbeat replies from an earlier term do not prove that the leader is still current.</summary>
    [Fact]
    public void Heartbeat_replies_from_an_older_term_do_not_confirm_ReadIndex()
    {
        var world = new RaftWorld(3);
        world.Elect(1);
        world[1].Step(() => world[1].Raft.RequestReadIndex());
        world.DeliverOnce();
        var late = world.Frames.ToArray();   // replies to round 1 of term 1
        world.Frames.Clear();
        world.Elect(2);
        world.Elect(1);
        world.Isolate(1);
        ulong round = 0;
        world[1].Step(() => round = world[1].Raft.RequestReadIndex());
        foreach (var flight in late)
            world.Deliver(flight);
        Assert.True(world[1].Raft.ConfirmRounds() < round);
    }

    /// <summary>
    /// §10.2.1: the leader writes to its disk in parallel with the followers. Its own disk counts like any other, once it has flushed.
    /// </summary>
    [Fact]
    public void An_entry_may_be_committed_before_the_leaders_own_disk_has_it()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        leader.IsDiskSlow = true;
        leader.Propose("on 2 and 3");
        world.Settle();
        Assert.True(leader.DiskWaiting > 0);
        Assert.Equal("on 2 and 3", leader.Applied[^1]);

        world[3].IsDiskSlow = true;
        leader.Propose("on 2");
        world.Settle();
        // The second entry is not committed: only member 2 has flushed it, and the leader's unflushed copy does not count.
        Assert.Equal("on 2 and 3", leader.Applied[^1]);
        leader.IsDiskSlow = false;
        world.Settle();
        Assert.Equal("on 2", leader.Applied[^1]);
        Assert.True(world[3].DiskWaiting > 0);
    }

    private static byte[] Beat()
    {
        var body = new byte[Heartbeat.Bytes];
        new Heartbeat(LogIndex.Zero, Round: 0, WantsResponse: true, RepairedToken: 0).Write(body);
        return body;
    }

    private static Member[] Voters(params int[] ids) => ids.Select(RaftWorld.NewMember).ToArray();

    private static void Ask(RaftWorld world, int candidate, int voter, uint term, ulong lastIndex = 0, uint lastTerm = 0)
    {
        var body = new byte[VoteRequest.Bytes];
        new VoteRequest(new(term), new(lastIndex), new(lastTerm), Forced: false).Write(body);
        world[voter].Receive(new((byte)candidate), RaftWorld.Frame(PeerKind.Vote, new((byte)candidate), new(term), body));
    }

    /// <summary>Removes the reply to a vote request from the network, and returns whether the vote was granted.</summary>
    private static bool Granted(RaftWorld world, int voter, int candidate)
    {
        var answer = Assert.Single(world.Frames, flight => flight.From.Value == voter && flight.To.Value == candidate);
        world.Frames.Remove(answer);
        Assert.True(PeerCodec.TryRead(answer.Frame, out var message));
        Assert.Equal(PeerKind.VoteResponse, message.Kind);
        return VoteResponse.Read(message.Body).Granted;
    }

    private static void Save(RaftMember member, uint term, string text)
    {
        var log = new EntryLog(new() { LogRingBytes = 4096, LogRingEntries = 64 });
        foreach (var saved in member.Saved.Journal)
        {
            saved.Body.CopyTo(log.Append(saved.Position.Term, saved.Time, saved.Body.Length));
            log.Seal();
        }
        var body = System.Text.Encoding.UTF8.GetBytes(text);
        body.CopyTo(log.Append(new(term), new(7), body.Length));
        log.Seal();
        member.Saved.Journal.Add(new(log.LastPosition, new(7), body));
    }
}
