using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>
/// Property tests that truncate the journal file at any offset or corrupt any sector, and check that recovery never returns wrong data.
/// </summary>
public class RecoveryProperties
{
    /// <summary>
    /// Describes a batch for the test to write and flush: the body lengths of its entries, and whether the journal then idles long enough
    /// to write its tail mark.
    /// </summary>
    private readonly record struct Batch(int[] Lengths, bool IsIdleAfter);

    private static readonly Gen<Batch> GenBatch =
        Gen.Select(Gen.Int[0, 700].Array[1, 5], Gen.Bool, (lengths, isIdleAfter) => new Batch(lengths, isIdleAfter));
    private static readonly Gen<long> GenSegmentBytes =
        Gen.OneOf(Gen.Const(8280L), Gen.Const(9180L), Gen.Const(11776L), Gen.Const(1L << 20));

    private static (StorageHarness Folder, List<string> Bodies) Written(long segmentBytes, Batch[] batches)
    {
        var folder = StorageHarness.Founded(segmentBytes);
        var bodies = new List<string>();
        foreach (var batch in batches)
        {
            Append(folder, bodies, batch.Lengths);
            if (batch.IsIdleAfter)
                folder.Rest();
            else
                folder.Settle();
            folder.Pass(Journal.MarkInterval);
        }
        return (folder, bodies);
    }

    private static void Append(StorageHarness folder, List<string> bodies, int[] lengths)
    {
        foreach (var length in lengths)
        {
            bodies.Add(new string((char)('a' + bodies.Count % 26), length));
            folder.Append(1, bodies[^1]);
        }
    }

    [Fact]
    public void A_truncated_journal_file_fails_recovery_only_if_a_flush_mark_proves_that_entries_were_lost()
    {
        var (folder, bodies) = Written(1 << 20, [new([3, 90, 0], false), new([17, 200], true), new([5, 8, 300], false)]);
        var whole = folder.Disk[DiskFileKind.Journal, 1];
        var ends = Ends(bodies);
        foreach (var cut in Cuts(whole.Length))
        {
            var next = new StorageHarness(folder.Disk.Copy());
            next.Disk[DiskFileKind.Journal, 1] = whole[..cut];
            var survivors = ends.Count(end => end <= cut);
            // The tail mark proves that the first five entries were flushed, so losing any of them must fail recovery. Nothing on disk
            // proves that for the last three, so their loss looks like a torn write.
            if (survivors < 5)
            {
                Assert.Equal(RecoveryResult.Refused, next.Recover());
                Assert.Contains("journal segment 1, offset ", next.Recovery.Refusal);
            }
            else
            {
                Assert.True(next.Recover() == RecoveryResult.Recovered, next.Recovery.Refusal);
                Assert.Equal(bodies[..survivors], next.Bodies);
            }
        }
    }

    [Fact]
    public void Recovery_detects_any_truncation_of_the_journal_file_once_the_tail_mark_is_written()
    {
        var (folder, bodies) = Written(1 << 20, [new([3, 90, 0], false), new([17, 200], true)]);
        var whole = folder.Disk[DiskFileKind.Journal, 1];
        var last = Ends(bodies)[^1];
        foreach (var cut in Cuts(last))
        {
            var next = new StorageHarness(folder.Disk.Copy());
            next.Disk[DiskFileKind.Journal, 1] = whole[..cut];
            Assert.Equal(RecoveryResult.Refused, next.Recover());
        }
    }

    [Fact]
    public void Truncating_the_unflushed_tail_at_any_byte_keeps_every_complete_record()
    {
        var (folder, bodies) = Written(1 << 20, [new([3, 90, 0], true)]);
        var flushedEnd = folder.Disk[DiskFileKind.Journal, 1].Length;
        Append(folder, bodies, [5, 8, 300, 0]);
        folder.Submit().PerformOne();
        var whole = folder.Disk[DiskFileKind.Journal, 1];
        var ends = Ends(bodies);
        for (var cut = flushedEnd; cut <= whole.Length; cut++)
        {
            var next = new StorageHarness(folder.Disk.Copy());
            next.Disk[DiskFileKind.Journal, 1] = whole[..cut];
            Assert.True(next.Recover() == RecoveryResult.Recovered, next.Recovery.Refusal);
            Assert.Equal(bodies[..ends.Count(end => end <= cut)], next.Bodies);
        }
    }

