using Quorate.Kernel;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

public class RecoveryTests
{
    private const int OneRecord = 72;   // with a body of one to eight bytes

    [Fact]
    public void An_empty_folder_is_empty()
    {
        var folder = new StorageHarness();
        Assert.Equal(RecoveryResult.Empty, folder.Recover());
        Assert.Empty(folder.Disk.Files);
    }

    [Fact]
    public void A_member_recovers_its_state_at_every_start()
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
    public void No_entry_is_delivered_that_a_power_failure_could_still_remove()
    {
        var folder = StorageHarness.Founded().Append(1, "flushed").Settle().Append(1, "written").Submit();
        folder.PerformOne();
        folder.Disk.Kill();
        folder.Disk.OutcomeOf = effect => effect.Kind == EffectKind.DiskFlush ? DiskOutcome.Failed : DiskOutcome.Done;
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("flushing journal segment 1", next.Recovery.Refusal);
        Assert.Empty(next.Sink.Entries);
        folder.Disk.OutcomeOf = _ => DiskOutcome.Done;
        Assert.Equal(["flushed", "written"], folder.Restarted().Bodies);
    }

    [Fact]
    public void A_preallocated_segment_ends_where_its_zeros_begin()
    {
        var folder = StorageHarness.Founded().Append(1, "a", "b").Rest();
        folder.Disk[DiskFileKind.Journal, 1] = [.. folder.Disk[DiskFileKind.Journal, 1], .. new byte[3 << 20]];
        var next = folder.Restarted();
        Assert.Equal(["a", "b"], next.Bodies);
        Assert.Empty(next.Recovery.Folder!.Notes);
    }

