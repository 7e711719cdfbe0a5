using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>
/// Tests the recovery of a cluster member whose journal or snapshot is corrupt: which data it keeps, and which repair target (the last
/// entry that it may have acknowledged) it records. See kernel/docs/design.md#corrupt-members.
/// </summary>
public class RepairTargetTests
{
    private const int OneRecord = 72;   // the size on disk of a record whose body has one to eight bytes

    private static StorageHarness Founded(long segmentBytes = 1 << 20) => StorageHarness.Founded(segmentBytes, isAlone: false);

    internal static StorageHarness Started(StorageHarness folder, RecoveryResult expected)
    {
        var next = new StorageHarness(folder.Disk, folder.SegmentBytes) { IsAlone = false };
        var verdict = next.Recover();
        Assert.True(verdict == expected, $"{verdict} {next.Recovery.Refusal} {string.Join(' ', next.Recovery.Folder?.Notes ?? [])}");
        return next;
    }

    private static RepairTarget Of(StorageHarness folder) => folder.Superblock.State.RepairTarget;

    /// <summary>Writes and flushes the entries "a" to "j" one at a time, then idles until the tail mark records "j" as flushed.</summary>
    internal static StorageHarness TenEntries(long segmentBytes = 1 << 20)
    {
        var folder = Founded(segmentBytes);
        for (var body = 'a'; body <= 'j'; body++)
            folder.Append(4, body.ToString()).Settle();
        return folder.Rest();
    }

    internal static void Rot(StorageHarness folder, int entry, ulong segment = 1)
    {
        var bytes = folder.Disk[DiskFileKind.Journal, segment];
        bytes[SegmentHeader.RecordsAt + (entry - 1) * OneRecord + JournalRecord.HeaderBytes] ^= 1;
        // The setter also updates the durable copy, so that a simulated crash does not undo the corruption.
        folder.Disk[DiskFileKind.Journal, segment] = bytes;
    }

    [Fact]
    public void A_corrupt_member_keeps_its_intact_log_prefix_and_makes_its_last_flushed_entry_the_repair_target()
    {
        var folder = TenEntries();
        Rot(folder, 5);
        var next = Started(folder, RecoveryResult.Corrupt);
        Assert.Equal(["a", "b", "c", "d"], next.Bodies);
        Assert.Equal(RepairTarget.Until(folder.Last), Of(next));
        Assert.Equal(new(4), next.Journal.FlushedIndex);
        Assert.Equal(new(4), next.Recovery.Corruption!.LastGood.Index);
        Assert.Contains(next.Recovery.Folder!.Notes, note => note.Contains("the record for entry 5 is corrupt", StringComparison.Ordinal));
        Assert.Contains(next.Recovery.Folder!.Notes, note => note.Contains("holds entry 10 again", StringComparison.Ordinal));
    }

    [Fact]
    public void Losing_the_newest_segment_makes_the_repair_target_unknown_and_is_reported_only_at_the_first_restart()
    {
        var folder = TenEntries(segmentBytes: 8280);
        folder.Disk.Remove(DiskFileKind.Journal, 10);
        var next = Started(folder, RecoveryResult.Corrupt);
        Assert.Equal(RepairTarget.Unknown, Of(next));
        Assert.Contains(next.Recovery.Folder!.Notes, note => note.Contains("it does not vote", StringComparison.Ordinal));
        next = Started(next, RecoveryResult.Recovered);
        // Appending entries cannot reach an unknown repair target. The repair ends only when a leader confirms that the member has caught
        // up.
        next.FlushEach(4, "j", "k").Rest();
        Assert.Equal(RepairTarget.Unknown, Of(Started(next, RecoveryResult.Recovered)));
    }

    [Fact]
    public void The_repair_target_persists_across_restarts_until_the_log_reaches_it()
    {
        var folder = TenEntries();
        var mark = folder.Last;
        Rot(folder, 5);
        var next = Started(folder, RecoveryResult.Corrupt);
        foreach (var body in (string[])["e", "f", "g", "h", "i"])
        {
            next.Append(4, body).Rest();
            next = Started(next, RecoveryResult.Recovered);
            Assert.Equal(RepairTarget.Until(mark), Of(next));
        }
        Assert.Equal(["a", "b", "c", "d", "e", "f", "g", "h", "i"], next.Bodies);
        next.Append(4, "j").Rest();
        Assert.Equal(mark, next.Last);
        next = Started(next, RecoveryResult.Recovered);
        Assert.True(Of(next).IsNone);
        next.Superblock.Write(next.Superblock.State with { Starts = 3 }, next.Effects);
        next.Settle();
        Assert.True(Of(Started(next, RecoveryResult.Recovered)).IsNone);
    }

