using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Storage;
using Quorate.Tests.Import;
using Quorate.Tests.Kits;
using Quorate.Tests.Storage;

namespace Quorate.Tests.FolderTools;

/// <summary>Tests point-in-time recovery: how much history a data directory retains, and backups of the state at an earlier zxid.</summary>
public sealed class UndoTests
{
    private static readonly Limits Small = new() { LogRingBytes = 4 << 20, LogRingEntries = 256 };

    [Fact]
    public void Taking_backups_does_not_change_how_much_log_history_is_retained() => Gen.Bool.Array[1, 90].Sample(static backups =>
    {
        var settings = new Settings { SegmentBytes = 4096, SnapshotEveryEntries = 20, SnapshotsKept = 2 };
        var with = SoloWorld.Serving(settings, Small);
        var without = SoloWorld.Serving(settings, Small);
        WorldClient[] clients = [with.Client(), without.Client()];
        foreach (var takesBackup in backups)
        {
            foreach (var client in clients)
                client.Set("/", new('x', 500)).Call();
            if (takesBackup)
                BackUp(with);
        }
        Assert.Equal(HistoryOf(without), HistoryOf(with));
        Assert.InRange(with.Disk.Files.Count() - without.Disk.Files.Count(), 0, 1);
        var digest = with.Server.Machine.ContentDigest;
        Assert.Equal(digest, with.CrashAndRestart(static () => false).Server.Machine.ContentDigest);
    });

    [Fact]
    public void A_point_in_time_backup_has_the_state_at_its_zxid_and_restores_into_an_unused_higher_term() =>
        Gen.Select(Gen.Int[0, 7].Array[1, 14], Gen.Int[0, 1000]).Sample(static (steps, choice) =>
        {
            var world = SoloWorld.Serving(new() { SnapshotsKept = 15 }, Small);
            world.Execute(OperatorRequest.Snapshot);
            var client = world.Client();
            var states = new List<(Zxid Zxid, Digest Digest)>();
            foreach (var step in steps)
            {
                if (step == 0)
                    client = world.KillAndRestart().Client();
                else if (step == 1)
                    world.Execute(OperatorRequest.Snapshot);
                else if (step == 2)
                    BackUp(world);
                else if (client.Ephemeral($"/{step}").Call().EndsWith("NodeExists", StringComparison.Ordinal))
                    client.Delete($"/{step}").Call();
                states.Add((world.Server.Machine.Zxid, world.Server.Machine.ContentDigest));
            }
            var (zxid, digest) = states[choice % states.Count];
            var backup = BackupAt(world, zxid);
            Assert.Equal((zxid, digest), (backup.Machine.Zxid, backup.Machine.ContentDigest));

            var newest = world.Server.Machine.Zxid.Epoch;
            Assert.Equal(newest, backup.Summary!.NewestTerm);
            Assert.Null(new FolderRestore(backup, seed: 1, world.Now.Wall, keepsSessions: true).Cutover);
            Assert.True(new FolderRestore(backup, seed: 1, world.Now.Wall).Cutover!.Term > newest);
            Assert.Equal(0, backup.Machine.Tree.EphemeralCount);
        });

    [Fact]
    public void Inspecting_at_a_zxid_missing_from_the_history_fails_and_names_the_nearest_available_zxids()
    {
        var world = SoloWorld.Serving(new() { SnapshotsKept = 1 });
        world.KillAndRestart().Client();
        world.Execute(OperatorRequest.Snapshot);
        world.KillAndRestart().Client();
        Assert.StartsWith("The history begins at zxid 0x200000001,", RefusalAt(0x1_0000_0000), StringComparison.Ordinal);
        Assert.Null(RefusalAt(0x2_0000_0001));
        Assert.EndsWith("It goes from 0x200000001 to 0x300000000.", RefusalAt(0x2_0000_0002), StringComparison.Ordinal);
        Assert.StartsWith("The history ends at zxid 0x300000001,", RefusalAt(0x3_0000_0002), StringComparison.Ordinal);

        string? RefusalAt(long zxid) => Inspect(world, new(new Zxid(zxid))).Refusal;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_point_in_time_backup_ignores_corruption_before_its_snapshot_or_after_its_zxid(bool hasOlderSnapshot)
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        var first = world.Server.Machine.Zxid;
        if (hasOlderSnapshot)
            world.Execute(OperatorRequest.Snapshot);
        client.Create("/early").Call();
        world.Execute(OperatorRequest.Snapshot);
        client.Create("/wanted").Call();
        var wanted = world.Server.Machine.Zxid;
        client.Create("/late").Call();
        client.Create("/witness").Call();
        var segment = world.Disk.Files.Single(static file => file.Kind == DiskFileKind.Journal).Number;
        var journal = world.Disk[DiskFileKind.Journal, segment];
        journal[journal.AsSpan().IndexOf("/early"u8)] ^= 1;
        journal[journal.AsSpan().IndexOf("/late"u8)] ^= 1;
        world.Disk[DiskFileKind.Journal, segment] = journal;
        Assert.NotNull(Inspect(world, new()).Refusal);
        Assert.Equal(first, BackupAt(world, first).Summary!.Zxid);
        Assert.Equal(wanted, BackupAt(world, wanted).Summary!.Zxid);
        var history = Inspect(world, new(new ZnodeHistory("/early"))).History!;
        Assert.Equal(HistoryEventKind.Present, Assert.Single(history.Events!).Kind);
    }

