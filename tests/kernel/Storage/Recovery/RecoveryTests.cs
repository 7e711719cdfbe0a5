using Quorate.Kernel;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

public class RecoveryTests
{
    private const int OneRecord = 72;   // the size on disk of a record whose body has one to eight bytes

    [Fact]
    public void An_empty_data_directory_is_recovered_as_empty_every_time()
    {
        var folder = new StorageHarness();
        Assert.Equal(RecoveryResult.Empty, folder.Recover());
        Assert.Equal([(DiskFileKind.TailMark, 0)], folder.Disk.Files);
        Assert.Equal(RecoveryResult.Empty, folder.Recover());
    }

    [Fact]
    public void All_entries_are_recovered_after_each_of_several_restarts()
    {
        var folder = StorageHarness.Founded();
        var expected = new List<string>();
        for (var start = 0; start < 5; start++)
        {
            for (var i = 0; i < 3; i++)
            {
                expected.Add($"start {start} entry {i}");
                folder.Append((uint)start + 1, expected[^1]).Settle();
            }
            if (start % 2 == 0)
                folder.Rest();
            folder = folder.Restarted();
            Assert.Equal(expected, folder.Bodies);
            Assert.Equal(folder.Last, folder.Journal.Flushed);
            Assert.Empty(folder.Recovery.Folder!.Notes);
        }
    }

    [Fact]
    public void Recovery_flushes_the_journal_before_replaying_its_entries()
    {
        var folder = StorageHarness.Founded().Append(1, "flushed").Settle().Append(1, "written").Submit();
        folder.PerformOne();
        folder.Disk.Kill();
        folder.Disk.OutcomeOf = effect =>
            effect is { Kind: EffectKind.DiskFlush, Place.File.Kind: DiskFileKind.Journal } ? DiskOutcome.Failed : DiskOutcome.Done;
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("flushing journal segment 1", next.Recovery.Refusal);
        Assert.Empty(next.Sink.Entries);
        folder.Disk.OutcomeOf = _ => DiskOutcome.Done;
        Assert.Equal(["flushed", "written"], folder.Restarted().Bodies);
    }

    [Fact]
    public void Recovery_ignores_the_trailing_zeros_of_a_preallocated_segment()
    {
        var folder = StorageHarness.Founded().Append(1, "a", "b").Rest();
        folder.Disk[DiskFileKind.Journal, 1] = [.. folder.Disk[DiskFileKind.Journal, 1], .. new byte[3 << 20]];
        var next = folder.Restarted();
        Assert.Equal(["a", "b"], next.Bodies);
        Assert.Empty(next.Recovery.Folder!.Notes);
    }

