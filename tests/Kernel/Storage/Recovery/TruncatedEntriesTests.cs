using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Storage;
using static Quorate.Tests.Storage.RepairTargetTests;

namespace Quorate.Tests.Storage;

/// <summary>
/// Truncated entries stay on the disk, and only the header of a later segment says that they do not count. If that header is lost, they
/// must not take the place of the entries that replaced them (kernel/docs/design/storage.md#truncation).
/// </summary>
public class TruncatedEntriesTests
{
    private const int OneRecord = 72;   // with a body of one to eight bytes
    private const int FirstRecordSector = SegmentHeader.RecordsAt / CrashingDisk.SectorBytes;

    /// <summary>Writes entries a to j in term 4, and truncates after e. The next entries go to segment 2.</summary>
    /// <param name="hasSnapshot">Whether there is a snapshot up to d, which keeps the next snapshot from deleting segment 1.</param>
    private static StorageHarness TruncatedAfterFive(bool hasSnapshot = false)
    {
        var folder = StorageHarness.Founded(isAlone: false).Append(4, "a", "b", "c", "d").Settle();
        if (hasSnapshot)
            folder.TakeSnapshot(2, "abcd");
        var kept = folder.Append(4, "e").Last;
        return folder.Append(4, "f", "g", "h", "i").Settle().Append(4, "j").Rest().TruncateAfter(kept);
    }

    private static void AssertTargetIsUnknown(StorageHarness folder) =>
        Assert.Equal(RepairTarget.Unknown, Started(folder, RecoveryResult.Damaged).Superblock.State.RepairTarget);

    [Fact]
    public void A_batch_that_does_not_continue_them_shows_the_damage()
    {
        var folder = TruncatedAfterFive().Append(5, "F", "G").Settle().Append(5, "H").Settle();
        folder.Disk[DiskFileKind.Journal, 2].AsSpan(0, SegmentHeader.RecordsAt + 2 * OneRecord).Fill(0x55);
        AssertTargetIsUnknown(folder);
    }

    [Fact]
    public void A_segment_mark_shows_the_damage_if_all_records_are_lost()
    {
        var folder = TruncatedAfterFive().Append(5, "F", "G").Settle();
        folder.Pass(Journal.MarkInterval);
        folder.Append(5, "H").Settle();
        folder.Disk.Flip(DiskFileKind.Journal, 2, 0);
        folder.Disk.Flip(DiskFileKind.Journal, 2, FirstRecordSector);
        AssertTargetIsUnknown(folder);
    }

    [Fact]
    public void Entries_after_a_snapshot_that_contradicts_them_are_kept()
    {
        var folder = TruncatedAfterFive(hasSnapshot: true).Append(5, "F", "G").Settle();
        folder.TakeSnapshot(2, "abcdeFG");
        folder.Append(5, "H", "I").Rest();
        folder.Disk.Flip(DiskFileKind.Journal, 2, 0);
        Assert.Equal(["H", "I"], Started(folder, RecoveryResult.Recovered).Bodies);
    }

    [Fact]
    public void A_snapshot_that_contradicts_them_shows_that_a_segment_is_missing()
    {
        var folder = TruncatedAfterFive(hasSnapshot: true).Append(5, "F", "G").Settle();
        folder.TakeSnapshot(2, "abcdeFG");
        folder.Append(5, "H", "I").Rest();
        folder.Disk.Remove(DiskFileKind.Journal, 2);
        AssertTargetIsUnknown(folder);
    }

    [Fact]
    public void They_do_not_lower_the_repair_target_below_the_tail_mark()
    {
        var folder = TruncatedAfterFive().Append(5, "F", "G").Rest();
        Rot(folder, 3);
        folder.Disk.Remove(DiskFileKind.Journal, 2);
        Assert.Equal(RepairTarget.Until(folder.Last), Started(folder, RecoveryResult.Damaged).Superblock.State.RepairTarget);
    }

    [Fact]
    public void An_intact_record_that_replaced_one_of_them_counts_for_the_repair_target()
    {
        var folder = TruncatedAfterFive().Append(5, "F").Settle();
        Rot(folder, 8);
        folder.Disk.Flip(DiskFileKind.Journal, 2, 0);
        Assert.Equal(RepairTarget.Until(folder.Last), Started(folder, RecoveryResult.Damaged).Superblock.State.RepairTarget);
    }

    /// <summary>Old segments are deleted in any order, so a crash can leave segment 1 without segment 2.</summary>
    [Fact]
    public void They_are_not_sent_to_other_members_when_the_segment_that_replaced_them_is_gone()
    {
        var folder = TruncatedAfterFive().Append(5, "F", "G").Rest().Restarted().Append(5, "H", "I").Settle();
        var oldest = folder.Disk[DiskFileKind.Journal, 1];
        folder.TakeSnapshot(1, "abcdeFGHI");
        folder.Disk[DiskFileKind.Journal, 1] = oldest;
        var journal = Started(folder, RecoveryResult.Recovered).Journal;
        Assert.Equal([8, 9], Enumerable.Range(1, 10).Where(index => journal.Holds(new((ulong)index))));
    }