    [Fact]
    public void The_history_of_a_subtree_excludes_its_siblings()
    {
        var world = SoloWorld.Serving();
        world.Client().Create("/before").Create("/a").Create("/a/child").Create("/after").SendAll();
        var history = new ZnodeHistory("/a");
        history.Begin(world.Server.Machine);
        Assert.Equal(["/a", "/a/child"], history.Events!.Select(static present => present.Path));
    }

    [Theory]
    [InlineData(Kernel.StateMachine.CommandCodec.HeaderLength)]
    [InlineData(3)]
    public void An_unappliable_log_entry_is_reported_and_the_preceding_state_can_be_backed_up(int length)
    {
        var world = SoloWorld.Serving();
        world.Client().Create("/kept").Call();
        var last = world.Server.Machine.Zxid;
        var digest = world.Server.Machine.ContentDigest;
        var segment = world.Disk.Files.Single(static file => file.Kind == DiskFileKind.Journal).Number;
        world.Disk[DiskFileKind.Journal, segment] =
            WithFatalEntry(world.Disk[DiskFileKind.Superblock], segment, world.Disk[DiskFileKind.Journal, segment], length);
        Assert.Contains($"--zxid {last} ", Inspect(world, new()).Refusal, StringComparison.Ordinal);
        Assert.NotNull(Inspect(world, new(new Zxid(last.Value + 1))).FailedEntry);
        Assert.Equal(digest, BackupAt(world, last).Machine.ContentDigest);
        world.KillAndRestart().Settle();
        Assert.Contains("is intact, but cannot be applied", world.Server.Failure, StringComparison.Ordinal);
    }

    [Fact]
    public void An_offline_backup_of_an_intact_data_directory_can_be_restored_with_its_sessions()
    {
        var world = SoloWorld.Serving();
        world.Client().Ephemeral("/lock").Call();
        var backup = OfflineBackup(world, new());
        Assert.Null(new FolderRestore(backup, seed: 1, world.Now.Wall, keepsSessions: true).Refusal);
        Assert.Equal(1, backup.Machine.Tree.EphemeralCount);
    }

    [Fact]
    public void An_offline_backup_records_the_members_term_even_if_no_log_entry_has_that_term()
    {
        var world = SoloWorld.Serving();
        var term = world.Server.Raft.Term.Next;
        var folder = new StorageHarness(world.Disk).Restarted();
        folder.Superblock.Write(folder.Superblock.State with { Term = term }, folder.Effects);
        folder.Settle();
        Assert.Equal(term, OfflineBackup(world, new()).Summary!.NewestTerm);
    }

    /// <summary>
    /// Returns a copy of the given journal segment with an extra entry that has valid checksums but a command that no server can apply.
    /// </summary>
    internal static byte[] WithFatalEntry(byte[] superblock, ulong number, byte[] segment, int length)
    {
        var diskId = DataFolderReport.Superblock(superblock)[0].State.DiskId;
        var last = DataFolderReport.Segment(number, diskId, segment).Records[^1];
        var (index, term, previous) = last.Position;
        var body = new byte[length];
        body[0] = byte.MaxValue;
        var chain = Chain.Next(previous, index.Next, term, last.Time, body);
        var record = new byte[JournalRecord.SizeOf(length)];
        JournalRecord.Write(record, new(index.Next, term, last.Time, index, chain, length, Crc32C.Of(body), index), body);
        JournalRecord.Seal(record, number, index, JournalRecord.SaltOf(diskId));
        return [.. segment.AsSpan(0, (int)(last.Offset + last.Bytes)), .. record];
    }

    private static void BackUp(SoloWorld world)
    {
        world.Execute(OperatorRequest.Backup);
        Assert.Equal(BackupStage.Ready, world.Server.Backup.Stage);
        world.Execute(OperatorRequest.EndBackup);
    }

    private static List<Zxid> HistoryOf(SoloWorld world) =>
        Inspect(world, new(new ZnodeHistory("/"))).History!.Events!.ConvertAll(static change => change.Zxid);

    private static BackupReader BackupAt(SoloWorld world, Zxid zxid) => OfflineBackup(world, new(zxid));

    private static BackupReader OfflineBackup(SoloWorld world, FolderInspection inspection)
    {
        var backup = new FolderBackup(Inspect(world, inspection), world.Now.Wall);
        var disk = new CrashingDisk();
        Run(disk, backup.Begin, (ticket, outcome, _, next) => backup.Completed(ticket, outcome, next));
        return Backups.Read([.. backup.Header, .. disk[DiskFileKind.Snapshot, 1]]);
    }

    private static FolderInspection Inspect(SoloWorld world, FolderInspection inspection)
    {
        Run(world.Disk, inspection.Begin, inspection.Completed);
        return inspection;
    }

    private static void Run(CrashingDisk disk, Action<Effects> begin, MemoryFolder.DiskCompletion completed)
    {
        var effects = new Effects();
        begin(effects);
        for (disk.Take(effects); disk.Waiting > 0; disk.Take(effects))
        {
            var (ticket, outcome, bytes) = disk.Perform();
            completed(ticket, outcome, bytes, effects);
        }
    }
}