    [Fact]
    public void An_entry_from_a_later_term_than_the_repair_target_ends_the_repair()
    {
        var folder = TenEntries();
        Rot(folder, 5);
        var next = Started(folder, RecoveryResult.Corrupt);
        next.Append(4, "E", "F").Rest();
        next = Started(next, RecoveryResult.Recovered);
        Assert.Equal(RepairTarget.Until(folder.Last), Of(next));
        next.Append(5, "G").Rest();
        Assert.True(Of(Started(next, RecoveryResult.Recovered)).IsNone);
    }

    [Fact]
    public void The_repair_target_can_come_from_the_header_of_a_record_with_a_corrupt_body()
    {
        var folder = Founded().Append(4, "a").Settle().Append(4, "b").Settle().Append(4, "c").Settle();
        folder.Disk[DiskFileKind.Journal, 1][SegmentHeader.RecordsAt + OneRecord + 20] ^= 1;   // destroys the second record
        // Corrupt only the body of record 3. Its intact header proves that entry 2 was flushed.
        Rot(folder, 3);
        var next = Started(folder, RecoveryResult.Corrupt);
        Assert.Equal(["a"], next.Bodies);
        Assert.Equal(RepairTarget.Until(folder.Last), Of(next));
    }

    /// <summary>
    /// The first restart moves the tail mark back to the intact prefix. The second restart finds the same corruption with less evidence of
    /// what was flushed, and must not lower the repair target.
    /// </summary>
    [Fact]
    public void A_second_restart_with_the_same_corruption_keeps_the_repair_target()
    {
        var folder = Founded().Append(4, "a").Settle().Append(4, "b").Settle().Append(4, "c").Rest();
        folder.Disk[DiskFileKind.Journal, 1][SegmentHeader.RecordsAt + OneRecord + 20] ^= 1;   // destroys the second record
        Rot(folder, 3);
        var next = Started(folder, RecoveryResult.Corrupt).Rest();
        Assert.Equal(RepairTarget.Until(folder.Last), Of(Started(next, RecoveryResult.Corrupt)));
    }

    [Fact]
    public void Corruption_of_entries_from_a_later_term_advances_the_repair_target()
    {
        var folder = TenEntries();
        Rot(folder, 2);
        var next = Started(folder, RecoveryResult.Corrupt);
        next.Append(5, "b").Settle().Append(5, "c").Settle().Append(5, "d").Settle();
        var segment = next.Disk[DiskFileKind.Journal, 2];
        segment[SegmentHeader.RecordsAt + OneRecord + 20] ^= 1;                              // destroys the record of c
        // Corrupt only the body of d. Its header still shows that c's index was flushed, but not c's term.
        segment[SegmentHeader.RecordsAt + 2 * OneRecord + JournalRecord.HeaderBytes] ^= 1;
        Assert.Equal(RepairTarget.Until(next.Last), Of(Started(next, RecoveryResult.Corrupt)));
    }

    [Fact]
    public void The_repair_target_excludes_intact_records_that_follow_the_hole_in_a_torn_batch()
    {
        var folder = TenEntries();
        var mark = folder.Last;
        folder.Append(4, new string('k', 600), new string('l', 600), new string('m', 600)).Submit();
        folder.PerformOne();
        var sector = 0;
        folder.Disk.Crash(() => sector++ != 1);   // the second unflushed sector is lost
        Rot(folder, 5);
        var next = Started(folder, RecoveryResult.Corrupt);
        Assert.InRange(Of(next).Position.Index.Value, mark.Index.Value, mark.Index.Value + 1);
    }

    [Fact]
    public void A_lost_tail_mark_makes_the_repair_target_unknown()
    {
        var folder = TenEntries().Append(4, "k").Rest();
        folder.Disk.Flip(DiskFileKind.TailMark, 0, 0);
        folder.Disk.Flip(DiskFileKind.TailMark, 0, 8);
        var torn = folder.Disk.Copy();
        var clean = Started(folder, RecoveryResult.Corrupt);
        Assert.Equal(RepairTarget.Unknown, Of(clean));
        Assert.Equal(11, clean.Bodies.Length);
        torn[DiskFileKind.Journal, 1][SegmentHeader.RecordsAt + 10 * OneRecord + JournalRecord.HeaderBytes] ^= 1;
        var next = new StorageHarness(torn) { IsAlone = false };
        Assert.Equal(RecoveryResult.Corrupt, next.Recover());
        Assert.Equal(RepairTarget.Unknown, Of(next));
        Assert.Equal(10, next.Bodies.Length);
    }

