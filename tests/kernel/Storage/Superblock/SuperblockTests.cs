using System.Buffers.Binary;
using Quorate.Kernel;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

public class SuperblockTests
{
    [Fact]
    public void A_superblock_write_is_durable_only_after_both_slots_are_flushed()
    {
        var folder = StorageHarness.Founded();
        var generation = folder.Superblock.Write(folder.Superblock.State with { Term = new(5), VotedFor = new(2) }, folder.Effects);
        folder.Disk.Take(folder.Effects);
        for (var performed = 0; performed < 3; performed++)
        {
            folder.PerformOne();
            Assert.True(folder.Superblock.DurableGeneration < generation);
        }
        folder.PerformOne();
        Assert.Equal(generation, folder.Superblock.DurableGeneration);
        Assert.True(folder.Superblock.Idle);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void One_corrupt_superblock_slot_loses_neither_the_vote_nor_the_snapshot_pointer(int slot)
    {
        var folder = StorageHarness.Founded().Append(4, "a").Rest();
        var pointer = folder.TakeSnapshot(1, "state of a");
        folder.Superblock.Write(folder.Superblock.State with { Term = new(5), VotedFor = new(3) }, folder.Effects);
        folder.Settle();
        folder.Disk.Flip(DiskFileKind.Superblock, 0, slot * SuperblockImage.SlotBytes / CrashingDisk.SectorBytes);
        for (var start = 0; start < 2; start++)
        {
            var next = folder.Restarted();
            Assert.Equal(new(5), next.Superblock.State.Term);
            Assert.Equal(new(3), next.Superblock.State.VotedFor);
            Assert.Equal(pointer, next.Superblock.State.Snapshot);
            // Recovery must have repaired the corrupt slot from the intact one. So corrupting the other slot next must be harmless too.
            var file = folder.Disk[DiskFileKind.Superblock];
            Assert.Equal(SuperblockImage.Bytes(file, 0), SuperblockImage.Bytes(file, 1));
            folder.Disk.Flip(DiskFileKind.Superblock, 0, (slot ^ 1) * SuperblockImage.SlotBytes / CrashingDisk.SectorBytes);
        }
    }

    [Fact]
    public void A_crash_during_a_superblock_write_never_reverts_a_durable_term()
    {
        for (var crashAt = 0; crashAt <= 8; crashAt++)
            for (var keep = 0; keep < 2; keep++)
            {
                var folder = StorageHarness.Founded();
                folder.Superblock.Write(folder.Superblock.State with { Term = new(5) }, folder.Effects);
                folder.Superblock.Write(folder.Superblock.State with { Term = new(6) }, folder.Effects);
                folder.Disk.Take(folder.Effects);
                for (var i = 0; i < crashAt; i++)
                    folder.PerformOne();
                var durable = crashAt switch { < 4 => 0u, < 8 => 5u, _ => 6u };
                folder.Disk.Crash(() => keep == 1);
                var term = folder.Restarted().Superblock.State.Term;
                Assert.True(term.Value >= durable, $"term {term} after {crashAt} requests, {durable} was durable");
            }
    }

    [Fact]
    public void Superblock_updates_made_during_a_write_are_coalesced_into_one_further_write()
    {
        var folder = StorageHarness.Founded();
        var flushes = folder.Disk.Flushes;
        var last = 0UL;
        for (var term = 1u; term <= 10; term++)
            last = folder.Superblock.Write(folder.Superblock.State with { Term = new(term) }, folder.Effects);
        folder.Settle();
        Assert.Equal(last, folder.Superblock.DurableGeneration);
        Assert.Equal(4, folder.Disk.Flushes - flushes);
        Assert.Equal(new(10), folder.Restarted().Superblock.State.Term);
    }

    [Fact]
    public void After_a_failed_flush_no_later_superblock_write_is_reported_as_durable()
    {
        var folder = StorageHarness.Founded();
        var durable = folder.Superblock.DurableGeneration;
        folder.Disk.OutcomeOf = effect => effect.Kind == EffectKind.DiskFlush ? DiskOutcome.Failed : DiskOutcome.Done;
        folder.Superblock.Write(folder.Superblock.State with { Term = new(2) }, folder.Effects);
        folder.Settle();
        folder.Disk.OutcomeOf = _ => DiskOutcome.Done;
        folder.Superblock.Write(folder.Superblock.State with { Term = new(3) }, folder.Effects);
        folder.Settle();
        Assert.Equal(durable, folder.Superblock.DurableGeneration);
        Assert.Contains("flushing the superblock failed", folder.Superblock.Failure);
    }

    [Fact]
    public void Recovery_fails_without_changing_any_file_if_both_superblock_slots_are_corrupt()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        folder.Disk.Flip(DiskFileKind.Superblock, 0, 0);
        folder.Disk.Flip(DiskFileKind.Superblock, 0, 8);
        var before = folder.Disk.Contents();
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("Both superblock slots", next.Recovery.Refusal);
        Assert.Contains("rejoin as a new member", next.Recovery.Refusal);
        Assert.Contains("quorate members replace", next.Recovery.Refusal);
        Assert.Equal(before, folder.Disk.Contents());
    }