    [Fact]
    public void A_corrupt_sector_either_fails_recovery_or_loses_only_entries_after_the_last_flush_mark()
    {
        Gen.Select(GenSegmentBytes, GenBatch.Array[1, 5], Gen.Int[0, 4], Gen.Bool, Gen.Bool).Sample((segmentBytes, batches, snapshotAt,
            restarts, hasOlder) =>
        {
            var (folder, bodies, _, snapshot, lastBatch) = RunMember(segmentBytes, batches, snapshotAt, restarts, hasOlder, isAlone: true);
            var marked = folder.Journal.Marked.Index;
            foreach (var (kind, number) in folder.Disk.Files)
                for (var sector = 0; sector * CrashingDisk.SectorBytes < folder.Disk[kind, number].Length; sector++)
                {
                    var next = new StorageHarness(folder.Disk.Copy());
                    next.Disk.Flip(kind, number, sector);
                    var before = next.Disk.Contents();
                    if (next.Recover() == RecoveryResult.Refused)
                    {
                        Assert.Contains(kind switch
                        {
                            DiskFileKind.Journal => "journal segment",
                            DiskFileKind.Snapshot => $"snapshot {number}",
                            _ => "neither the superblock nor the mark is lost by one sector",
                        }, next.Recovery.Refusal);
                        Assert.Equal(before, next.Disk.Contents());
                        continue;
                    }
                    // Recovery succeeded, so it may have dropped only entries after the last flush mark, which is at most the last batch.
                    var start = next.Sink.Snapshot.Count == 0 ? 0 : snapshot;
                    Assert.Equal(bodies.Skip(start).Take(next.Bodies.Length), next.Bodies);
                    var recovered = (ulong)(start + next.Bodies.Length);
                    Assert.True(recovered >= marked.Value || kind == DiskFileKind.TailMark && recovered == (ulong)bodies.Count);
                    Assert.True(recovered >= (ulong)(bodies.Count - lastBatch),
                        $"{kind} {number} sector {sector}: {recovered} of {bodies.Count}");
                    if (recovered < (ulong)bodies.Count)
                        Assert.NotEmpty(next.Recovery.Folder!.Notes);
                }
        }, iter: 20);
    }

    /// <summary>
    /// The result of a generated workload: the member's storage, and every entry that it flushed, against which recovery is checked.
    /// </summary>
    private sealed record MemberHistory(StorageHarness Folder, List<string> Bodies, List<LogPosition> Log, int Snapshot, int LastBatch)
    {
        public LogPosition PositionOf(int entries) => entries == 0 ? LogPosition.Start : Log[entries - 1];
    }

    private static MemberHistory RunMember(
        long segmentBytes, Batch[] batches, int snapshotAt, bool restarts, bool hasOlder, bool isAlone = false)
    {
        var folder = StorageHarness.Founded(segmentBytes, isAlone: isAlone);
        var (bodies, log, snapshot) = (new List<string>(), new List<LogPosition>(), 0);
        for (var i = 0; i < batches.Length; i++)
        {
            foreach (var length in batches[i].Lengths)
            {
                Append(folder, bodies, [length]);
                log.Add(folder.Last);
            }
            if (batches[i].IsIdleAfter)
                folder.Rest();
            else
                folder.Settle();
            folder.Pass(Journal.MarkInterval);
            if (i != snapshotAt)
                continue;
            if (hasOlder)
                folder.TakeSnapshot(2, "old");
            snapshot = bodies.Count;
            folder.TakeSnapshot(2, $"state at {snapshot}");
            if (restarts)
                folder = folder.Restarted();
        }
        return new(folder, bodies, log, snapshot, batches[^1].Lengths.Length);
    }

