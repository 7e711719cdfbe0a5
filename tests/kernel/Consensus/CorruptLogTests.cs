using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests how Raft handles members that lost acknowledged entries to corruption, whose logs have diverged, or that have the wrong disk id or
/// cluster id.
/// </summary>
public class CorruptLogTests
{
    [Fact]
    public void A_corrupt_member_votes_as_if_it_still_had_the_entries_that_it_lost()
    {
        var (world, mark) = Corrupt(member: 3, keep: 1, out var disk);
        world.Stop(1);
        world.Start(3, disk, repairTarget: new(mark, IsUnknown: false));
        // Member 3 denies its vote to a candidate that lacks the entries which member 3 lost. Member 2 really has all of them, so it is
        // elected.
        Assert.False(Grants(world, voter: 3, candidate: 2, new(1), new(1)));
        Assert.Equal(2, world.Elect().Id.Value);
        Assert.Contains("c", world[2].Applied);
        world.Run(world.Settings.HeartbeatInterval * 2);
        Assert.True(world[3].Raft.IsIntact);
        Assert.Contains("c", world[3].Applied);
    }

    /// <summary>
    /// Entries of a new term can be flushed before the superblock records that term. If they are then corrupted, the member must recover
    /// the term from its repair target (the last entry it may have acknowledged).
    /// </summary>
    [Fact]
    public void A_corrupt_member_starts_in_the_term_of_the_entries_that_it_lost()
    {
        var (world, mark) = Corrupt(member: 3, keep: 1, out var disk);
        world.Stop(1);
        world.Stop(2);
        var lost = mark with { Term = disk.Term.Next };
        world.Start(3, disk, repairTarget: new(lost, IsUnknown: false));
        Assert.Equal((lost.Term, default), (world[3].Raft.Term, world[3].Raft.VotedFor));
    }

    [Fact]
    public void A_corrupt_member_does_not_campaign_until_it_is_repaired()
    {
        var (world, mark) = Corrupt(member: 3, keep: 1, out var disk);
        world.Stop(1);
        world.Stop(2);
        world.Start(3, disk, repairTarget: new(mark, IsUnknown: false));
        world.Run(world.ElectionTimeout * 5);
        Assert.Equal(Role.Follower, world[3].Raft.Role);
        Assert.Empty(world.Frames);
    }

