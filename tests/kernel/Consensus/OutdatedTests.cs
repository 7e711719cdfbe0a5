using System.Security.Cryptography;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests the detection of an outdated disk: an older copy that lacks entries which the member once acknowledged. Peers report this to the
/// member with an <c>OutdatedNotice</c>.
/// </summary>
public class OutdatedTests
{
    private static AcknowledgedEntry Proved(RaftMember member, LogIndex index, Term term) =>
        new AcknowledgementKey(member.ProofKey).Prove(index, term);

    private static void Tell(RaftMember member, AcknowledgedEntry held, ulong diskId = 0)
    {
        var body = new byte[OutdatedNotice.Bytes];
        new OutdatedNotice(diskId == 0 ? member.DiskId : diskId, held).Write(body);
        member.Receive(new(1), RaftWorld.Frame(PeerKind.Outdated, new(1), member.Raft.Term, body));
    }

    private static RaftWorld Written()
    {
        var world = new RaftWorld(3);
        world.Elect(1).Propose("a");
        world.Run(world.Settings.HeartbeatInterval);
        return world;
    }

    private static SavedDisk Emptied(SavedDisk disk) => new() { Term = disk.Term, Vote = disk.Vote };

    /// <summary>
    /// Sends the given member an append, as a leader would, with one entry for each of <paramref name="entryTerms"/> following position
    /// <paramref name="at"/>. Flushes the entries, and returns the position of the last one.
    /// </summary>
    private static LogPosition Append(RaftMember member, uint term, LogPosition at, params ReadOnlySpan<uint> entryTerms)
    {
        var effects = new Effects();
        var writer = new AppendWriter(effects, PeerKind.Append, new(RaftWorld.Ensemble, RaftWorld.DiskIdOf(new(1))), new(term), at, 1000);
        foreach (var of in entryTerms)
        {
            at = new(at.Index.Next, new(of), Chain.Next(at.Chain, at.Index.Next, new(of), new(5), "x"u8));
            Assert.True(writer.TryAdd(new() { Index = at.Index, Term = at.Term, Time = new(5), Chain = at.Chain, Body = "x"u8 }));
        }
        member.Receive(new(1), effects.Arena[writer.Seal(default, 0)].ToArray());
        while (member.DiskWaiting > 0)
            member.FinishDisk();
        return at;
    }

    [Fact]
    public void An_acknowledgement_tag_is_the_HMAC_of_the_entrys_index_and_term()
    {
        var key = new AcknowledgementKey(7);
        for (byte index = 1; index <= 3; index++)
        {
            byte[] secret = [7, .. new byte[15]], position = [index, .. new byte[7], 5, 0, 0, 0];
            Assert.Equal(BitConverter.ToUInt64(HMACSHA256.HashData(secret, position)), key.Prove(new(index), new(5)).Tag);
        }
    }

    [Fact]
    public void A_member_halts_when_a_peer_proves_that_its_log_lacks_an_acknowledged_entry()
    {
        var world = Written();
        var end = world[2].Raft.Log.LastPosition;
        world.Start(2, Emptied(world[2].Saved));
        Tell(world[2], Proved(world[2], end.Index, end.Term));
        Assert.True(world[2].Raft.IsOutdated);
    }

    [Fact]
    public void Both_leaders_and_followers_notify_a_peer_that_restarts_with_an_outdated_disk()
    {
        // Test both directions: the leader learns what a follower has flushed from its responses, and a follower learns what the leader has
        // flushed from heartbeats.
        foreach (var id in (ReadOnlySpan<int>)[1, 2])
        {
            var world = Written();
            var outdated = id == 1 ? 2 : 1;
            world.Start(outdated, Emptied(world[outdated].Saved));
            world[outdated].Greet(new((byte)id));
            world.DeliverOnce();
            world.DeliverOnce();
            Assert.True(world[outdated].Raft.IsOutdated);
        }
    }

    /// <summary>
    /// If members have different <c>FlushBeforeReply</c> settings, even a clean shutdown can lose entries that were acknowledged before
    /// being flushed.
    /// </summary>
    [Fact]
    public void Losing_entries_acknowledged_before_their_flush_does_not_mark_a_disk_outdated()
    {
        var world = new RaftWorld(3, settings: new() { FlushBeforeReply = false });
        world.Elect(1).Propose("a");
        world.Run(world.Settings.HeartbeatInterval);
        world.Settings = world.Settings with { FlushBeforeReply = true };
        world.Start(2, Emptied(world[2].Saved));
        world[2].Greet(new(1));
        world.DeliverOnce();
        world.DeliverOnce();
        Assert.Null(world[2].Raft.Failure);
        world.Run(world.ElectionTimeout);
        Assert.Contains("a", world[2].Applied);
    }