    [Fact]
    public void A_second_corruption_during_a_repair_keeps_the_later_of_the_two_repair_targets()
    {
        var folder = TenEntries();
        Rot(folder, 8);
        var next = Started(folder, RecoveryResult.Corrupt);
        next.Append(4, "h").Rest();
        Rot(next, 2);
        next = Started(next, RecoveryResult.Corrupt);
        Assert.Equal(["a"], next.Bodies);
        Assert.Equal(folder.Last, Of(next).Position);

        var earlier = RepairTarget.Until(new(new(100), new(4), 1));
        var later = RepairTarget.Until(new(new(60), new(5), 2));
        Assert.Equal(later, earlier.And(later));
        Assert.Equal(later, later.And(earlier));
        Assert.Equal(earlier, earlier.And(RepairTarget.Until(new(new(99), new(4), 3))));
        Assert.Equal(earlier, RepairTarget.None.And(earlier));
        Assert.Equal(earlier, earlier.And(RepairTarget.None));
        Assert.Equal(RepairTarget.Unknown, RepairTarget.Unknown.And(later));
        Assert.Equal(RepairTarget.Unknown, later.And(RepairTarget.Unknown));
        Assert.True(RepairTarget.None.And(RepairTarget.None).IsNone);
    }

    [Fact]
    public void A_log_or_a_snapshot_that_reaches_the_target_ends_the_repair_unless_the_target_is_unknown()
    {
        var until = RepairTarget.Until(new(new(10), new(4), 1));
        Assert.False(until.IsReachedAt(new(new(9), new(4), 1)));
        Assert.True(until.IsReachedAt(until.Position));
        Assert.True(until.IsReachedAt(new(new(8), new(5), 2)));
        Assert.False(until.IsReachedAt(new(new(99), new(3), 2)));
        Assert.False(RepairTarget.Unknown.IsReachedAt(new(new(99), new(7), 1)));

        var state = new SuperblockState
        {
            Starts = 4,
            RepairTarget = until,
            OlderSnapshots = [new(3, default)],
            Snapshot = new(4, default),
        };
        var installed = state.Installed(new(9, new(new(12), new(5), 6)), 7, [1, 2]);
        Assert.Equal((5U, 7UL, 9UL), (installed.Starts, installed.FirstSegment, installed.Snapshot.Number));
        Assert.True(installed.RepairTarget.IsNone && installed.OlderSnapshots.Count == 0);
        Assert.False(installed.Keeps(4));
    }

    [Fact]
    public void Corruption_of_the_only_snapshot_leaves_an_empty_member_with_a_repair_target()
    {
        var folder = TenEntries(segmentBytes: 8280 + 2 * OneRecord);
        folder.TakeSnapshot(1, "state of ten");
        folder.Append(4, "k", "l").Rest();
        var mark = folder.Last;
        folder.Disk.Flip(DiskFileKind.Snapshot, 1, 0);
        var next = Started(folder, RecoveryResult.Corrupt);
        Assert.Empty(next.Bodies);
        Assert.Empty(next.Sink.Snapshot);
        Assert.Equal(RepairTarget.Until(mark), Of(next));
        Assert.Equal((StorageHarness.DiskId, 0UL), (next.Superblock.State.DiskId, next.Superblock.State.Snapshot.Number));
        Assert.Equal(LogPosition.Start, next.Journal.Flushed);
        Assert.Equal(LogIndex.Zero, next.Recovery.Folder!.Commit);
        Assert.DoesNotContain(next.Disk.Files, file => file.Kind is DiskFileKind.Journal or DiskFileKind.Snapshot);
        for (var start = 0; start < 2; start++)
        {
            next.Disk.Crash(() => false);
            next = Started(next, RecoveryResult.Recovered);
            Assert.Equal(RepairTarget.Until(mark), Of(next));
            Assert.Empty(next.Bodies);
        }
        next.Append(4, "a", "b").Rest();
        Assert.Equal(["a", "b"], Started(next, RecoveryResult.Recovered).Bodies);
    }