    [Fact]
    public void Recovery_fails_if_both_superblock_slots_are_corrupt_even_without_a_journal()
    {
        var folder = StorageHarness.Founded();
        folder.Disk.Flip(DiskFileKind.Superblock, 0, 0);
        folder.Disk.Flip(DiskFileKind.Superblock, 0, 8);
        Assert.Equal(RecoveryResult.Refused, new StorageHarness(folder.Disk).Recover());
    }

    [Fact]
    public void A_data_directory_counts_as_empty_after_a_crash_before_the_first_superblock_flush()
    {
        for (var crashAt = 0; crashAt <= 3; crashAt++)
        {
            var folder = new StorageHarness();
            Assert.Equal(RecoveryResult.Empty, folder.Recover());
            var superblock = new Superblock(folder.Tickets, null);
            superblock.Write(new() { DiskId = StorageHarness.DiskId }, folder.Effects);
            folder.Disk.Take(folder.Effects);
            for (var i = 0; i < crashAt; i++)
            {
                var (ticket, outcome, _) = folder.Disk.Perform();
                superblock.Completed(ticket, outcome, folder.Effects);
                folder.Disk.Take(folder.Effects);
            }
            folder.Disk.Crash(() => false);
            Assert.Equal(crashAt < 2 ? RecoveryResult.Empty : RecoveryResult.Recovered, new StorageHarness(folder.Disk).Recover());
        }
    }

    [Fact]
    public void A_superblock_in_an_obsolete_format_is_rejected_and_left_unchanged()
    {
        var folder = StorageHarness.Founded();
        foreach (var slot in (ReadOnlySpan<int>)[0, 1])
        {
            var block = folder.Disk[DiskFileKind.Superblock].AsSpan(slot * SuperblockImage.SlotBytes, SuperblockImage.SlotBytes);
            BinaryPrimitives.WriteUInt32LittleEndian(block[8..], FormatVersion.First - 1);
            var payload = block.Slice(SealedBlock.PrefixBytes, BinaryPrimitives.ReadInt32LittleEndian(block[12..]));
            BinaryPrimitives.WriteUInt32LittleEndian(block[16..], Crc32C.Of(payload, Crc32C.Of(block[..16])));
        }
        var before = folder.Disk.Contents();
        var next = new StorageHarness(folder.Disk);
        Assert.Equal(RecoveryResult.Refused, next.Recover());
        Assert.Contains("format version 7, which this binary no longer reads", next.Recovery.Refusal);
        Assert.Equal(before, folder.Disk.Contents());
    }

    [Fact]
    public void Every_superblock_field_survives_encoding_and_decoding()
    {
        var state = new SuperblockState
        {
            Ensemble = ulong.MaxValue,
            DiskId = 2,
            ProofKey = new(10, 11),
            Starts = 3,
            Term = new(4),
            VotedFor = new(255),
            Membership = [1, 2, 3, 4, 5],
            Snapshot = new(9, new(new(100), new(4), 77)),
            OlderSnapshots = [new(8, new(new(50), new(3), 66)), new(7, new(new(20), new(2), 55))],
            FirstSegment = 6,
        };
        var file = new byte[2 * SuperblockImage.SlotBytes];
        new SuperblockImage(1, 12, state).Write(file.AsSpan(SuperblockImage.SlotBytes));
        Assert.Equal(BlockCondition.Blank, SuperblockImage.Read(file, 0, out _));
        Assert.Equal(BlockCondition.Valid, SuperblockImage.Read(file, 1, out var image));
        Assert.Equal(12UL, image!.Generation);
        var again = new byte[2 * SuperblockImage.SlotBytes];
        image.Write(again.AsSpan(SuperblockImage.SlotBytes));
        Assert.Equal(file, again);
        Assert.Equal((state.DiskId, state.ProofKey), (image.State.DiskId, image.State.ProofKey));
        Assert.Equal(state.Membership, image.State.Membership);
        Assert.Equal(state.OlderSnapshots, image.State.OlderSnapshots);
        Assert.Equal(new(20), state.OldestSnapshotIndex);
        var newer = state.WithSnapshot(new(10, new(new(200), new(4), 88)), 2);
        Assert.Equal([9UL], newer.OlderSnapshots.Select(older => older.Number));
        Assert.True(newer.Keeps(10) && newer.Keeps(9) && !newer.Keeps(8));
    }
}
