using Quorate.Kernel;
using Quorate.Kernel.Storage;
using static Quorate.Tests.Storage.RepairTargetTests;

namespace Quorate.Tests.Storage;

/// <summary>
/// Tests that a corrupt member copies its files to the set-aside directory before a repair, so that it never deletes the last copy of its
/// data (kernel/docs/design/storage.md#files-set-aside).
/// </summary>
public class SetAsideTests
{
    /// <summary>Returns a data directory with a snapshot of ten entries, followed by two more entries in the journal.</summary>
    private static StorageHarness WithSnapshot()
    {
        var folder = TenEntries(segmentBytes: 8280);
        folder.TakeSnapshot(1, "state of ten");
        return folder.Append(4, "k", "l").Rest();
    }

    private static StorageHarness WithCorruptSnapshot()
    {
        var folder = WithSnapshot();
        folder.Disk.Flip(DiskFileKind.Snapshot, 1, 0);
        return folder;
    }

    /// <summary>Returns a new disk that holds the pre-repair copies from the set-aside directory under their original names.</summary>
    private static CrashingDisk SetAsideOf(CrashingDisk disk)
    {
        var folder = new CrashingDisk();
        foreach (var (kind, number) in disk.Files)
            if (new DiskFile(kind, number).ToOriginal() is var original && original.Kind != kind)
                folder[original.Kind, number] = [.. disk[kind, number]];
        return folder;
    }

    /// <summary>
    /// Tells the member that its log is flushed up to the given index, and returns whether it then deletes its pre-repair (set-aside)
    /// copies.
    /// </summary>
    private static bool Deletes(StorageHarness member, ulong flushed)
    {
        member.Others = (ticket, outcome, _) => member.Recovery.SetAside.Completed(ticket, outcome, member.Effects);
        member.Recovery.SetAside.DeleteIfContained(new(flushed), member.Effects);
        return !member.Settle().Disk.Files.Any(static file => file.Kind >= DiskFileKind.SetAsideSuperblock);
    }

    [Theory]
    [InlineData(DiskOutcome.Failed), InlineData(DiskOutcome.Missing)]
    public void A_read_error_in_any_required_file_aborts_startup_and_changes_no_file(DiskOutcome outcome)
    {
        var folder = Started(WithCorruptSnapshot(), RecoveryResult.Corrupt).Append(4, "a", "b").Rest();
        folder.TakeSnapshot(1, "state of two");
        folder.Append(4, "c").Rest();
        var (before, failing, reads) = (folder.Disk.Contents(), 0, 0);
        var inSnapshot = new DiskFile(DiskFileKind.Journal, folder.Journal.Segments[0].Number);
        folder.Disk.OutcomeOf = request => IsNeededRead(request) && ++reads == failing ? outcome : DiskOutcome.Done;
        Started(folder, RecoveryResult.Recovered);
        for (failing = reads; failing > 0; failing--)
        {
            reads = 0;
            Assert.Contains("could not be read", Started(folder, RecoveryResult.Refused).Recovery.Refusal);
            Assert.Equal(before, folder.Disk.Contents());
        }

        bool IsNeededRead(Effect request) => request.Kind is EffectKind.DiskRead or EffectKind.DiskList && request.Place.File != inSnapshot;
    }

    [Fact]
    public void A_corrupt_data_directory_is_copied_completely_before_repair_even_if_a_crash_interrupts_startup()
    {
        for (var requests = 0; requests < 40; requests++)
        {
            var folder = WithCorruptSnapshot();
            var before = folder.Disk.Contents();
            new StorageHarness(folder.Disk) { IsAlone = false }.StartAndCrash(requests, () => requests % 2 == 0);
            var next = new StorageHarness(folder.Disk) { IsAlone = false }.Restarted();
            Assert.Equal(before, SetAsideOf(folder.Disk).Contents());
            Assert.Equal(folder.Last, next.Recovery.SetAside.End);
        }
    }