    [Fact]
    public void An_outdated_disk_notice_with_an_invalid_HMAC_is_ignored_and_its_logging_is_rate_limited()
    {
        var world = Written();
        var end = world[2].Raft.Log.LastPosition;
        world.Start(2, Emptied(world[2].Saved));
        Tell(world[2], new(end.Index, end.Term, Tag: 0));
        Tell(world[2], Proved(world[3], end.Index, end.Term));
        Tell(world[2], Proved(world[2], end.Index.Previous, end.Term) with { Index = end.Index });
        Assert.Null(world[2].Raft.Failure);
        Assert.Single(world[2].LogLines, static note => note.Contains("offers no proof", StringComparison.Ordinal));
        world.Run(world.ElectionTimeout);
        Assert.Contains("a", world[2].Applied);
    }

    [Fact]
    public void A_claim_that_a_disk_is_outdated_is_ignored_if_the_member_has_the_entry_or_another_disk_id()
    {
        var world = Written();
        var end = world[2].Raft.Log.LastPosition;
        Tell(world[2], Proved(world[2], end.Index, end.Term));
        Tell(world[2], Proved(world[2], end.Index.Next, end.Term), world[2].DiskId + 1);
        Assert.Null(world[2].Raft.Failure);
    }

    [Fact]
    public void Entries_truncated_by_a_later_leader_do_not_mark_a_disk_outdated_after_a_restart()
    {
        var world = Written();
        var (member, at) = (world[3], world[3].Raft.Log.LastPosition);
        world.Isolate(3);
        var taken = Append(member, 10, at, 10, 10, 10);
        Append(member, 11, at, 11);
        member = world.Start(3);
        Tell(member, Proved(member, taken.Index, taken.Term));
        Assert.Null(member.Raft.Failure);
    }

    [Fact]
    public void Entries_acknowledged_since_the_last_start_do_not_mark_a_disk_outdated()
    {
        var world = Written();
        var (member, at) = (world[3], world[3].Raft.Log.LastPosition);
        world.Isolate(3);
        var taken = Append(member, 10, at, 10, 10, 10);
        // Act as a faulty leader, and replace the acknowledged entries with one from an older term.
        Append(member, 11, at, 9);
        Tell(member, Proved(member, taken.Index, taken.Term));
        Assert.Equal(at.Index.Next, member.Raft.Log.Last);
        Assert.Null(member.Raft.Failure);
    }

    [Fact]
    public void A_leader_elected_with_an_outdated_disk_halts_when_notified_before_its_first_commit()
    {
        var world = Written();
        var end = world[2].Raft.Log.LastPosition;
        world.AllowsFalsifiedDisk = true;
        world.Stop(1);
        world.Start(2, Emptied(world[2].Saved));
        world.Start(3, Emptied(world[3].Saved));             // member 3 also lacks the entry, so it grants its vote
        world.StartElection(2);
        world[2].FinishDisk();
        world.DeliverOnce();
        world[3].FinishDisk();
        world.DeliverOnce();
        Assert.Equal(Role.Leader, world[2].Raft.Role);
        Tell(world[2], Proved(world[2], end.Index, end.Term));
        Assert.True(world[2].Raft.IsOutdated);
    }

    [Fact]
    public void Acknowledgements_ahead_of_the_commit_index_are_recorded_once_they_are_committed()
    {
        var acknowledged = new AcknowledgedEntries();
        for (var index = 1ul; index <= 10; index++)
            acknowledged.Add(new(new(index), new(1), Tag: index), committed: new(index - 1));
        Assert.InRange(acknowledged.LastCommitted.Index.Value, 8ul, 9ul);
        acknowledged.CommitThrough(new(10));
        Assert.Equal(new(new(10), new(1), Tag: 10), acknowledged.LastCommitted);
    }

    [Fact]
    public void A_member_under_repair_is_repaired_instead_of_stopped_as_outdated()
    {
        var world = Written();
        var disk = world[3].Saved;
        var mark = world[3].Raft.Log.LastPosition;
        disk.Journal.RemoveAt(disk.Journal.Count - 1);
        disk.Commit = LogIndex.Zero;
        world.Start(3, disk, repairTarget: new(mark, IsUnknown: false));
        world[3].Greet(new(1));
        Tell(world[3], Proved(world[3], mark.Index, mark.Term));
        world.Run(world.Settings.HeartbeatInterval * 3);
        Assert.Null(world[3].Raft.Failure);
        Assert.True(world[3].Raft.IsIntact);
    }

    [Fact]
    public void A_member_with_an_outdated_disk_cannot_help_elect_a_leader()
    {
        var world = Written();
        var old = Emptied(world[2].Saved);
        world.Stop(3);
        world.Isolate(2);
        world.Run(world.ElectionTimeout * 3);
        Assert.Equal(Role.Follower, world[1].Raft.Role);
        world.Heal();
        world.Start(2, old);
        world[2].Greet(new(1));
        world.DeliverOnce();
        Assert.Contains(world[1].LogLines, note => note.Contains("older copy", StringComparison.Ordinal));
        world.CutOneWay(1, 2);                            // this drops the OutdatedNotice in flight; the link is then restored
        world.Heal();
        world.Run(world.ElectionTimeout * 5);
        Assert.False(world.HasLeader);
    }
}