    [Fact]
    public void The_cluster_recovers_when_two_members_logs_are_corrupt_at_different_indexes()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        foreach (var text in "abcdefgh")
            leader.Propose(text.ToString());
        world.Run(world.Settings.HeartbeatInterval);
        var mark = leader.Raft.Log.LastPosition;
        foreach (var (id, keep) in new[] { (1, 3), (3, 6) })
        {
            var disk = world[id].Saved;
            disk.Journal.RemoveRange(keep, disk.Journal.Count - keep);
            disk.Commit = new((ulong)keep);
            world.Start(id, disk, repairTarget: new(mark, IsUnknown: false));
        }
        world.Start(2);
        Assert.Equal(2, world.Elect().Id.Value);
        world.Run(world.Settings.HeartbeatInterval * 3);
        Assert.All(world.All, member => Assert.True(member.Raft.IsIntact));
        world.ExpectAgreement();
    }

    [Fact]
    public void Corrupt_voters_repair_their_logs_from_an_observer_when_the_intact_voter_lacks_the_entries()
    {
        var world = CorruptVoters(observerHasAll: true, entries: 8, limits: null);
        Assert.Contains(world.Elect().Id.Value, (byte[])[1, 3]);
        world.Run(world.Settings.HeartbeatInterval * 3);
        Assert.All(world.All, member => Assert.True(member.Raft.IsIntact));
        Assert.All(world.All, member => Assert.Contains("7", member.Applied));
        world.ExpectAgreement();
    }

    /// <summary>An immediate retry would make a member whose log buffer is full fetch the same repair entries in a tight loop.</summary>
    [Fact]
    public void A_repair_reply_that_restores_no_entry_triggers_no_immediate_retry()
    {
        var world = CorruptVoters(observerHasAll: true, entries: 8, limits: null);
        var (corrupt, observer) = (world[1], world[4]);
        var effects = new Effects();
        var reply = new AppendWriter(
            effects, PeerKind.RepairEntries, observer.Raft.Identity, observer.Raft.Term, corrupt.Raft.Log.LastPosition,
            world.Limits.PeerFrameBytes);
        corrupt.Receive(observer.Id, effects.Arena[reply.Seal(corrupt.Raft.Committed, round: 0)].ToArray());
        Assert.Empty(world.Frames);
    }

    [Fact]
    public void Repair_entries_that_are_no_longer_in_memory_come_from_the_journal()
    {
        var limits = new Limits
        {
            LogRingBytes = 64 << 10,
            LogRingEntries = 16,
            InflightFrames = 8,
            FrameBytes = 1024,
            IdentityBytes = 0,
            PeerFrameBytes = 4096,
        };
        var world = CorruptVoters(observerHasAll: true, entries: 400, limits);
        for (var i = 0; i < 100 && !(world[1].Raft.IsIntact && world[3].Raft.IsIntact); i++)
        {
            world.Run(world.Settings.HeartbeatInterval);
            foreach (var member in world.All.Where(member => member.JournalReads.Count > 0))
                member.SendFromJournal();
            world.Settle();
        }
        Assert.Contains("399", world[1].LogText(), StringComparison.Ordinal);
        Assert.Contains("399", world[3].LogText(), StringComparison.Ordinal);
        Assert.Contains(world.Elect().Id.Value, (byte[])[1, 3]);
    }

    [Fact]
    public void A_peer_sends_no_repair_entries_unless_it_has_the_last_entry_that_the_corrupt_member_lost()
    {
        var world = CorruptVoters(observerHasAll: false, entries: 8, limits: null);
        world.Run(world.ElectionTimeout * 6);
        Assert.False(world.HasLeader);
        Assert.Equal(new(3), world[1].Raft.Log.Last);
        Assert.Equal(new(6), world[3].Raft.Log.Last);
    }

    [Fact]
    public void Log_repair_completes_only_after_the_restored_entries_are_flushed()
    {
        var (world, mark) = Corrupt(member: 3, keep: 1, out var disk);
        world[3].IsDiskSlow = true;
        world.Start(3, disk, repairTarget: new(mark, IsUnknown: false)).IsDiskSlow = true;
        world.Run(world.Settings.HeartbeatInterval * 3);
        Assert.Equal(world[1].LogText(), world[3].LogText());
        Assert.False(world[3].Raft.IsIntact);
        world[3].IsDiskSlow = false;
        world.Settle();
        Assert.True(world[3].Raft.IsIntact);
    }

    [Fact]
    public void A_member_with_log_loss_of_unknown_extent_neither_votes_nor_counts_toward_a_quorum()
    {
        var (world, _) = Corrupt(member: 3, keep: 1, out var disk);
        world.Start(3, disk, repairTarget: new(default, IsUnknown: true));
        world.Cut(1, 2);
        world.Run(world.Settings.HeartbeatInterval * 2);
        Assert.True(world[1].Propose("d"));
        world.Run(world.Settings.HeartbeatInterval);
        Assert.Contains("d", world[3].LogText(), StringComparison.Ordinal);
        // Members 1 and 3 have entry "d", but member 3 does not count toward the commit quorum.
        Assert.DoesNotContain("d", world[1].Applied);
        world.Run(world.ElectionTimeout);
        Assert.Equal(Role.Follower, world[1].Raft.Role);
        world.Stop(2);
        world.Run(world.ElectionTimeout * 4);
        Assert.False(world.HasLeader);                  // member 3 does not vote, so member 1 cannot win an election
        Assert.False(world[3].Raft.IsIntact);
    }

    [Fact]
    public void A_member_with_log_loss_of_unknown_extent_rejoins_the_quorum_after_catching_up_with_the_leader()
    {
        var (world, _) = Corrupt(member: 3, keep: 1, out var disk);
        world.Start(3, disk, repairTarget: new(default, IsUnknown: true));
        world.Run(world.Settings.HeartbeatInterval * 3);
        Assert.True(world[3].Raft.IsIntact);
        world.Stop(2);
        world[1].Propose("d");
        world.Run(world.Settings.HeartbeatInterval * 2);
        Assert.Contains("d", world[1].Applied);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Truncated_entries_that_reappear_after_disk_corruption_are_not_committed(bool isTargetKnown)
    {
        var world = new RaftWorld(3);
        world.Elect(1);
        world.Isolate(1);
        world[1].Propose("truncated");
        world.Run(world.ElectionTimeout * 5);
        var disk = world[1].Saved;
        var (journal, commit) = (disk.Journal.ToArray(), disk.Commit);
        world.Heal();
        world.Run(world.ElectionTimeout);
        disk.Journal.Clear();
        disk.Journal.AddRange(journal);
        disk.Commit = commit;
        var target = isTargetKnown ? RepairTarget.Until(world[1].Raft.Log.LastPosition) : new(default, IsUnknown: true);
        world.Start(1, disk, repairTarget: target);
        world.Run(world.ElectionTimeout * 2);
        Assert.DoesNotContain("truncated", world[1].Applied);
        world.ExpectAgreement();
    }

    [Fact]
    public void Entries_acknowledged_by_a_member_under_repair_commit_once_its_repair_completes()
    {
        var (world, _) = Corrupt(member: 3, keep: 1, out var disk);
        world.Start(3, disk, repairTarget: new(default, IsUnknown: true));
        world[2].IsDiskSlow = true;
        world[1].Propose("d");
        world.Run(world.Settings.HeartbeatInterval * 4);
        Assert.Contains("d", world[1].Applied);
    }

    [Fact]
    public void Stale_acknowledgements_do_not_complete_the_repair_of_a_log_that_was_corrupted_again()
    {
        var (world, _) = Corrupt(member: 3, keep: 1, out var disk);
        var early = new SavedDisk { Term = disk.Term, Vote = disk.Vote, Commit = new(1) };
        early.Journal.AddRange(disk.Journal);
        world.Start(3, disk, repairTarget: new(default, IsUnknown: true)).IsDiskSlow = true;
        world.Run(world.Settings.HeartbeatInterval * 2);
        while (world[3].DiskWaiting > 0)
            world[3].FinishDisk();
        // All entries are on the disk and acknowledged. Before the leader confirms the repair, the log is corrupted again.
        world.DeliverOnce();
        world.Start(3, early, repairTarget: new(default, IsUnknown: true)).IsDiskSlow = true;
        world.Run(world.Settings.HeartbeatInterval * 3);
        Assert.False(world[3].Raft.IsIntact);
    }

    [Fact]
    public void A_follower_whose_log_diverges_from_the_majority_halts_while_the_others_continue()
    {
        var world = new RaftWorld(3);
        world.Elect(1).Propose("a");
        world.Settle();
        Falsify(world[3].Saved);
        world.Start(3);
        world[1].Propose("b");
        world.Run(world.Settings.HeartbeatInterval * 3);
        Assert.Contains("differs from the majority", world[3].Raft.Failure, StringComparison.Ordinal);
        Assert.Null(world[1].Raft.Failure);
        Assert.Contains("b", world[1].Applied);
        Assert.DoesNotContain("b", world[3].LogText(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_divergence_report_from_only_one_peer_does_not_halt_a_member(int alone)
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        leader.Propose("a");
        world.Run(world.Settings.HeartbeatInterval);
        var own = world[2].Raft.Log.LastPosition;
        foreach (var kind in (StateComparisonKind[])[StateComparisonKind.Contradicted, StateComparisonKind.Response])
            for (var term = 0u; term < 3; term++)
            {
                var body = new byte[StateComparison.Bytes];
                new StateComparison(kind, own with { Chain = own.Chain + 1 }, new Digest(7)).Write(body);
                world[2].Receive(new((byte)alone),
                    RaftWorld.Frame(PeerKind.StateComparison, new((byte)alone), new(leader.Raft.Term.Value + term), body));
                world.Run(world.Settings.HeartbeatInterval);
            }
        Assert.Null(world[2].Raft.Failure);
        Assert.True(leader.Propose("b"));
        world.Run(world.Settings.HeartbeatInterval);
        Assert.Contains("b", world[2].Applied);
    }

    [Fact]
    public void A_message_with_a_near_maximum_term_cannot_exhaust_the_term_numbers()
    {
        var world = new RaftWorld(3);
        world.Elect(1);
        foreach (var kind in (PeerKind[])[PeerKind.VoteResponse, PeerKind.PreVoteResponse])
        {
            var body = new byte[VoteResponse.Bytes];
            new VoteResponse(new(uint.MaxValue - 1), Granted: false).Write(body);
            world[2].Receive(new(3), RaftWorld.Frame(kind, new(3), new(uint.MaxValue - 1), body));
        }
        world.Run(world.ElectionTimeout * 4);
        Assert.True(world.Leader.Raft.Term.Value < 100);
        Assert.True(world.Leader.Propose("a"));
    }

    [Fact]
    public void A_leader_whose_log_diverges_from_the_majority_halts_and_the_others_elect_a_new_leader()
    {
        var world = new RaftWorld(3);
        world.Elect(1).Propose("a");
        world.Run(world.Settings.HeartbeatInterval);
        Falsify(world[1].Saved);
        world.AllowsFalsifiedDisk = true;
        world.Start(1);
        world.StartElection(1);
        world.Run(world.Settings.HeartbeatInterval * 3);
        Assert.NotNull(world[1].Raft.Failure);
        Assert.Null(world[2].Raft.Failure);
        Assert.Null(world[3].Raft.Failure);
        world.Run(world.ElectionTimeout * 4);
        Assert.True(world.Leader.Propose("b"));
        world.Settle();
        Assert.Equal("b", world.Leader.Applied[^1]);
    }

    [Fact]
    public void A_member_that_returns_with_another_disk_does_not_count_toward_a_quorum()
    {
        var world = new RaftWorld(3);
        world.Elect(1).Propose("a");
        world.Run(world.Settings.HeartbeatInterval);
        world.Stop(2);
        world.Start(3, new SavedDisk(), world.Founding, diskId: 77);
        world[1].Propose("b");
        world.Run(world.Settings.HeartbeatInterval * 2);
        Assert.DoesNotContain("b", world[1].Applied);
        Assert.Single(world[1].LogLines, note => note.Contains("a different data directory", StringComparison.Ordinal));
        world.Run(world.ElectionTimeout * 4);
        Assert.False(world.HasLeader);
    }

    [Fact]
    public void Messages_of_another_ensemble_are_ignored_and_logged_once()
    {
        var world = new RaftWorld(3);
        world.Elect(1);
        var effects = new Effects();
        var body = new byte[VoteRequest.Bytes];
        new VoteRequest(new(9), new(9), new(9), Forced: true).Write(body);
        for (var i = 0; i < 3; i++)
        {
            var frame = PeerCodec.Write(effects, PeerKind.Vote, new(RaftWorld.Ensemble + 1, RaftWorld.DiskIdOf(new(2))), new(9), body);
            world[1].Receive(new(2), effects.Arena[frame].ToArray());
        }
        Assert.Equal(Role.Leader, world[1].Raft.Role);
        Assert.Single(world[1].LogLines, note => note.Contains("a different cluster", StringComparison.Ordinal));
    }

    [Fact]
    public void The_leader_collects_follower_state_digests_that_reveal_a_diverged_follower()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        world[3].IsDeviant = true;
        for (var i = 0; i < 70; i++)
        {
            leader.Propose($"{i}");
            world.Settle();
        }
        world.Run(world.Settings.HeartbeatInterval * 2);
        bool Differs((ServerId Peer, LogIndex Applied, Digest Digest) state) =>
            state.Digest != new Digest(world.CommittedEntries[(int)state.Applied.Value].Chain);
        Assert.Contains(leader.PeerStates, state => state.Peer.Value == 3 && Differs(state));
        Assert.DoesNotContain(leader.PeerStates, state => state.Peer.Value == 2 && Differs(state));
        // Digests are reported periodically, not for each of the 70 entries.
        Assert.InRange(leader.PeerStates.Count(state => state.Peer.Value == 2), 2, 8);
    }

    [Fact]
    public void A_diverged_follower_halts_when_a_new_leader_and_one_other_member_outvote_it()
    {
        var world = new RaftWorld(3);
        world.Elect(1).Propose("a");
        world.Run(world.Settings.HeartbeatInterval);
        Falsify(world[3].Saved);
        world.AllowsFalsifiedDisk = true;
        world.Start(3);
        world.Start(1);   // restart the leader, so that it forgets that member 3 acknowledged the entry
        world.StartElection(1);
        world.Run(world.Settings.HeartbeatInterval * 3);
        Assert.Contains("differs from the majority", world[3].Raft.Failure, StringComparison.Ordinal);
    }

    [Fact]
    public void A_leader_does_not_halt_on_divergence_reports_for_an_index_beyond_its_log()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        var unknown = leader.Raft.Log.LastPosition with { Index = leader.Raft.Log.Last.Next };
        var body = new byte[AppendResponse.Bytes];
        new AppendResponse { Flags = ResponseFlags.Contradicts, Hint = unknown }.Write(body);
        foreach (var follower in (ServerId[])[new(2), new(3)])
            leader.Receive(follower, RaftWorld.Frame(PeerKind.AppendResponse, follower, leader.Raft.Term, body));
        Assert.Null(leader.Raft.Failure);
    }

    [Fact]
    public void A_member_with_log_loss_of_unknown_extent_is_not_synced_until_a_quorum_confirms_its_repair()
    {
        var (world, _) = Corrupt(member: 3, keep: 1, out var disk);
        var leader = world[1];
        leader.Step(() => leader.Raft.Linked(world[3].Id, up: true, leader.Now));
        world.Cut(1, 2);   // no quorum can confirm the repair
        world.Start(3, disk, repairTarget: RepairTarget.Unknown);
        world.Run(world.Settings.HeartbeatInterval * 3);
        Assert.Equal(leader.LogText(), world[3].LogText());
        Assert.False(leader.Raft.IsSynced(world[3].Id, world[3].DiskId));
        world.Heal();
        world.Run(world.Settings.HeartbeatInterval * 3);
        Assert.True(leader.Raft.IsSynced(world[3].Id, world[3].DiskId));
    }

    [Fact]
    public void A_ReadIndex_response_is_credited_to_a_member_only_if_the_disk_id_matches()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        var round = 0UL;
        leader.Step(() => round = leader.Raft.RequestReadIndex());
        world.Run(world.Settings.HeartbeatInterval);
        var member = RaftWorld.NewMember(2);
        Assert.True(leader.Raft.HasResponded(member, round));
        Assert.False(leader.Raft.HasResponded(member with { DiskId = member.DiskId + 100 }, round));
    }

    [Fact]
    public void A_follower_reports_a_new_entry_with_a_wrong_chained_checksum_and_does_not_store_it()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        var follower = world[2];
        var last = follower.Raft.Log.Last;
        Assert.True(leader.Propose("entry"));
        Assert.True(PeerCodec.TryRead(world.Frames.First(flight => flight.To == follower.Id).Frame, out var append));
        var body = append.Body.ToArray();
        body[^1] ^= 1;
        world.Frames.Clear();
        follower.Receive(leader.Id, RaftWorld.Frame(PeerKind.Append, leader.Id, leader.Raft.Term, body));
        Assert.Equal(last, follower.Raft.Log.Last);
        Assert.True(PeerCodec.TryRead(Assert.Single(world.Frames).Frame, out var response));
        Assert.True(AppendResponse.Read(response.Body).Flags.HasFlag(ResponseFlags.Contradicts));
    }

    /// <summary>
    /// Creates a three-member cluster and commits three proposals. Then simulates corruption by truncating the given member's journal to
    /// <paramref name="keep"/> entries. Also returns the last log position before the truncation.
    /// </summary>
    private static (RaftWorld World, LogPosition Mark) Corrupt(int member, int keep, out SavedDisk disk)
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        foreach (var text in "abc")
            leader.Propose(text.ToString());
        world.Run(world.Settings.HeartbeatInterval);
        disk = world[member].Saved;
        disk.Journal.RemoveRange(keep, disk.Journal.Count - keep);
        disk.Commit = new((ulong)keep);
        return (world, leader.Raft.Log.LastPosition);
    }

    /// <summary>
    /// Creates a cluster of three voters and an observer, in which members 1 and 3 commit entries that member 2 never sees. Then simulates
    /// corruption by truncating the logs of 1 and 3 at different indexes, and restarts all members.
    /// </summary>
    private static RaftWorld CorruptVoters(bool observerHasAll, int entries, Limits? limits)
    {
        var world = new RaftWorld(3, observers: 1, limits: limits);
        var leader = world.Elect(1);
        world.Isolate(2);
        for (var i = 0; i < entries; i++)
        {
            if (i == 4 && !observerHasAll)
                world.Isolate(4);
            leader.Propose($"{i}");
            world.Settle();
        }
        var mark = leader.Raft.Log.LastPosition;
        world.Heal();
        foreach (var (id, keep) in new[] { (1, 3), (3, 6) })
        {
            var disk = world[id].Saved;
            disk.Journal.RemoveRange(keep, disk.Journal.Count - keep);
            disk.Commit = new((ulong)keep);
            world.Start(id, disk, repairTarget: new(mark, IsUnknown: false));
        }
        world.Start(2);
        world.Start(4);
        world.Frames.Clear();
        return world;
    }

    private static void Falsify(SavedDisk disk)
    {
        var last = disk.Journal[^1];
        byte[] body = [(byte)'z'];
        var before = disk.Before(last.Position.Index);
        disk.Journal[^1] = last with
        {
            Body = body,
            Position = last.Position with { Chain = Chain.Next(before.Chain, last.Position.Index, last.Position.Term, last.Time, body) },
        };
        disk.Commit = LogIndex.Zero;
    }

    private static bool Grants(RaftWorld world, int voter, int candidate, LogIndex lastIndex, Term lastTerm)
    {
        var body = new byte[VoteRequest.Bytes];
        new VoteRequest(new(9), lastIndex, lastTerm, Forced: false).Write(body);
        world.Frames.Clear();
        world[voter].Receive(new((byte)candidate), RaftWorld.Frame(PeerKind.PreVote, new((byte)candidate), new(8), body));
        Assert.True(PeerCodec.TryRead(Assert.Single(world.Frames).Frame, out var message));
        return VoteResponse.Read(message.Body).Granted;
    }
}
