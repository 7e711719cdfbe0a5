using Quorate.Kernel;
using Quorate.Kernel.Consensus;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests how followers catch up on entries that the leader no longer has in memory, and what happens when the in-memory log is full.
/// </summary>
public class CatchUpTests
{
    private static readonly Limits Small = new()
    {
        FrameBytes = 100,
        IdentityBytes = 0,
        LogRingBytes = 4096,
        LogRingEntries = 16,
        InflightFrames = 4,
    };

    [Fact]
    public void A_follower_that_lacks_older_entries_gets_them_from_the_journal_without_delaying_others()
    {
        var world = Behind(out var leader);
        Assert.Contains(leader.JournalReads, read => read.To.Value == 3);
        for (var portions = 0; leader.JournalReads.Count > 0; portions++)
        {
            Assert.True(portions < 100);
            leader.SendFromJournal(bound: 40);
            Assert.True(leader.Propose($"more {portions}"));
            world.Settle();
        }
        Assert.Equal(leader.Applied, world[3].Applied);
    }

    [Fact]
    public void A_reordered_append_does_not_stall_a_followers_catch_up_from_the_journal()
    {
        var world = Behind(out var leader);
        Assert.True(leader.Propose("last"));
        var late = world.Frames.First(static flight => PeerCodec.KindOf(flight.Frame) == PeerKind.Append) with { To = new(3) };
        leader.JournalReads.Clear();
        world.Deliver(late);    // Member 3 rejects this append, so the leader probes it again with entries from the journal.
        world.Settle();
        leader.SendFromJournal(bound: 40);
        world.DeliverOnce();
        // Drop member 3's acknowledgement. It then rejects the late append again, and all its later responses repeat that rejection.
        world.Frames.Clear();
        world.Deliver(late);
        for (var beats = 0; beats < 20; beats++)
        {
            world.Run(world.Settings.HeartbeatInterval);
            while (leader.JournalReads.Count > 0)
                leader.SendFromJournal();
        }
        Assert.Equal(leader.Applied, world[3].Applied);
    }

    [Fact]
    public void A_follower_gets_a_snapshot_if_the_leader_has_compacted_the_entries_it_needs()
    {
        var world = Behind(out var leader, journalFrom: 100);
        Assert.Equal([new ServerId(3)], leader.SnapshotsAsked);
        leader.Propose("while it is sent");
        world.Settle();
        var snapshot = leader.TakeSnapshot();
        leader.Propose("and after it was taken");
        world.Settle();
        Assert.True(world[3].Install(snapshot));
        leader.Step(() => leader.Raft.SnapshotDone(new(3), snapshot.Position.Index));
        world.Settle();
        Assert.Equal(leader.Raft.Applied, world[3].Raft.Applied);
        Assert.Equal("and after it was taken", world[3].Applied[^1]);
        Assert.False(world[3].Install(snapshot));   // a second copy has no effect
    }

    [Fact]
    public void A_follower_that_rejects_its_ZooKeeper_import_during_a_snapshot_install_still_applies_later_entries()
    {
        var world = Behind(out var leader, journalFrom: 100);
        var (follower, snapshot) = (world[3], leader.TakeSnapshot());
        Assert.True(follower.Install(snapshot, meanwhile: () => follower.Raft.RejectImport("It differs.", follower.Now)));
        leader.Step(() => leader.Raft.SnapshotDone(follower.Id, snapshot.Position.Index));
        leader.Propose("after the snapshot");
        world.Run(world.Settings.HeartbeatInterval * 3);
        Assert.Equal("after the snapshot", follower.Applied[^1]);
    }

    [Fact]
    public void The_leader_retries_a_failed_journal_read_for_a_lagging_follower()
    {
        var world = Behind(out var leader);
        leader.JournalReads.Clear();
        leader.Step(() => leader.Raft.CatchUpFailed(new(3)));
        world.Settle();
        Assert.Empty(leader.JournalReads);   // the retry is not immediate
        world.Run(world.Settings.HeartbeatInterval * 2);
        Assert.NotEmpty(leader.JournalReads);
    }

    [Fact]
    public void Entries_that_overflow_a_followers_log_buffer_are_rejected_and_resent_later()
    {
        var world = new RaftWorld(3, limits: Small);
        var leader = world.Elect(1);
        // Member 3 cannot evict unflushed entries from memory, so stalling its disk fills its log buffer.
        world[3].IsDiskSlow = true;
        for (var i = 0; i < 400; i++)
        {
            Assert.True(leader.Propose($"{i}"));
            world.Settle();
        }
        Assert.True(world[3].Raft.Log.Last < leader.Raft.Log.Last);
        Assert.Equal(400, leader.Applied.Count - 1);
        world[3].IsDiskSlow = false;
        for (var turns = 0; turns < 20; turns++)
        {
            world.Run(world.Settings.HeartbeatInterval);
            while (leader.JournalReads.Count > 0)
                leader.SendFromJournal();
        }
        Assert.Equal(leader.Applied, world[3].Applied);
    }