    [Fact]
    public void Recovery_fails_if_the_journal_exists_but_the_superblock_is_missing()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        folder.Disk.Remove(DiskFileKind.Superblock);
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("superblock is missing", next.Recovery.Refusal);
    }

    [Fact]
    public void A_missing_segment_in_the_middle_is_corruption()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8280);
        folder.Append(1, "a").Settle().Append(1, "b").Settle().Append(1, "c").Settle().Append(1, "d").Settle();
        folder.Disk.Remove(DiskFileKind.Journal, 2);
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("entry 2", next.Recovery.Refusal);
        Assert.Equal(new(1), next.Recovery.Corruption!.LastGood.Index);
        Assert.Equal(new(3), next.Recovery.Corruption.Flushed);
    }

    [Fact]
    public void A_missing_first_segment_is_corruption()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8280).FlushEach(1, "a", "b");
        folder.Disk.Remove(DiskFileKind.Journal, 1);
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("the journal segment with entry 1 is missing", next.Recovery.Refusal);
    }

    [Theory]
    [InlineData(DiskFileKind.Superblock, 0)]
    [InlineData(DiskFileKind.TailMark, 4096)]
    [InlineData(DiskFileKind.Journal, 0)]
    public void A_newer_format_version_is_rejected_with_advice_to_upgrade(DiskFileKind kind, int offset)
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        var file = folder.Disk[kind, kind == DiskFileKind.Journal ? 1UL : 0];
        var block = file.AsSpan(offset, 512);
        block[8] = (byte)(FormatVersion.ForTests + 1);
        var length = BitConverter.ToInt32(block[12..]);
        if (kind == DiskFileKind.Superblock)
            block = file.AsSpan(offset, 4096);
        BitConverter.TryWriteBytes(block[16..], Crc32C.Of(block.Slice(24, length), Crc32C.Of(block[..16])));
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("Use a newer version", next.Recovery.Refusal);
    }

    [Fact]
    public void Recovery_rejects_a_segment_written_by_another_member()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        var sector = new byte[SegmentHeader.Bytes];
        new SegmentHeader(1, StorageHarness.DiskId + 1, LogPosition.Start).Write(sector);
        sector.CopyTo(folder.Disk[DiskFileKind.Journal, 1], 0);
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("journal segment 1 was written by another member", next.Recovery.Refusal);
        // On a real host, dataLogDir also holds an id file that pairs it with dataDir, written before recovery runs. Emptying dataLogDir
        // would break that pairing, so the error tells the operator to move only the journal files.
        Assert.Contains("move only journal-* and tailmark out of dataLogDir", next.Recovery.Refusal);
    }

    [Fact]
    public void An_unreadable_sector_fails_recovery_naming_the_file_and_offset()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        folder.Disk.OutcomeOf = effect => effect is { Kind: EffectKind.DiskRead, Place: { File.Kind: DiskFileKind.Journal, Offset: > 0 } }
            ? DiskOutcome.Failed : DiskOutcome.Done;
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("journal segment 1 could not be read at offset 8192", next.Recovery.Refusal);
    }

    [Fact]
    public void Recovery_does_not_flush_older_segments_that_are_known_to_be_durable()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8704);
        for (var i = 0; i < 20; i++)
            folder.Append(1, new string('x', 400)).Settle();
        var flushes = 0;
        folder.Disk.OutcomeOf = effect =>
        {
            flushes += effect.Kind == EffectKind.DiskFlush && effect.Place.File.Kind == DiskFileKind.Journal ? 1 : 0;
            return DiskOutcome.Done;
        };
        Assert.Equal(20, folder.Restarted().Bodies.Length);
        Assert.Equal(1, flushes);
    }

    [Fact]
    public void A_hole_in_an_unflushed_batch_is_treated_as_a_torn_write_even_if_intact_records_follow()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        folder.Append(1, new string('b', 600), new string('c', 600), new string('d', 600)).Submit().PerformOne();
        var sector = 0;
        folder.Disk.Crash(() => sector++ != 0);   // the first sector of the records is lost
        var next = folder.Restarted();
        Assert.Equal(["a"], next.Bodies);
        Assert.Contains("now ends at entry 1", Assert.Single(next.Recovery.Folder!.Notes));
        next.Append(1, "B").Rest();
        var last = next.Restarted();
        Assert.Equal(["a", "B"], last.Bodies);
        Assert.Empty(last.Recovery.Folder!.Notes);
    }

    [Fact]
    public void A_bad_record_in_the_last_batch_is_reported_as_corruption_once_the_tail_mark_is_written()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Settle().Append(1, "k").Rest();
        folder.Disk[DiskFileKind.Journal, 1][SegmentHeader.RecordsAt + OneRecord + JournalRecord.HeaderBytes] ^= 1;
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("journal segment 1, offset 8264: the record for entry 2 is corrupt", next.Recovery.Refusal);
        Assert.Contains("quorate inspect", next.Recovery.Refusal);
    }

    [Fact]
    public void A_bad_record_before_the_last_batch_is_reported_as_corruption_even_without_a_tail_mark()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Settle().Append(1, "b").Settle().Append(1, "c").Settle();
        Assert.Equal(LogPosition.Start, folder.Journal.Marked);
        folder.Disk[DiskFileKind.Journal, 1][SegmentHeader.RecordsAt + OneRecord + JournalRecord.HeaderBytes] ^= 1;
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Equal(new(2), next.Recovery.Corruption!.Flushed);
        Assert.Equal(8264, next.Recovery.Corruption.Offset);
    }

    [Fact]
    public void A_torn_tail_mark_falls_back_to_the_previous_mark()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest().Append(1, "b").Rest();
        folder.Disk.Flip(DiskFileKind.TailMark, 0, 8);   // Corrupt the second slot, which holds the newest tail mark.
        Assert.Equal(["a", "b"], folder.Restarted().Bodies);
        folder.Disk[DiskFileKind.Journal, 1][SegmentHeader.RecordsAt + JournalRecord.HeaderBytes] ^= 1;
        Assert.Equal(RecoveryResult.Refused, new StorageHarness(folder.Disk).Recover());
    }

    [Fact]
    public void A_standalone_server_refuses_to_start_if_its_tail_mark_is_missing_or_corrupt()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest().Append(1, "b").Rest();
        folder.Disk.Flip(DiskFileKind.TailMark, 0, 0);
        folder.Disk.Flip(DiskFileKind.TailMark, 0, 8);
        AssertRefused();
        folder.Disk.Remove(DiskFileKind.TailMark);
        AssertRefused();
        folder.Disk.Remove(DiskFileKind.Journal, 1);
        AssertRefused();

        void AssertRefused()
        {
            var next = new StorageHarness(folder.Disk);
            Assert.Equal(RecoveryResult.Refused, next.Recover());
            Assert.StartsWith(RecoveryText.TailMarkLost, next.Recovery.Refusal);
        }
    }

    [Fact]
    public void A_server_that_lost_its_newest_segment_refuses_to_start_even_if_it_was_never_idle()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8280).FlushEach(1, "a", "b");
        folder.Disk.Remove(DiskFileKind.Journal, 2);
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("journal segment 2 is missing", next.Recovery.Refusal);
        Assert.Contains("quorate snapshot", next.Recovery.Refusal);
    }

    [Theory, InlineData(0), InlineData(SegmentHeader.Bytes)]
    public void A_zeroed_newest_segment_is_reported_as_corrupt_rather_than_empty(int from)
    {
        var folder = StorageHarness.Founded().FlushEach(1, "a");
        folder.Disk[DiskFileKind.Journal, 1].AsSpan(from).Clear();
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("journal segment 1, offset 0: the header is corrupt", next.Recovery.Refusal);
    }

    [Theory, InlineData(0), InlineData(SegmentHeader.PageBytes)]
    public void Recovery_succeeds_with_a_warning_if_one_copy_of_a_segment_header_is_corrupt(int offset)
    {
        var folder = StorageHarness.Founded(segmentBytes: 8280).FlushEach(1, "a", "b", "c");
        folder.Disk[DiskFileKind.Journal, 2][offset] ^= 1;
        var next = folder.Restarted();
        Assert.Equal(["a", "b", "c"], next.Bodies);
        var note = Assert.Single(next.Recovery.Folder!.Notes);
        Assert.StartsWith($"journal segment 2, offset {offset}: one copy of the header is corrupt", note);
    }

    [Fact]
    public void A_journal_that_contradicts_the_snapshot_is_corruption()
    {
        var ours = StorageHarness.Founded().Append(4, "a", "b", "c", "d").Rest();
        var theirs = StorageHarness.Founded().Append(4, "a").Append(5, "B", "C");
        var pointer = new SnapshotPointer(ours.SnapshotFiles.Begin(), theirs.Last);
        ours.Snapshots.Begin(pointer, "state"u8);
        ours.Snapshots.End("sum"u8);
        ours.Settle();
        ours.Superblock.Write(ours.Superblock.State.WithSnapshot(pointer, 1), ours.Effects);
        ours.Settle();

        var next = new StorageHarness(ours.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("journal segment 1: entry 3 contradicts the snapshot", next.Recovery.Refusal);
        Assert.Empty(next.Bodies);
    }

    [Fact]
    public void Recovery_discards_segments_that_predate_an_installed_snapshot()
    {
        var ours = StorageHarness.Founded().Append(4, "a", "b", "c", "d").Rest();
        var theirs = StorageHarness.Founded().Append(4, "a").Append(5, "B", "C");
        var pointer = new SnapshotPointer(ours.SnapshotFiles.Begin(), theirs.Last);
        ours.Snapshots.Begin(pointer, "state"u8);
        ours.Snapshots.End("sum"u8);
        ours.Settle();
        ours.Superblock.Write(ours.Superblock.State.WithSnapshot(pointer, 1) with { FirstSegment = 2 }, ours.Effects);
        ours.Settle();
        // Segment 1 predates the installed snapshot, so corrupting it must not affect recovery.
        ours.Disk.Flip(DiskFileKind.Journal, 1, 0);
        var next = ours.Restarted();
        Assert.Empty(next.Bodies);
        Assert.False(next.Disk.Has(DiskFileKind.Journal, 1));
        next.Append(5, "D").Rest();
        Assert.True(next.Disk.Has(DiskFileKind.Journal, 2));
        Assert.Equal(["D"], next.Restarted().Bodies);
    }

    [Theory]
    [InlineData(0, 4), InlineData(1, 5)]
    public void Recovery_only_warns_about_a_corrupt_record_that_the_snapshot_already_covers(int record, int entry)
    {
        const ulong segment = 2;
        var folder = StorageHarness.Founded(SegmentHeader.RecordsAt + 3 * OneRecord).FlushEach(1, "a");
        folder.TakeSnapshot(2, "a");
        folder.FlushEach(1, "b", "c", "d", "e").TakeSnapshot(2, "abcde");
        folder.FlushEach(1, "f");
        var offset = SegmentHeader.RecordsAt + record * OneRecord;
        folder.Disk[DiskFileKind.Journal, segment][offset + JournalRecord.HeaderBytes] ^= 1;
        var next = folder.Restarted();
        Assert.Equal(["f"], next.Bodies);
        var note = Assert.Single(next.Recovery.Folder!.Notes);
        Assert.StartsWith($"journal segment {segment}, offset {offset}: the record for entry {entry} is corrupt", note);
    }

    [Fact]
    public void A_misplaced_record_covered_by_the_snapshot_does_not_discard_later_entries()
    {
        var folder = StorageHarness.Founded().Append(1, "a", "b", "c").Rest();
        folder.TakeSnapshot(1, "abc");
        folder.Append(1, "d", "e").Rest();
        var segment = folder.Disk[DiskFileKind.Journal, 1];
        Array.Copy(segment, SegmentHeader.RecordsAt, segment, SegmentHeader.RecordsAt + OneRecord, OneRecord);
        folder.Disk[DiskFileKind.Journal, 1] = segment;
        Assert.Equal(["d", "e"], folder.Restarted().Bodies);
    }

    [Fact]
    public void A_record_forged_inside_an_entry_body_is_not_accepted()
    {
        // A client could embed a fake journal record in znode data, to make a torn write look like corruption. Record checksums are
        // therefore salted with the disk id, which clients do not know.
        var forged = new byte[JournalRecord.HeaderBytes];
        JournalRecord.Write(forged, new(new(9), new(1), default, default, 1, 0, 0, default), []);
        JournalRecord.Seal(forged, 1, new(8), JournalRecord.SaltOf(0));
        Assert.False(JournalRecord.TryRead(forged, 1, JournalRecord.SaltOf(StorageHarness.DiskId), out _));
        Assert.True(JournalRecord.TryRead(forged, 1, JournalRecord.SaltOf(0), out _));
        Assert.False(JournalRecord.TryRead(forged, 2, JournalRecord.SaltOf(0), out _));
    }

    [Fact]
    public void Segments_covered_by_the_snapshot_are_neither_read_at_startup_nor_offered_to_followers()
    {
        var folder = WithTwoSnapshots();
        folder.Disk.OutcomeOf = effect => IsRead(effect, segment: 2, SegmentHeader.RecordsAt) ? DiskOutcome.Failed : DiskOutcome.Done;
        var next = folder.Restarted();
        Assert.Equal(["c", "d"], next.Bodies);
        Assert.Empty(next.Recovery.Folder!.Notes);
        Assert.False(next.Journal.Holds(new(2)));
    }

    [Fact]
    public void A_corrupt_tail_mark_slot_is_logged_and_loss_of_the_newest_segment_is_still_detected()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8280).FlushEach(1, "a", "b");
        folder.Disk.Flip(DiskFileKind.TailMark, 0, 0);
        Assert.Equal([RecoveryText.TailMarkSlotCorrupt], folder.Restarted().Recovery.Folder!.Notes);
        folder.Disk.Remove(DiskFileKind.Journal, 2);
        Assert.Equal(RecoveryResult.Refused, new StorageHarness(folder.Disk).Recover());
    }

    [Theory]
    [InlineData(3, 0), InlineData(3, SegmentHeader.RecordsAt), InlineData(4, 0), InlineData(4, SegmentHeader.RecordsAt)]
    public void An_unreadable_segment_with_entries_after_the_snapshot_aborts_startup(ulong segment, long offset)
    {
        var disk = WithTwoSnapshots().Disk;
        var before = disk.Contents();
        disk.OutcomeOf = effect => IsRead(effect, segment, offset) ? DiskOutcome.Failed : DiskOutcome.Done;
        var next = new StorageHarness(disk) { IsAlone = false };
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.StartsWith($"journal segment {segment} could not be read", next.Recovery.Refusal);
        Assert.Equal(before, disk.Contents());
    }

    [Fact]
    public void An_old_segment_with_an_unreadable_header_is_not_deleted_while_the_fallback_snapshot_needs_it()
    {
        var folder = WithTwoSnapshots();
        folder.Disk.OutcomeOf = static effect => IsRead(effect, segment: 2, offset: 0) ? DiskOutcome.Failed : DiskOutcome.Done;
        var next = folder.Restarted();
        Assert.Equal(["c", "d"], next.Bodies);
        Assert.Equal([RecoveryText.OldSegmentUnreadable(2)], next.Recovery.Folder!.Notes);

        var fallback = new StorageHarness(folder.Disk.Copy());
        fallback.Disk.Flip(DiskFileKind.Snapshot, 2, 0);
        fallback.Disk.OutcomeOf = folder.Disk.OutcomeOf;
        Assert.Equal(RecoveryResult.Refused, fallback.Recover());
        fallback.Disk.OutcomeOf = static _ => DiskOutcome.Done;
        Assert.Equal(["b", "c", "d"], fallback.Restarted().Bodies);

        next.TakeSnapshot(2, "abcd");
        Assert.False(folder.Disk.Has(DiskFileKind.Journal, 2));
    }

    [Fact]
    public void Recovery_returns_the_highest_commit_index_stored_in_the_journal()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Settle().Append(1, "b").Settle().Append(1, "c").Settle();
        Assert.Equal(new(2), folder.Restarted().Recovery.Folder!.Commit);
    }

    [Theory]
    [InlineData(0, 0), InlineData(1, 8)]
    public void The_repair_of_either_superblock_slot_is_logged(int slot, int sector)
    {
        var folder = StorageHarness.Founded().FlushEach(1, "a");
        folder.Disk.Flip(DiskFileKind.Superblock, 0, sector);
        Assert.Equal([RecoveryText.SlotRepaired(slot)], folder.Restarted().Recovery.Folder!.Notes);
    }

    [Fact]
    public void A_lost_snapshot_does_not_make_the_trimmed_journal_look_corrupt()
    {
        var folder = StorageHarness.Founded(SegmentHeader.RecordsAt + OneRecord).FlushEach(1, "a", "b", "c");
        var snapshot = folder.TakeSnapshot(1, "abc");
        folder.FlushEach(1, "d").Disk.Flip(DiskFileKind.Snapshot, snapshot.Number, 0);
        var next = new StorageHarness(folder.Disk) { IsAlone = false };
        Assert.Equal(RecoveryResult.Corrupt, next.Recover());
        Assert.Null(next.Recovery.Corruption);
    }

    /// <summary>
    /// The server searches the records that survive corruption for the newest membership. An entry that Raft had truncated could give it
    /// the wrong membership.
    /// </summary>
    [Fact]
    public void The_records_reported_after_a_corrupt_one_do_not_include_truncated_entries()
    {
        var folder = StorageHarness.Founded().FlushEach(1, "a", "b");
        var kept = folder.Last;
        folder.FlushEach(1, "cut").TruncateAfter(kept).FlushEach(2, "c");
        folder.Disk[DiskFileKind.Journal, 1][SegmentHeader.RecordsAt + OneRecord + JournalRecord.HeaderBytes] ^= 1;
        var next = new StorageHarness(folder.Disk) { IsAlone = false };
        Assert.Equal(RecoveryResult.Corrupt, next.Recover());
        Assert.Equal(["a", "c"], next.Sink.Records);
    }

    /// <summary>Creates entries a to d in segments 1 to 4, and snapshots after a and after b.</summary>
    private static StorageHarness WithTwoSnapshots()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8280).FlushEach(1, "a");
        folder.TakeSnapshot(2, "a");
        folder.FlushEach(1, "b").TakeSnapshot(2, "ab");
        return folder.FlushEach(1, "c", "d");
    }

    private static bool IsRead(in Effect effect, ulong segment, long offset) =>
        effect.Kind == EffectKind.DiskRead && effect.Place.File == new DiskFile(DiskFileKind.Journal, segment)
        && effect.Place.Offset == offset;
}
