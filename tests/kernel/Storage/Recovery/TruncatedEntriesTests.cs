using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>
/// Truncated entries stay on the disk, and only a later segment's header marks them as invalid. If that header is lost, recovery must not
/// mistake them for the entries that replaced them (kernel/docs/design/storage.md#truncation). The exhaustive search covers single faults;
/// this property combines several.
/// </summary>
public class TruncatedEntriesTests
{
    /// <summary>A flushed batch, which may begin by truncating some entries.</summary>
    private readonly record struct Batch(int Truncated, int[] Lengths, bool IsIdleAfter, bool HasSnapshot)
    {
        public override string ToString() => $"(-{Truncated} +[{string.Join(' ', Lengths)}] idle {IsIdleAfter} snapshot {HasSnapshot})";
    }

    private static readonly Gen<long> GenSegmentBytes = Gen.OneOf(Gen.Const(9180L), Gen.Const(11776L), Gen.Const(1L << 20));
    private static readonly Gen<bool> GenSeldom = Gen.Int[0, 3].Select(static n => n == 0);
    private static readonly Gen<Batch> GenBatch = Gen.Select(
        Gen.OneOf(Gen.Const(0), Gen.Int[1, 6]), Gen.Int[0, 400].Array[1, 5], GenSeldom, GenSeldom,
        static (truncated, lengths, isIdleAfter, hasSnapshot) => new Batch(truncated, lengths, isIdleAfter, hasSnapshot));

    [Fact]
    public void Despite_corruption_an_entry_with_an_intact_flush_mark_is_recovered_or_covered_by_the_repair_target()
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
                .Select(file => SegmentPreamble.Read(folder.Disk[file.Kind, file.Number], file.Number).Marked ?? default)
                .Append(folder.Journal.Marked);
            AssertRemembers(folder.Disk, marks.Where(log.Contains).DefaultIfEmpty(log[0]).MaxBy(static mark => mark.Index));
        }, iter: 500);
    }

    /// <summary>Writes the batches. Returns the storage, and the log positions by index.</summary>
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

    /// <summary>
    /// Restarts the member and asserts that its log or its repair target reaches the given entry, so that it would not vote for a candidate
    /// with an older log.
    /// </summary>
    private static void AssertRemembers(CrashingDisk disk, LogPosition entry)
    {
        var next = new StorageHarness(disk) { IsAlone = false }.Restarted();
        var target = next.Superblock.State.RepairTarget;
        var isForgotten = !target.IsUnknown && entry.IsNewerThan(next.Last) && entry.IsNewerThan(target.Position);
        Assert.False(isForgotten, $"{entry} was flushed. The log ends at {next.Last}, and the target is {target}.");
    }
}