    [Fact]
    public void The_repair_target_is_the_end_of_the_journal_if_both_snapshot_and_journal_are_corrupt()
    {
        var folder = TenEntries(segmentBytes: 64 << 10);
        folder.TakeSnapshot(1, "state of ten");
        folder.Append(4, "k").Settle().Append(4, "l").Settle().Append(4, "m").Rest();
        folder.Disk.Flip(DiskFileKind.Snapshot, 1, 0);
        Rot(folder, 12);
        var next = Started(folder, RecoveryResult.Corrupt);
        Assert.Empty(next.Bodies);
        Assert.Equal(folder.Last, Of(next).Position);
    }

    [Fact]
    public void Falling_back_to_an_older_snapshot_sets_a_repair_target_if_entries_after_it_are_missing()
    {
        var folder = Founded(segmentBytes: 8280);
        folder.FlushEach(1, "a", "b");
        folder.TakeSnapshot(2, "ab");
        folder.FlushEach(1, "c", "d", "e");
        folder.TakeSnapshot(2, "abcde");
        folder.Append(1, "f").Rest();
        folder.Disk.Flip(DiskFileKind.Snapshot, 2, 0);
        folder.Disk.Remove(DiskFileKind.Journal, 3);
        var next = Started(folder, RecoveryResult.Corrupt);
        Assert.Equal(["header state", "ab", "trailer sum"], next.Sink.Snapshot);
        Assert.Empty(next.Bodies);
        Assert.Equal(folder.Last, Of(next).Position);
        Assert.Equal(1UL, next.Superblock.State.Snapshot.Number);
        Assert.Equal(Of(next), Of(Started(next, RecoveryResult.Corrupt)));
    }

    [Fact]
    public void A_cluster_member_refuses_to_start_if_both_superblock_slots_are_corrupt()
    {
        var folder = TenEntries();
        folder.Disk.Flip(DiskFileKind.Superblock, 0, 0);
        folder.Disk.Flip(DiskFileKind.Superblock, 0, 8);
        var next = Started(folder, RecoveryResult.Refused);
        Assert.Contains("rejoin as a new member", next.Recovery.Refusal);
    }

    [Fact]
    public void One_bad_superblock_slot_does_not_lose_the_repair_target()
    {
        for (var slot = 0; slot < 2; slot++)
        {
            var folder = TenEntries();
            Rot(folder, 5);
            var next = Started(folder, RecoveryResult.Corrupt);
            next.Append(4, "e").Rest();
            next.Disk.Flip(DiskFileKind.Superblock, 0, slot * 8);
            next = Started(next, RecoveryResult.Recovered);
            Assert.Equal(folder.Last, Of(next).Position);
        }
    }

    [Fact]
    public void A_member_that_has_not_joined_a_cluster_keeps_its_disk_id_after_a_crash()
    {
        var folder = new StorageHarness { IsAlone = false };
        Assert.Equal(RecoveryResult.Empty, folder.Recover());
        var superblock = new Superblock(folder.Tickets, null);
        superblock.Write(new() { DiskId = StorageHarness.DiskId, Starts = 1 }, folder.Effects);
        folder.Disk.Take(folder.Effects);
        while (folder.Disk.Waiting > 0)
        {
            var (ticket, outcome, _) = folder.Disk.Perform();
            superblock.Completed(ticket, outcome, folder.Effects);
            folder.Disk.Take(folder.Effects);
        }
        folder.Disk.Crash(() => false);
        var next = Started(folder, RecoveryResult.Recovered);
        Assert.Equal((0UL, StorageHarness.DiskId), (next.Superblock.State.Ensemble, next.Superblock.State.DiskId));
        Assert.Equal(LogPosition.Start, next.Last);
    }

    [Fact]
    public void Recovery_buffers_no_more_uncommitted_entries_than_the_writer_held_in_memory()
    {
        var folder = Founded(segmentBytes: 10096);
        for (var i = 0; i < 60; i++)
        {
            folder.Append(1, [.. Enumerable.Range(0, 1 + i % 7).Select(n => $"{i}.{n}")]);
            if (i % 3 == 0)
                folder.Settle();
        }
        folder.Rest();
        // The test committed each entry as soon as it was flushed, and had at most three unflushed batches of up to seven entries. That
        // bounds the uncommitted entries that recovery must buffer.
        var next = Started(folder, RecoveryResult.Recovered);
        Assert.InRange(next.Sink.TailMax, 1UL, 3 * 7UL);
        Assert.Equal(next.Sink.Commit, next.Recovery.Folder!.Commit);
    }
}