    [Fact]
    public void A_full_log_rejects_proposals_but_accepts_the_no_op_entries_of_new_leaders()
    {
        var world = new RaftWorld(3, limits: Small with { InflightFrames = 64 });
        var leader = world.Elect(1);
        world.CutOneWay(3, 1);
        world.CutOneWay(2, 1);
        var taken = 0;
        while (leader.Propose($"{taken}"))
            taken++;
        Assert.InRange(taken, 10, 16);
        world.Settle();   // the others have all entries, but member 1 does not know that
        world.Stop(1);
        world.Heal();
        for (var i = 0; i < 5; i++)
        {
            // Leaders that commit nothing add one no-op entry each.
            world[2].IsDiskSlow = world[3].IsDiskSlow = true;
            var id = 2 + i % 2;
            world.StartElection(id);
            for (var j = 0; j < 4; j++)
            {
                foreach (var member in world.All.Where(member => member.DiskWaiting > 0 && member.Raft.Role != Role.Leader))
                    member.FinishDisk();
                world.DeliverOnce();
            }
        }
        world[2].IsDiskSlow = world[3].IsDiskSlow = false;
        world.Run(world.ElectionTimeout * 4);
        Assert.Contains($"{taken - 1}", world.Leader.Applied);
        Assert.True(world.Leader.Propose("end"));
    }

    [Fact]
    public void InflightFrames_limits_the_unacknowledged_appends_sent_to_a_follower()
    {
        var world = new RaftWorld(3, limits: Small with { PeerFrameBytes = 1, LogRingEntries = 64 });
        var leader = world.Elect(1);
        world[3].IsDiskSlow = true;
        for (var i = 0; i < 20; i++)
            leader.Propose($"{i}");
        Assert.Equal(4, world.Frames.Count(flight => flight.To.Value == 3));
        world.Settle();
        Assert.Equal("0 1 2 3".Split(' '), world[3].LogText().Split(' ')[1..].Select(text => text.Split(':')[1]));
        Assert.Equal(21, leader.Applied.Count);
    }

    [Fact]
    public void EndTerm_transfers_leadership_or_starts_another_term()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        var term = leader.Raft.Term;
        leader.Step(() => leader.Raft.EndTerm(leader.Now));
        world.Settle();
        Assert.NotEqual(leader, world.Leader);
        // The term must end even if the leadership transfer fails, because EndTerm is called when the term runs out of zxids.
        leader = world.Elect();
        term = leader.Raft.Term;
        leader.Step(() => leader.Raft.EndTerm(leader.Now));
        world.Frames.Clear();   // drop the leadership transfer message
        world.Run(world.ElectionTimeout + world.Settings.HeartbeatInterval);
        Assert.True(world.Leader.Raft.Term > term);
        Assert.True(world.Leader.Raft.IsEstablishedLeader);
    }

    [Fact]
    public void A_delayed_snapshot_that_is_older_than_the_installed_one_is_declined()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        world.Isolate(3);
        var older = leader.TakeSnapshot();
        leader.Propose("a");
        world.Settle();
        Assert.True(world[3].Install(leader.TakeSnapshot()));
        Assert.False(world[3].Install(older));
    }

    [Fact]
    public void Catch_up_from_the_journal_begins_with_a_probe_unless_the_follower_was_replicating()
    {
        var progress = new Progress(new(), Small);
        progress.BecomeProbe(new(10));
        progress.BecomeReplicate();
        progress.BecomeJournal();
        Assert.Null(progress.Probed);
        progress.BecomeProbe(new(5));
        progress.BecomeJournal();
        Assert.Equal(new LogIndex(4), progress.Probed);
    }

    /// <summary>Creates a world in which member 3 is 400 entries behind and has just reconnected.</summary>
    private static RaftWorld Behind(out RaftMember leader, ulong journalFrom = 1)
    {
        var world = new RaftWorld(3, limits: Small);
        leader = world.Elect(1);
        world.Isolate(3);
        for (var i = 0; i < 400; i++)
        {
            Assert.True(leader.Propose($"{i}"));
            world.Settle();
        }
        leader.JournalFrom = new(journalFrom);
        world.Heal();
        world.Run(world.Settings.HeartbeatInterval * 3);
        Assert.Equal(new(1), world[3].Raft.Log.Last);
        return world;
    }
}