    /// <summary>A flushed batch, which may begin by truncating some entries.</summary>
    private readonly record struct Batch(int Truncated, int[] Lengths, bool IsIdleAfter, bool HasSnapshot)
    {
        public override string ToString() => $"(-{Truncated} +[{string.Join(' ', Lengths)}] idle {IsIdleAfter} snapshot {HasSnapshot})";
    }

    private static readonly Gen<long> GenSegmentBytes = Gen.OneOf(Gen.Const(5084L), Gen.Const(7680L), Gen.Const(1L << 20));
    private static readonly Gen<bool> GenSeldom = Gen.Int[0, 3].Select(static n => n == 0);
    private static readonly Gen<Batch> GenBatch = Gen.Select(
        Gen.OneOf(Gen.Const(0), Gen.Int[1, 6]), Gen.Int[0, 400].Array[1, 5], GenSeldom, GenSeldom,
        static (truncated, lengths, isIdleAfter, hasSnapshot) => new Batch(truncated, lengths, isIdleAfter, hasSnapshot));

    [Fact]
    public void No_damaged_sector_lets_a_member_forget_a_batch_before_the_last()
    {
        Gen.Select(GenSegmentBytes, GenBatch.Array[2, 6]).Sample((segmentBytes, batches) =>
        {
            var (folder, log) = Written(segmentBytes, batches);
            foreach (var (number, sector) in UsedSectors(folder.Disk))
            {
                var disk = folder.Disk.Copy();
                disk.Flip(DiskFileKind.Journal, number, sector);
                AssertRemembers(disk, log[log.Count - batches[^1].Lengths.Length - 1]);
            }
        }, iter: 40);
    }

    [Fact]
    public void No_damage_lets_a_member_forget_an_entry_that_an_intact_mark_names()
    {
        Gen.Select(GenSegmentBytes, GenBatch.Array[2, 6], Gen.Int[0, 999].Array[2, 6], GenSeldom).Sample((segmentBytes, batches, picks,
            losesFile) =>
        {
            var (folder, log) = Written(segmentBytes, batches);
            var sectors = UsedSectors(folder.Disk).ToArray();
            foreach (var (number, sector) in picks.Select(pick => sectors[pick % sectors.Length]).Distinct())
                folder.Disk.Flip(DiskFileKind.Journal, number, sector);
            if (losesFile)
                folder.Disk.Remove(DiskFileKind.Journal, sectors[picks[0] % sectors.Length].Number);
            var marks = folder.Disk.Files.Where(static file => file.Kind == DiskFileKind.Journal)
                .Select(file => SegmentHeader.ReadMark(folder.Disk[file.Kind, file.Number], file.Number).Position)
                .Append(folder.Journal.Marked);
            AssertRemembers(folder.Disk, marks.Where(log.Contains).DefaultIfEmpty(log[0]).MaxBy(static mark => mark.Index));
        }, iter: 500);
    }

    /// <summary>Returns the folder, and the positions of its log by index.</summary>
    private static (StorageHarness Folder, List<LogPosition> Log) Written(long segmentBytes, Batch[] batches)
    {
        var folder = StorageHarness.Founded(segmentBytes, isAlone: false);
        var (log, committed, term) = (new List<LogPosition> { LogPosition.Start }, 1, 1U);
        foreach (var batch in batches)
        {
            if (batch.Truncated > 0)
            {
                log = log[..Math.Max(committed, log.Count - batch.Truncated)];
                folder.TruncateAfter(log[^1]);
                term++;
            }
            foreach (var length in batch.Lengths)
                log.Add(folder.Append(term, new string('x', length)).Last);
            _ = batch.IsIdleAfter ? folder.Rest() : folder.Settle();
            folder.Pass(Journal.MarkInterval);
            if (!batch.HasSnapshot)
                continue;
            folder.TakeSnapshot(2, "state");
            committed = log.Count;
        }
        return (folder, log);
    }

    private static IEnumerable<(ulong Number, int Sector)> UsedSectors(CrashingDisk disk) =>
        from file in disk.Files
        where file.Kind == DiskFileKind.Journal
        from sector in disk[file.Kind, file.Number].Chunk(CrashingDisk.SectorBytes).Index()
        where sector.Item.AsSpan().ContainsAnyExcept((byte)0)
        select (file.Number, sector.Index);

    /// <summary>Asserts that the member would vote for no candidate whose log is older than an entry.</summary>
    private static void AssertRemembers(CrashingDisk disk, LogPosition entry)
    {
        var next = new StorageHarness(disk) { IsAlone = false }.Restarted();
        var target = next.Superblock.State.RepairTarget;
        var isForgotten = !target.IsUnknown && entry.IsNewerThan(next.Last) && entry.IsNewerThan(target.Position);
        Assert.False(isForgotten, $"{entry} was flushed. The log ends at {next.Last}, and the target is {target}.");
    }
}