    [Theory]
    [InlineData(EffectKind.DiskWrite), InlineData(EffectKind.DiskSetAside)]
    public void Startup_fails_and_deletes_nothing_without_space_for_the_set_aside_copy(EffectKind failing)
    {
        var folder = WithCorruptSnapshot();
        var files = folder.Disk.Files;
        folder.Disk.OutcomeOf = request => request.Kind == failing ? DiskOutcome.Full : DiskOutcome.Done;
        Assert.Contains("no space left", Started(folder, RecoveryResult.Refused).Recovery.Refusal);
        Assert.Empty(files.Except(folder.Disk.Files));
    }

    [Fact]
    public void The_set_aside_copy_is_deleted_once_the_repaired_member_has_applied_and_flushed_all_its_entries()
    {
        var folder = WithCorruptSnapshot();
        Started(folder, RecoveryResult.Corrupt);
        var next = Started(folder, RecoveryResult.Recovered);
        next.Recovery.SetAside.Applied(folder.Last with { Chain = 1 });
        Assert.False(Deletes(next, flushed: 12));
        next.Recovery.SetAside.Applied(folder.Last);
        Assert.False(Deletes(next, flushed: 11));
        Assert.True(Deletes(next, flushed: 12));
    }

    [Theory]
    [InlineData(4, 11, false), InlineData(4, 12, false), InlineData(4, 13, true), InlineData(5, 13, false)]
    public void The_set_aside_copy_is_deleted_after_installing_a_later_snapshot_of_the_same_term(uint term, ulong index, bool contains)
    {
        var next = Started(WithCorruptSnapshot(), RecoveryResult.Corrupt);
        next.Recovery.SetAside.Installed(new(new(index), new(term), Chain: 1));
        Assert.Equal(contains, Deletes(next, flushed: 20));
    }

    [Fact]
    public void A_set_aside_copy_with_a_corrupt_manifest_is_never_deleted_automatically()
    {
        var folder = WithCorruptSnapshot();
        Started(folder, RecoveryResult.Corrupt).Disk.Flip(DiskFileKind.SetAsideManifest, 0, 0);
        var next = Started(folder, RecoveryResult.Recovered);
        next.Recovery.SetAside.Applied(folder.Last);
        Assert.False(Deletes(next, flushed: 12));
    }

    [Fact]
    public void A_second_corruption_during_a_repair_adds_files_to_the_set_aside_copy_without_overwriting_any()
    {
        var folder = TenEntries(segmentBytes: 8280);
        Rot(folder, 1, segment: 5);
        var before = folder.Disk.Contents();
        Started(folder, RecoveryResult.Corrupt);
        Rot(Started(folder, RecoveryResult.Corrupt).Append(4, "e").Rest(), 1, segment: 11);
        Assert.Equal(folder.Last, Started(folder, RecoveryResult.Corrupt).Recovery.SetAside.End);
        var copy = SetAsideOf(folder.Disk);
        Assert.True(copy.Has(DiskFileKind.Journal, 11));
        copy.Remove(DiskFileKind.Journal, 11);
        Assert.Equal(before, copy.Contents());
    }

    [Fact]
    public void A_leftover_set_aside_copy_blocks_the_next_repair()
    {
        var folder = TenEntries();
        Rot(folder, 5);
        var next = Started(Started(folder, RecoveryResult.Corrupt).Append(5, "E", "F").Rest(), RecoveryResult.Recovered);
        next.Superblock.Write(next.Superblock.State, next.Effects);
        Rot(next.Settle(), 1, segment: 2);
        var before = folder.Disk.Contents();
        Assert.Contains("Move that directory out of", Started(folder, RecoveryResult.Refused).Recovery.Refusal);
        Assert.Equal(before, folder.Disk.Contents());
        foreach (var (kind, number) in folder.Disk.Files.Where(static file => file.Kind >= DiskFileKind.SetAsideSuperblock))
            folder.Disk.Remove(kind, number);
        Started(folder, RecoveryResult.Corrupt);
    }
}
