using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

public class JournalTests
{
    [Fact]
    public void Records_count_as_flushed_only_after_their_flush_has_completed()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Submit();
        Assert.Equal(LogIndex.Zero, folder.Journal.FlushedIndex);
        // Write and flush the segment header and the tail mark, then write the record. Only the record's flush remains.
        for (var request = 0; request < 5; request++)
            folder.PerformOne().Submit();
        Assert.Equal(LogIndex.Zero, folder.Journal.FlushedIndex);
        Assert.True(folder.Journal.PendingBytes > 0);
        folder.PerformOne();
        Assert.Equal(new(1), folder.Journal.FlushedIndex);
        Assert.Equal(new(1), folder.Journal.FlushedTerm);
        Assert.Equal(0, folder.Journal.PendingBytes);
    }

    [Fact]
    public void Records_appended_during_a_flush_share_one_write_and_one_flush()
    {
        var folder = StorageHarness.Founded().FlushEach(1, "first").Append(1, "second").Submit();
        for (var i = 0; i < 100; i++)
            folder.Append(1, "entry" + i).Submit();
        folder.PerformOne().PerformOne();   // completes the write and the flush of "second"
        Assert.Equal(0, folder.Disk.Waiting);
        folder.Submit();
        Assert.Equal(2, folder.Disk.Waiting);
        folder.PerformOne().PerformOne();
        Assert.Equal(new(102), folder.Journal.FlushedIndex);
    }

    [Fact]
    public void A_batch_that_does_not_fit_in_the_current_segment_starts_a_new_segment()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8704).FlushEach(1, "a");
        folder.Append(1, new string('b', 200), new string('c', 200)).Settle();
        Assert.Equal([1UL, 2UL], folder.Journal.Segments.Select(segment => segment.First.Value));
    }

    [Fact]
    public void A_record_larger_than_the_segment_size_gets_its_own_segment()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8704).FlushEach(1, "a", new string('b', 5000), "c").Rest();
        Assert.Equal(["a", new string('b', 5000), "c"], folder.Restarted().Bodies);
        Assert.True(folder.Disk.Has(DiskFileKind.Journal, 3));
    }

    [Fact]
    public void Segments_fully_covered_by_a_snapshot_are_deleted()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8704);
        for (var i = 0; i < 12; i++)
            folder.Append(1, new string((char)('a' + i), 200)).Settle();
        var segments = folder.Disk.Files.Count(file => file.Kind == DiskFileKind.Journal);
        folder.TakeSnapshot(1, "x");
        Assert.True(folder.Disk.Files.Count(file => file.Kind == DiskFileKind.Journal) < segments);
        folder.Append(1, "after").Rest();
        var next = folder.Restarted();
        Assert.Equal(["after"], next.Bodies);
        Assert.Equal(["header state", "x", "trailer sum"], next.Sink.Snapshot);
    }

    [Theory]
    [InlineData(EffectKind.DiskWrite, DiskOutcome.Full, "no space left")]
    [InlineData(EffectKind.DiskWrite, DiskOutcome.Failed, "failed with an I/O error")]
    [InlineData(EffectKind.DiskFlush, DiskOutcome.Failed, "flushing journal segment 1")]
    public void A_failed_write_or_flush_stops_the_journal(EffectKind kind, DiskOutcome outcome, string says)
    {
        var folder = StorageHarness.Founded().Append(1, "a").Settle();
        folder.Disk.OutcomeOf = effect => effect.Kind == kind ? outcome : DiskOutcome.Done;
        folder.Append(1, "b").Settle();
        folder.Disk.OutcomeOf = _ => DiskOutcome.Done;
        folder.Append(1, "c").Rest();
        Assert.Equal(new(1), folder.Journal.FlushedIndex);
        Assert.Contains("journal segment 1", folder.Journal.Failure);
        Assert.Contains(says, folder.Journal.Failure);
        Assert.Equal(Instant.Never, folder.Journal.Deadline);
        Assert.Equal(LogIndex.Zero, folder.Journal.Marked.Index);
    }

    [Fact]
    public void A_failed_deletion_of_a_segment_stops_the_journal()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8280);
        folder.FlushEach(1, "a", "b", "c");
        folder.Disk.OutcomeOf = effect => effect.Kind == EffectKind.DiskDrop ? DiskOutcome.Failed : DiskOutcome.Done;
        folder.Journal.DropBelow(new(3), pinned: LogIndex.Max, bytes: 0, folder.Effects);
        folder.Settle();
        Assert.Contains("deleting journal segment 1", folder.Journal.Failure);
    }

    [Fact]
    public void An_idle_journal_writes_one_tail_mark_for_its_last_batch_and_then_stops_flushing()
    {
        var folder = StorageHarness.Founded().Append(1, "a", "b").Settle();
        Assert.Equal(LogIndex.Zero, folder.Journal.Marked.Index);
        Assert.False(folder.Journal.Idle);
        Assert.NotEqual(Instant.Never, folder.Journal.Deadline);
        folder.Rest();
        Assert.Equal(folder.Last, folder.Journal.Marked);
        Assert.True(folder.Journal.Idle);
        var flushes = folder.Disk.Flushes;
        for (var i = 0; i < 5; i++)
            folder.Rest();
        Assert.Equal(flushes, folder.Disk.Flushes);
        Assert.Equal(Instant.Never, folder.Journal.Deadline);
    }

    [Theory]
    [InlineData(0), InlineData(3)]
    public void Completing_a_flush_never_schedules_the_tail_mark_write_earlier(int milliseconds)
    {
        var folder = StorageHarness.Founded().FlushEach(1, "a").Append(1, "b");
        folder.Submit();
        var (during, flush) = (folder.Journal.Deadline, TimeSpan.FromMilliseconds(milliseconds));
        folder.Pass(flush);
        folder.Settle();
        Assert.Equal(folder.Journal.SubmittedAt + flush + Journal.IdleMarkDelay, folder.Journal.Deadline);
        Assert.True(during <= folder.Journal.Deadline);
    }

    [Fact]
    public void No_tail_mark_write_stays_scheduled_while_a_flush_hangs()
    {
        var folder = StorageHarness.Founded().FlushEach(1, "a").Append(1, "b");
        folder.Submit();
        folder.Journal.Submit(folder.Journal.Deadline, folder.Effects);
        Assert.Equal(Instant.Never, folder.Journal.Deadline);
    }

    [Fact]
    public void A_batch_omits_its_flush_mark_if_the_tail_mark_already_records_the_flushed_position()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Settle();
        folder.Rest();
        folder.Append(1, "b").Submit();
        Assert.Equal(2, folder.Disk.Waiting);   // one record write and one flush, but no flush mark
    }

    [Fact]
    public void A_busy_journal_issues_no_extra_flushes_for_flush_marks()
    {
        var folder = StorageHarness.Founded().FlushEach(1, "opens the segment");
        var before = folder.Disk.Flushes;
        for (var i = 0; i < 50; i++)
        {
            folder.Append(1, "entry").Settle();
            folder.Pass(TimeSpan.FromMilliseconds(2));
        }
        Assert.Equal(50, folder.Disk.Flushes - before);
    }

    [Fact]
    public void A_tail_mark_write_in_flight_does_not_delay_a_new_batch()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Settle();
        folder.Pass(Journal.IdleMarkDelay);
        folder.Submit();
        Assert.Equal(2, folder.Disk.Waiting);
        folder.Append(1, "b").Submit();
        // The tail mark's write and flush, plus three requests for the batch: its records, a flush mark and a flush.
        Assert.Equal(5, folder.Disk.Waiting);
    }

    [Fact]
    public void Periodic_flush_marks_are_flushed_together_with_a_batch_of_records()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Settle();
        folder.Disk.Log.Clear();
        for (var i = 0; i < 10; i++)
        {
            folder.Pass(Journal.MarkInterval / 2);
            folder.Append(1, "entry").Settle();
        }
        Assert.Equal(10, folder.Disk.Log.Count(line => line.StartsWith("DiskFlush", StringComparison.Ordinal)));
        var marks = folder.Disk.Log.Where(line => line.EndsWith("+512", StringComparison.Ordinal)).ToArray();
        Assert.Equal(["@5120", "@1024", "@5120", "@1024", "@5120"], marks.Select(mark => mark.Split(' ')[3].Split('+')[0]));
        Assert.Equal(new LogIndex(10), SegmentPreamble.Read(folder.Disk[DiskFileKind.Journal, 1], 1).Marked?.Index);
    }

    [Fact]
    public void A_flush_in_flight_during_a_truncation_does_not_report_truncated_records_as_flushed()
    {
        var folder = StorageHarness.Founded().Append(1, "a", "b").Settle();
        var kept = folder.Last;
        folder.Append(1, "c", "d").Submit();
        folder.TruncateAfter(kept);
        folder.Append(2, "C").Submit();
        folder.PerformOne().PerformOne();
        Assert.Equal(kept, folder.Journal.Flushed);
        folder.Settle();
        Assert.Equal(folder.Last, folder.Journal.Flushed);
        Assert.Equal(new(2), folder.Journal.FlushedTerm);
        folder.Rest();
        Assert.Equal(["a", "b", "C"], folder.Restarted().Bodies);
    }

    [Fact]
    public void Truncating_records_that_were_never_written_does_not_start_a_new_segment()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Submit();
        var kept = folder.Last;
        folder.Append(1, "b");
        folder.TruncateAfter(kept);
        folder.Append(2, "B").Rest();
        Assert.False(folder.Disk.Has(DiskFileKind.Journal, 2));
        Assert.Equal(["a", "B"], folder.Restarted().Bodies);
    }

    [Fact]
    public void After_a_truncation_the_header_and_the_tail_mark_are_flushed_before_new_records()
    {
        var folder = StorageHarness.Founded().Append(4, "a", "b").Settle();
        var kept = folder.Last;
        folder.Append(4, "c", "d").Rest();
        Assert.Equal(new(4), folder.Journal.Marked.Index);
        folder.TruncateAfter(kept);
        folder.Append(5, "C");
        folder.Disk.Log.Clear();
        folder.Settle();
        Assert.Collection(folder.Disk.Log,
            line => Assert.StartsWith("DiskWrite Journal 2 @0", line, StringComparison.Ordinal),
            line => Assert.StartsWith("DiskFlush Journal 2", line, StringComparison.Ordinal),
            line => Assert.StartsWith("DiskWrite TailMark", line, StringComparison.Ordinal),
            line => Assert.StartsWith("DiskFlush TailMark", line, StringComparison.Ordinal),
            line => Assert.StartsWith("DiskWrite Journal 2 @8192", line, StringComparison.Ordinal),
            line => Assert.StartsWith("DiskFlush Journal 2", line, StringComparison.Ordinal));
        Assert.Equal(["a", "b", "C"], folder.Restarted().Bodies);
    }

    [Fact]
    public void Appending_and_flushing_allocate_nothing_after_warm_up()
    {
        var journal = new Journal(64 << 20, new(), 1, JournalStart.Empty);
        var effects = new Effects();
        var body = new byte[200];
        var last = LogPosition.Start;
        ulong batches = 0;
        Batches();
        Assert.Equal(0, Allocated.By(Batches));
        Assert.Equal(new(batches * 32), journal.FlushedIndex);

        void Batches()
        {
            for (var i = 0; i < 100; i++)
                Batch();
        }

        void Batch()
        {
            batches++;
            for (var i = 0; i < 32; i++)
            {
                var index = last.Index.Next;
                var chain = Chain.Next(last.Chain, index, new(1), new(5), body);
                journal.Append(index, new(1), new(5), last.Index, chain, body);
                last = new(index, new(1), chain);
            }
            journal.Submit(Instant.Origin, effects);
            for (var i = 0; i < effects.Count; i++)
                journal.Completed(effects[i].Ticket, DiskOutcome.Done);
            effects.Clear();
        }
    }

    [Fact]
    public void The_journal_is_not_idle_while_an_entry_waits_to_be_submitted()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        Assert.True(folder.Journal.Idle);
        Assert.False(folder.Append(1, "b").Journal.Idle);
    }

    [Fact]
    public void A_segment_is_deleted_only_after_the_next_one_has_a_flushed_record()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8280).FlushEach(1, "a").Append(1, "b").Submit();
        folder.Journal.DropBelow(new(2), pinned: LogIndex.Max, bytes: 0, folder.Effects);
        Assert.True(folder.Settle().Disk.Has(DiskFileKind.Journal, 1));
        folder.Journal.DropBelow(new(2), pinned: LogIndex.Max, bytes: 0, folder.Effects);
        Assert.False(folder.Settle().Disk.Has(DiskFileKind.Journal, 1));
    }

    [Fact]
    public void Recovery_rejects_a_segment_of_an_unsupported_older_format_version()
    {
        const uint Version = FormatVersion.First - 1;
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        var file = folder.Disk[DiskFileKind.Journal, 1];
        var magic = BitConverter.ToUInt64(file);
        SealedBlock.Read(file, magic, out var payload);
        foreach (var offset in (int[])[0, SegmentHeader.PageBytes])
            SealedBlock.Seal(file.AsSpan(offset, SegmentHeader.Bytes), magic, payload.Length, Version);
        folder.Disk[DiskFileKind.Journal, 1] = file;
        Assert.Equal(RecoveryResult.Refused, folder.Recover());
        Assert.Contains($"journal segment 1 has format version {Version}", folder.Recovery.Refusal, StringComparison.Ordinal);
    }
}
