using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

public class DataFolderReportTests
{
    private static StorageHarness Filled()
    {
        var folder = StorageHarness.Founded().Append(3, "a", "bb").Rest();
        folder.TakeSnapshot(2, "one", new string('x', 300_000));
        return folder.Append(3, "ccc").Rest();
    }

    [Fact]
    public void The_data_directory_report_shows_each_slot_of_the_superblock_and_the_tail_mark()
    {
        var folder = Filled();
        folder.Disk.Flip(DiskFileKind.Superblock, 0, 8);
        var slots = DataFolderReport.Superblock(folder.Disk[DiskFileKind.Superblock]);
        Assert.Equal([BlockCondition.Valid, BlockCondition.Corrupt], slots.Select(slot => slot.Condition));
        var state = slots[0].State;
        Assert.Equal((7UL, StorageHarness.DiskId, 1U, 2UL), (state.Ensemble, state.DiskId, state.Starts, slots[0].Generation));
        Assert.Equal(new(2), Assert.Single(slots[0].Snapshots).Position.Index);

        var marks = DataFolderReport.TailMark(folder.Disk[DiskFileKind.TailMark]);
        Assert.Equal([2UL, 3UL], marks.OrderBy(mark => mark.Slot).Select(mark => mark.Position.Index.Value));
    }

    [Fact]
    public void The_segment_report_lists_every_record_and_the_offset_of_a_corrupt_one()
    {
        var folder = Filled();
        var file = folder.Disk[DiskFileKind.Journal, 1];
        var report = DataFolderReport.Segment(1, StorageHarness.DiskId, file);
        Assert.Equal(BlockCondition.Valid, report.Condition);
        Assert.Equal([(8192L, 1UL), (8264L, 2UL), (8336L, 3UL)],
            report.Records.Select(record => (record.Offset, record.Position.Index.Value)));
        Assert.All(report.Records, record => Assert.Equal(BlockCondition.Valid, record.Condition));
        Assert.Equal("ccc"u8, DataFolderReport.Body(file, report.Records[2]));

        file[8270] ^= 1;
        report = DataFolderReport.Segment(1, StorageHarness.DiskId, file);
        Assert.Equal([BlockCondition.Valid, BlockCondition.Corrupt, BlockCondition.Valid],
            report.Records.Select(record => record.Condition));
        Assert.Equal((8264L, 72L), (report.Records[1].Offset, report.Records[1].Bytes));
        Assert.Empty(DataFolderReport.Segment(1, StorageHarness.DiskId, []).Records);
    }

    [Fact]
    public void The_snapshot_report_lists_each_chunk_and_whether_it_is_corrupt()
    {
        var folder = Filled();
        var file = folder.Disk[DiskFileKind.Snapshot, 1];
        var chunks = new List<SnapshotChunkReport>();
        for (long at = 0; at < file.Length; at += chunks[^1].Bytes)
        {
            chunks.Add(DataFolderReport.Chunk(1, at, file.AsSpan((int)at)));
            Assert.Equal(chunks[^1].Bytes, DataFolderReport.ChunkBytes(file.AsSpan((int)at)));
        }
        Assert.Equal([SnapshotChunkKind.Header, SnapshotChunkKind.Content, SnapshotChunkKind.Content, SnapshotChunkKind.Trailer],
            chunks.Select(chunk => chunk.Kind));
        Assert.Equal(new(2), chunks[0].Position.Index);
        file[chunks[1].Offset + 42] ^= 1;
        Assert.Equal(BlockCondition.Corrupt, DataFolderReport.Chunk(1, chunks[1].Offset, file.AsSpan((int)chunks[1].Offset)).Condition);
        Assert.Equal(BlockCondition.Blank, DataFolderReport.Chunk(1, 0, []).Condition);
    }

    [Fact]
    public void Records_replaced_by_an_installed_snapshot_are_classified_as_superseded()
    {
        var segment = DataFolderReport.Segment(1, StorageHarness.DiskId, Filled().Disk[DiskFileKind.Journal, 1]);
        var classifier = new JournalClassifier([segment], firstSegment: 2, namedSegment: 1, last: new(10), tornTail: null);
        Assert.Equal(Enumerable.Repeat(RecordStatus.Superseded, 3), classifier.ClassifyRecords(segment));
    }

    [Fact]
    public void A_first_record_that_does_not_follow_the_position_in_the_segment_header_is_reported_as_corrupt()
    {
        var file = Filled().Disk[DiskFileKind.Journal, 1];
        var second = (int)DataFolderReport.Segment(1, StorageHarness.DiskId, file).Records[1].Offset;
        var report = DataFolderReport.Segment(1, StorageHarness.DiskId, [.. file[..SegmentHeader.RecordsAt], .. file[second..]]);
        Assert.Equal(BlockCondition.Corrupt, report.Records[0].Condition);
    }
}