    [Fact]
    public void A_cluster_member_recovers_from_any_corrupt_sector_and_gets_a_repair_target_for_lost_records()
    {
        Gen.Select(GenSegmentBytes, GenBatch.Array[1, 5], Gen.Int[0, 4], Gen.Bool, Gen.Bool).Sample((segmentBytes, batches, snapshotAt,
            restarts, hasOlder) =>
        {
            var history = RunMember(segmentBytes, batches, snapshotAt, restarts, hasOlder);
            var (folder, bodies, log) = (history.Folder, history.Bodies, history.Log);
            var witnessed = Math.Max(folder.Journal.Marked.Index.Value, (ulong)(bodies.Count - history.LastBatch));
            foreach (var (kind, number) in folder.Disk.Files)
                for (var sector = 0; sector * CrashingDisk.SectorBytes < folder.Disk[kind, number].Length; sector++)
                {
                    var next = new StorageHarness(folder.Disk.Copy(), segmentBytes) { IsAlone = false };
                    next.Disk.Flip(kind, number, sector);
                    var verdict = next.Recover();
                    var where = $"{kind} {number} sector {sector}: {verdict} {next.Recovery.Refusal}";
                    Assert.True(verdict is RecoveryResult.Recovered or RecoveryResult.Corrupt, where);
                    var start = next.Sink.Snapshot.Count == 0 ? 0 : history.Snapshot;
                    Assert.Equal(bodies.Skip(start).Take(next.Bodies.Length), next.Bodies);
                    var recovered = start + next.Bodies.Length;
                    Assert.Equal(history.PositionOf(recovered), next.Last);
                    var repairTarget = next.Superblock.State.RepairTarget;
                    if (verdict == RecoveryResult.Recovered)
                    {
                        Assert.True(repairTarget.IsNone);
                        Assert.True((ulong)recovered >= witnessed || kind == DiskFileKind.TailMark && recovered == bodies.Count, where);
                        continue;
                    }
                    Assert.False(repairTarget.IsNone);
                    var mark = repairTarget.Position;
                    Assert.True(repairTarget.IsUnknown
                        || mark.Index.Value >= witnessed && mark == history.PositionOf((int)mark.Index.Value), where);

                    // Another crash does not change the result. Appending the original entries up to the target completes the repair.
                    next.Disk.Crash(() => sector % 2 == 0);
                    next = next.Restarted();
                    Assert.Equal(repairTarget, next.Superblock.State.RepairTarget);
                    Assert.Equal(recovered, start + next.Bodies.Length);
                    if (repairTarget.IsUnknown || start == 0 && history.Snapshot > 0 && recovered == 0)
                        continue;
                    for (var entry = recovered; entry < (int)mark.Index.Value; entry++)
                    {
                        Assert.False(next.Superblock.State.RepairTarget.IsNone);
                        next.Append(1, bodies[entry]);
                        if (entry % 2 == 0)
                            next.Rest();
                    }
                    next = next.Settle().Restarted();
                    Assert.Equal(mark, next.Last);
                    Assert.True(next.Superblock.State.RepairTarget.IsNone);
                }
        }, iter: 20);
    }

    [Fact]
    public void Recovery_from_several_corrupt_sectors_returns_no_wrong_entry_and_persists_its_repair_target()
    {
        var genFlips = Gen.Select(Gen.Int[0, 999], Gen.Int[0, 999]).Array[1, 5];
        Gen.Select(GenSegmentBytes, GenBatch.Array[1, 5], Gen.Int[0, 4], Gen.Bool, genFlips).Sample(
            (segmentBytes, batches, snapshotAt, hasOlder, flips) =>
            {
                var history = RunMember(segmentBytes, batches, snapshotAt, restarts: false, hasOlder);
                var folder = history.Folder;
                foreach (var (file, sector) in flips)
                {
                    var files = folder.Disk.Files.ToArray();
                    var (kind, number) = files[file % files.Length];
                    folder.Disk.Flip(kind, number, sector % ((folder.Disk[kind, number].Length + 511) / 512));
                }
                var next = new StorageHarness(folder.Disk.Copy(), segmentBytes) { IsAlone = false };
                if (next.Recover() == RecoveryResult.Refused)
                {
                    Assert.Contains("superblock", next.Recovery.Refusal);
                    return;
                }
                var start = next.Sink.Snapshot.Count == 0 ? 0 : history.Snapshot;
                Assert.Equal(history.Bodies.Skip(start).Take(next.Bodies.Length), next.Bodies);
                var repairTarget = next.Superblock.State.RepairTarget;
                var mark = repairTarget.Position;
                Assert.True(repairTarget.IsUnknown || mark == history.PositionOf((int)mark.Index.Value));
                var bodies = next.Bodies;
                next = next.Restarted();
                Assert.Equal(repairTarget, next.Superblock.State.RepairTarget);
                Assert.Equal(bodies, next.Bodies);
            });
    }

    [Fact]
    public void A_bit_flip_in_a_journal_covered_by_the_tail_mark_is_either_detected_or_harmless()
    {
        var (folder, bodies) = Written(1 << 20, [new([3, 90], false), new([17, 0], true)]);
        var last = Ends(bodies)[^1];
        foreach (var at in Cuts(last))
        {
            var next = new StorageHarness(folder.Disk.Copy());
            next.Disk[DiskFileKind.Journal, 1][at] ^= 0x10;
            if (next.Recover() == RecoveryResult.Recovered)
                // Recovery may succeed only if the flipped bit was harmless, for example in padding or in one of the two header copies.
                Assert.Equal(bodies, next.Bodies);
        }
    }

    // Returns the file offsets to test: every byte of the records, but only a sample of the segment's preamble, which holds no entries.
    private static IEnumerable<int> Cuts(int end)
    {
        for (var cut = 0; cut < end; cut += cut < SegmentHeader.RecordsAt - 128 ? 64 : 1)
            yield return cut;
    }

    private static List<int> Ends(List<string> bodies)
    {
        var ends = new List<int>();
        var at = SegmentHeader.RecordsAt;
        foreach (var body in bodies)
        {
            ends.Add(at + JournalRecord.HeaderBytes + body.Length);
            at += JournalRecord.SizeOf(body.Length);
        }
        return ends;
    }
}