    [Fact]
    public void A_journal_without_its_superblock_is_refused()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        folder.Disk.Remove(DiskFileKind.Superblock);
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("superblock is missing", next.Recovery.Refusal);
    }

    [Fact]
    public void A_missing_segment_in_the_middle_is_damage()
    {
        var folder = StorageHarness.Founded(segmentBytes: 4184);
        folder.Append(1, "a").Settle().Append(1, "b").Settle().Append(1, "c").Settle().Append(1, "d").Settle();
        folder.Disk.Remove(DiskFileKind.Journal, 2);
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("entry 2", next.Recovery.Refusal);
        Assert.Equal(new(1), next.Recovery.Damage!.LastGood.Index);
        Assert.Equal(new(3), next.Recovery.Damage.Flushed);
    }

    [Fact]
    public void A_missing_first_segment_is_damage()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        folder.Disk.Remove(DiskFileKind.Journal, 1);
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("the journal segment with entry 1 is missing", next.Recovery.Refusal);
    }

    [Theory]
    [InlineData(DiskFileKind.Superblock, 0)]
    [InlineData(DiskFileKind.TailMark, 4096)]
    [InlineData(DiskFileKind.Journal, 0)]
    public void A_newer_format_version_is_refused_by_name(DiskFileKind kind, int offset)
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        var file = folder.Disk[kind, kind == DiskFileKind.Journal ? 1UL : 0];
        var block = file.AsSpan(offset, 512);
        block[8] = 9;
        var length = BitConverter.ToInt32(block[12..]);
        if (kind == DiskFileKind.Superblock)
            block = file.AsSpan(offset, 4096);
        BitConverter.TryWriteBytes(block[16..], Crc32C.Of(block.Slice(24, length), Crc32C.Of(block[..16])));
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("Use a newer version", next.Recovery.Refusal);
    }

    [Fact]
    public void A_segment_of_another_member_is_refused()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        var sector = new byte[SegmentHeader.Bytes];
        new SegmentHeader(1, StorageHarness.DiskId + 1, LogPosition.Start, LogIndex.Zero).Write(sector);
        sector.CopyTo(folder.Disk[DiskFileKind.Journal, 1], 0);
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("journal segment 1 was written by another member", next.Recovery.Refusal);
        // The refused start has linked the two folders, so the next one needs the journal's id.
        Assert.Contains("move only journal-* and tailmark out of dataLogDir", next.Recovery.Refusal);
    }

    [Fact]
    public void An_unreadable_sector_is_refused_by_file_and_offset()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        folder.Disk.OutcomeOf = effect => effect is { Kind: EffectKind.DiskRead, Place: { File.Kind: DiskFileKind.Journal, Offset: > 0 } }
            ? DiskOutcome.Failed : DiskOutcome.Done;
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("journal segment 1 could not be read at offset 4096", next.Recovery.Refusal);
    }

    [Fact]
    public void Data_left_unflushed_by_a_killed_process_is_flushed_before_it_is_used()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Settle();
        folder.Append(1, "b").Submit().PerformOne();   // written, but not flushed
        folder.Disk.Kill();
        var next = folder.Restarted();
        Assert.Equal(["a", "b"], next.Bodies);
        next.Disk.Crash(() => false);
        Assert.Equal(["a", "b"], next.Restarted().Bodies);
    }

    [Fact]
    public void Data_that_a_later_segment_confirms_as_flushed_is_not_flushed_again()
    {
        var folder = StorageHarness.Founded(segmentBytes: 4608);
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
    public void After_a_cut_any_sectors_of_a_batch_across_several_segments_may_be_lost_without_damage()
    {
        for (var kept = 0; kept < 64; kept++)
        {
            var folder = StorageHarness.Founded(segmentBytes: 4608);
            var position = folder.Append(1, "a").Settle().Last;
            folder.Append(1, "b", "c").Settle();
            folder.TruncateAfter(position);
            folder.Append(2, new string('B', 400), new string('C', 400), new string('D', 400)).Submit();
            for (var requests = folder.Disk.Waiting; requests > 0; requests--)
                if (folder.Disk.Next.Kind == EffectKind.DiskFlush)
                    folder.Disk.PostponeOldest(1);
                else
                    folder.PerformOne();
            var sector = 0;
            folder.Disk.Crash(() => (kept >> sector++ & 1) == 1);
            var next = folder.Restarted();
            Assert.Equal(RecoveryResult.Recovered, next.Recovery.Result);
            Assert.Equal("a", next.Bodies[0]);
        }
    }

    [Fact]
    public void Surviving_records_of_a_torn_batch_after_a_lost_one_are_no_damage()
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
    public void A_bad_sector_in_the_last_batch_before_a_pause_is_damage()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Settle().Append(1, "k").Rest();
        folder.Disk[DiskFileKind.Journal, 1][SegmentHeader.RecordsAt + OneRecord + JournalRecord.HeaderBytes] ^= 1;
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("journal segment 1, offset 4168: the record of entry 2 is damaged", next.Recovery.Refusal);
        Assert.Contains("quorate inspect", next.Recovery.Refusal);
    }

    [Fact]
    public void A_bad_sector_before_the_last_batch_is_damage_even_without_a_mark()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Settle().Append(1, "b").Settle().Append(1, "c").Settle();
        Assert.False(folder.Disk.Has(DiskFileKind.TailMark));
        folder.Disk[DiskFileKind.Journal, 1][SegmentHeader.RecordsAt + OneRecord + JournalRecord.HeaderBytes] ^= 1;
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Equal(new(2), next.Recovery.Damage!.Flushed);
        Assert.Equal(4168, next.Recovery.Damage.Offset);
    }

    [Fact]
    public void A_torn_mark_leaves_the_previous_one()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest().Append(1, "b").Rest();
        folder.Disk.Flip(DiskFileKind.TailMark, 0, 0);   // the second mark is in the first slot
        Assert.Equal(["a", "b"], folder.Restarted().Bodies);
        folder.Disk[DiskFileKind.Journal, 1][SegmentHeader.RecordsAt + JournalRecord.HeaderBytes] ^= 1;
        Assert.Equal(RecoveryResult.Refused, new StorageHarness(folder.Disk).Recover());
    }

    [Fact]
    public void Without_a_readable_mark_a_clean_tail_is_accepted_and_a_torn_one_refused()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest().Append(1, "b").Rest();
        folder.Disk.Flip(DiskFileKind.TailMark, 0, 0);
        folder.Disk.Flip(DiskFileKind.TailMark, 0, 8);
        var damaged = folder.Disk.Copy();
        Assert.Contains("Both slots of the tail mark", Assert.Single(folder.Restarted().Recovery.Folder!.Notes));

        damaged[DiskFileKind.Journal, 1][SegmentHeader.RecordsAt + OneRecord + JournalRecord.HeaderBytes] ^= 1;
        var next = new StorageHarness(damaged);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("Delete the tail mark", next.Recovery.Refusal);
        damaged.Remove(DiskFileKind.TailMark);
        Assert.Equal(["a"], new StorageHarness(damaged).Restarted().Bodies);
    }

    [Fact]
    public void A_torn_first_write_after_a_truncation_is_a_torn_tail()
    {
        for (var kept = 0; kept < 16; kept++)
        {
            var folder = StorageHarness.Founded();
            for (var i = 1; i <= 90; i++)
                folder.Append(4, "entry" + i);
            folder.Settle();
            var position = folder.Last;
            for (var i = 91; i <= 100; i++)
                folder.Append(4, "entry" + i);
            folder.Rest();
            folder.TruncateAfter(position);
            folder.Append(5, new string('N', 1200)).Settle();
            // Simulates a power cut before the flush: the bits of kept determine the sectors of the new segment that survive.
            var torn = folder.Disk[DiskFileKind.Journal, 2];
            foreach (var (bit, sector) in new[] { (1, 0), (2, 8), (4, 9), (8, 10) })
                if ((kept & bit) == 0)
                    torn.AsSpan(sector * 512, Math.Min(512, torn.Length - sector * 512)).Clear();
            var next = folder.Restarted();
            var header = (kept & 1) != 0;
            var last = next.Bodies[^1];
            Assert.Equal(!header ? "entry100" : (kept & 14) == 14 ? new string('N', 1200) : "entry90", last);
        }
    }

    [Fact]
    public void Remains_of_a_torn_tail_prove_nothing_once_they_are_superseded()
    {
        // The first part of a batch over two segments is incomplete. The second segment is intact, but useless.
        var folder = StorageHarness.Founded(segmentBytes: 5632).Append(1, "a").Rest();
        folder.Append(1, new string('b', 900), new string('c', 900), new string('d', 900), new string('e', 900)).Submit();
        while (folder.Disk.Waiting > 0)
            folder.PerformOne();
        folder.Disk[DiskFileKind.Journal, 1].AsSpan(4184, 512).Clear();
        var kept = folder.Disk[DiskFileKind.Journal, 2].ToArray();
        var next = folder.Restarted();
        Assert.Equal(["a"], next.Bodies);
        Assert.False(folder.Disk.Has(DiskFileKind.Journal, 2));
        next.Append(1, "B").Settle().Append(1, "C").Rest();
        // The deletion did not survive the crash.
        folder.Disk[DiskFileKind.Journal, 2] = kept;
        Assert.Equal(["a", "B", "C"], next.Restarted().Bodies);
    }

    [Fact]
    public void Truncated_records_do_not_return_although_nothing_followed_them()
    {
        var folder = StorageHarness.Founded().Append(4, "a").Settle();
        var position = folder.Last;
        folder.Append(4, "b", "c").Settle();
        folder.TruncateAfter(position);
        folder.Append(5, "B").Submit().PerformOne();   // the header of the new segment is written, but not its record
        folder.Disk.Kill();
        for (var start = 0; start < 3; start++)
        {
            folder = folder.Restarted();
            Assert.Equal(["a"], folder.Bodies);
            folder.Disk.Crash(() => false);
        }
    }

    [Fact]
    public void A_damaged_header_of_a_superseding_segment_does_not_restore_old_records()
    {
        var folder = StorageHarness.Founded().Append(4, "a").Settle();
        var position = folder.Last;
        folder.Append(4, "b", "c").Settle();
        folder.TruncateAfter(position);
        folder.Append(5, "B").Settle().Append(5, "C").Settle();
        folder.Disk.Flip(DiskFileKind.Journal, 2, 0);
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("journal segment 2, offset 0: the header is damaged", next.Recovery.Refusal);
    }

    [Fact]
    public void A_damaged_header_is_reconstructed_from_the_records_after_it()
    {
        var folder = StorageHarness.Founded(segmentBytes: 4184);
        folder.Append(1, "a").Settle().Append(1, "b").Settle().Append(1, "c").Rest();
        folder.Disk.Flip(DiskFileKind.Journal, 2, 0);
        Assert.Equal(["a", "b", "c"], folder.Restarted().Bodies);
        Assert.Equal(["a", "b", "c"], folder.Restarted().Bodies);
    }

    [Fact]
    public void A_journal_that_contradicts_the_snapshot_is_damage()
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
    public void A_crash_while_the_replaced_journal_is_deleted_leaves_no_apparent_damage()
    {
        for (var requests = 0; requests < 40; requests++)
        {
            var ours = StorageHarness.Founded(segmentBytes: 4184);
            foreach (var body in (string[])["a", "b", "c", "d", "e", "f"])
                ours.Append(4, body).Settle();
            ours.Rest();
            var theirs = StorageHarness.Founded().Append(4, "a").Append(5, "B", "C");
            var pointer = new SnapshotPointer(ours.SnapshotFiles.Begin(), theirs.Last);
            ours.Snapshots.Begin(pointer, "state"u8);
            ours.Snapshots.End("sum"u8);
            ours.Settle();
            ours.Superblock.Write(ours.Superblock.State.Installed(pointer, ours.Journal.NextSegment, []), ours.Effects);
            ours.Settle();
            new StorageHarness(ours.Disk).StartAndCrash(requests, () => requests % 2 == 0);
            // Deletions may be lost in any order.
            Assert.Empty(ours.Restarted().Bodies);
        }
    }

    [Fact]
    public void The_superblock_names_the_first_valid_segment_after_an_install()
    {
        var ours = StorageHarness.Founded().Append(4, "a", "b", "c", "d").Rest();
        var theirs = StorageHarness.Founded().Append(4, "a").Append(5, "B", "C");
        var pointer = new SnapshotPointer(ours.SnapshotFiles.Begin(), theirs.Last);
        ours.Snapshots.Begin(pointer, "state"u8);
        ours.Snapshots.End("sum"u8);
        ours.Settle();
        ours.Superblock.Write(ours.Superblock.State.WithSnapshot(pointer, 1) with { FirstSegment = 2 }, ours.Effects);
        ours.Settle();
        ours.Disk.Flip(DiskFileKind.Journal, 1, 0);   // damage in irrelevant data has no effect
        var next = ours.Restarted();
        Assert.Empty(next.Bodies);
        Assert.False(next.Disk.Has(DiskFileKind.Journal, 1));
        next.Append(5, "D").Rest();
        Assert.True(next.Disk.Has(DiskFileKind.Journal, 2));
        Assert.Equal(["D"], next.Restarted().Bodies);
    }

    [Fact]
    public void Damage_in_records_that_the_snapshot_includes_is_ignored()
    {
        var folder = StorageHarness.Founded().Append(1, "a", "b", "c").Rest();
        folder.TakeSnapshot(1, "abc");
        folder.Append(1, "d", "e").Rest();
        folder.Disk[DiskFileKind.Journal, 1][SegmentHeader.RecordsAt + OneRecord + 5] ^= 1;
        var next = folder.Restarted();
        Assert.Equal(["d", "e"], next.Bodies);
        Assert.Empty(next.Recovery.Folder!.Notes);
    }

    [Fact]
    public void A_misplaced_record_among_those_that_the_snapshot_includes_is_no_other_history()
    {
        var folder = StorageHarness.Founded().Append(1, "a", "b", "c").Rest();
        folder.TakeSnapshot(1, "abc");
        folder.Append(1, "d", "e").Rest();
        var segment = folder.Disk[DiskFileKind.Journal, 1];
        Array.Copy(segment, SegmentHeader.RecordsAt, segment, SegmentHeader.RecordsAt + OneRecord, OneRecord);
        folder.Disk[DiskFileKind.Journal, 1] = segment;
        Assert.Equal(["d", "e"], folder.Restarted().Bodies);
    }

    [Theory, InlineData(0), InlineData(2)]
    public void A_damaged_header_of_a_segment_that_the_snapshot_includes_is_no_loss(int restartsBeforeWrite)
    {
        var folder = StorageHarness.Founded().Append(1, "a").Settle().Append(1, "b").Rest();
        folder.TakeSnapshot(1, "ab");
        folder.Disk.Flip(DiskFileKind.Journal, 1, 0);
        for (var i = 0; i < restartsBeforeWrite; i++)
            Assert.Empty((folder = folder.Restarted()).Bodies);
        Assert.Equal(["c"], folder.Restarted().Append(1, "c").Rest().Restarted().Bodies);
    }

    [Fact]
    public void An_entry_that_contains_the_bytes_of_a_record_is_not_taken_for_one()
    {
        // With a forged record, a client could make an incomplete write look like damage. This requires the disk id, which clients do not
        // know.
        var forged = new byte[JournalRecord.HeaderBytes];
        JournalRecord.Write(forged, new(new(9), new(1), default, default, 1, 0, 0, default), []);
        JournalRecord.Seal(forged, 1, new(8), JournalRecord.SaltOf(0));
        Assert.False(JournalRecord.TryRead(forged, 1, JournalRecord.SaltOf(StorageHarness.DiskId), out _));
        Assert.True(JournalRecord.TryRead(forged, 1, JournalRecord.SaltOf(0), out _));
        Assert.False(JournalRecord.TryRead(forged, 2, JournalRecord.SaltOf(0), out _));
    }

    [Fact]
    public void The_largest_commit_hint_is_recovered()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Settle().Append(1, "b").Settle().Append(1, "c").Settle();
        Assert.Equal(new(2), folder.Restarted().Recovery.Folder!.Commit);
    }
}
