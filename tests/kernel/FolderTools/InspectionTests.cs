using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;
using Quorate.Kernel.Wire;
using Quorate.Tests.Kits;
using Quorate.Tests.Storage;

namespace Quorate.Tests.FolderTools;

/// <summary>
/// Tests that offline inspection of a data directory finds the same state as server recovery would, and modifies no files.
/// </summary>
public class InspectionTests
{
    private static readonly Settings SmallSegments = new() { SegmentBytes = 12_288, SnapshotsKept = 2 };

    [Fact]
    public void Offline_inspection_finds_the_same_state_as_the_running_server()
    {
        var world = ServerWithHistory();
        var inspection = Inspect(world.Disk);
        var state = inspection.State!;
        Assert.Equal((world.Server.Machine.Digest, world.Server.Machine.AppliedIndex), (state.Digest, state.Index));
        Assert.Equal((world.Server.ZnodeCount, 1, 2), (state.Znodes, state.Ephemerals, state.Sessions));
        Assert.Equal(state.Znodes, ZnodesOf(inspection).Count);
        Assert.Equal(["/", "/zookeeper"], ZnodesOf(inspection).Take(2).Select(znode => znode.Path));
        var ephemeral = Assert.Single(ZnodesOf(inspection), znode => znode.Stat.EphemeralOwner != SessionId.None);
        Assert.Equal("/n/e", ephemeral.Path);
        Assert.Equal(1, inspection.Sessions.Single(session => session.Id == ephemeral.Stat.EphemeralOwner).Ephemerals);
        Assert.Null(inspection.Refusal);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void The_export_of_a_sole_member_is_complete_unless_its_disk_is_outdated(bool isOutdated)
    {
        var folder = new StorageHarness(SoloWorld.Serving().Disk).Restarted();
        folder.Superblock.Write(folder.Superblock.State with { IsOutdated = isOutdated }, folder.Effects);
        folder.Settle();
        Assert.Equal(!isOutdated, new FolderExport(Inspect(folder.Disk), default).Summary!.IsComplete);
    }

    [Fact]
    public void Inspecting_an_empty_data_directory_succeeds_and_finds_no_state()
    {
        var inspection = Inspect(new());
        Assert.True(inspection.IsDone);
        Assert.Null(inspection.Refusal);
        Assert.Null(inspection.State);
        Assert.Empty(ZnodesOf(inspection));
    }

    /// <summary>
    /// Whichever sectors are corrupt, inspection rejects the data directory if and only if server startup does, and never throws.
    /// </summary>
    [Fact]
    public void Inspection_reports_the_same_corruption_errors_as_server_startup()
    {
        var history = ServerWithHistory();
        history.Disk.Kill();
        var sectors = history.Disk.Files
            .SelectMany(file => Enumerable.Range(0, history.Disk[file.Kind, file.Number].Length / CrashingDisk.SectorBytes + 1)
                .Select(sector => (file.Kind, file.Number, Sector: sector)))
            .ToArray();
        Gen.Int[0, sectors.Length - 1].Array[1, 2].Sample(corrupt =>
        {
            var disk = history.Disk.Copy();
            foreach (var (kind, number, sector) in corrupt.Select(at => sectors[at]))
                disk.Flip(kind, number, sector);
            var inspection = Inspect(disk);
            var world = new SoloWorld(SmallSegments, disk: disk).Start();
            Assert.Equal(world.Server.State == ServerState.Failed, inspection.Refusal is not null);
            if (inspection.Refusal is { } refusal)
                Assert.Equal(world.Server.Failure, refusal);
            else
                Assert.Equal(world.Server.ZnodeCount, inspection.State!.Znodes);
        }, iter: 400);
    }

    [Fact]
    public void Inspection_recovers_the_state_up_to_a_corrupt_journal_record()
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        for (var i = 0; i < 20; i++)
            client.Create($"/n{i}").SendAll();
        world.Wait(1);
        var records = Segment(world.Disk, 1).Records;
        var victim = records[^5];
        Flip(world.Disk, 1, victim.Offset + 70);
        var inspection = Inspect(world.Disk);
        Assert.Contains($"offset {victim.Offset}", inspection.Refusal, StringComparison.Ordinal);
        Assert.Equal(records[^6].Position.Index, inspection.State!.Index);
        var statuses = Worth(world.Disk, inspection).ClassifyRecords(Segment(world.Disk, 1));
        Assert.Equal(records.Count, statuses.Length);
        Assert.Equal(records.Count - 5, Array.FindIndex(statuses, classifier => classifier != RecordStatus.Valid));
        Assert.Equal(RecordStatus.Corrupt, Assert.Single(statuses, classifier => classifier != RecordStatus.Valid));
    }

    [Fact]
    public void Inspection_reports_a_torn_tail_as_torn_not_corrupt_and_as_superseded_after_a_restart()
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        client.Create("/a").SendAll();
        world.Wait(1);
        world.SlowDisk = true;
        client.Create("/b", new string('b', 2000)).SendAll();
        var sector = 0;
        while (world.Disk.Waiting > 0 && !IsFlush(world.Disk))
            world.Disk.Perform();
        world.Disk.Crash(keeps: () => ++sector % 3 != 2);
        var inspection = Inspect(world.Disk);
        Assert.Null(inspection.Refusal);
        Assert.NotNull(inspection.TornAt);
        Assert.Contains(RecordStatus.Torn, Worth(world.Disk, inspection).ClassifyRecords(Segment(world.Disk, 1)));
        Assert.DoesNotContain(RecordStatus.Corrupt, Worth(world.Disk, inspection).ClassifyRecords(Segment(world.Disk, 1)));

        world.SlowDisk = false;
        world.Start();
        world.Client().Create("/c").SendAll();
        world.Wait(1);
        inspection = Inspect(world.Disk);
        Assert.Null(inspection.TornAt);
        var statuses = Worth(world.Disk, inspection).ClassifyRecords(Segment(world.Disk, 1));
        Assert.Equal(RecordStatus.Superseded, statuses[^1]);
        Assert.DoesNotContain(RecordStatus.Corrupt, statuses);
    }

    [Fact]
    public void Inspection_reports_the_command_and_path_of_each_journal_record()
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        client.Create("/a").Set("/a", "x").Delete("/a").Multi((OpCode.Create, Made), (OpCode.Check, Checked)).CloseSession().SendAll();
        var file = world.Disk[DiskFileKind.Journal, 1];
        var commands = Segment(world.Disk, 1).Records.Select(record => CommandReport.Of(DataFolderReport.Body(file, record))!).ToArray();
        Assert.Equal(
            ["NoOp ", "Limits ", "CreateSession ", "Create /a", "SetData /a", "Delete /a", "Multi Create /m, Check /m", "CloseSession "],
            commands.Select(command => $"{command.Op?.ToString() ?? command.Kind.ToString()} {command.Path}"));
        Assert.All(commands[3..], command => Assert.Equal(client.Session, command.Session.Value));
        Assert.Equal([1UL, 2UL, 3UL, 4UL, 5UL], commands[3..].Select(command => command.Sequence));

        static void Made(JuteWriter w)
        {
            RequestFrames.Text(w, "/m");
            RequestFrames.Text(w, "d");
            RequestFrames.Open(w);
            w.Int(0);
        }

        static void Checked(JuteWriter w)
        {
            RequestFrames.Text(w, "/m");
            w.Int(0);
        }
    }

    /// <summary>Creates a server with segments, snapshots, sessions and an ephemeral znode.</summary>
    private static SoloWorld ServerWithHistory()
    {
        var world = SoloWorld.Serving(SmallSegments);
        var (client, other) = (world.Client(timeout: 40_000), world.Client(timeout: 40_000));
        client.Create("/n").SendAll();
        for (var i = 0; i < 60; i++)
        {
            other.Create($"/n/{i}", new string('d', 100)).SendAll();
            if (i % 25 == 24)
                world.Execute(OperatorRequest.Snapshot);
        }
        client.Ephemeral("/n/e").SendAll();
        world.Wait(1);
        return world;
    }

    private static FolderInspection Inspect(CrashingDisk disk)
    {
        var before = disk.Contents();
        var (inspection, effects) = (new FolderInspection(), new Effects());
        inspection.Begin(effects);
        for (disk.Take(effects); disk.Waiting > 0; disk.Take(effects))
        {
            var (ticket, outcome, bytes) = disk.Perform();
            inspection.Completed(ticket, outcome, bytes, effects);
            for (var i = 0; i < effects.Count; i++)
                Assert.True(effects[i].Kind is EffectKind.DiskRead or EffectKind.DiskList);
        }
        Assert.True(inspection.IsDone);
        Assert.Equal(before, disk.Contents());
        return inspection;
    }

    private static JournalSegmentReport Segment(CrashingDisk disk, ulong number) => DataFolderReport.Segment(
        number, DataFolderReport.Superblock(disk[DiskFileKind.Superblock])[0].State.DiskId, disk[DiskFileKind.Journal, number]);

    private static JournalClassifier Worth(CrashingDisk disk, FolderInspection inspection) => new(
        [.. disk.Files.Where(file => file.Kind == DiskFileKind.Journal).Select(file => Segment(disk, file.Number))],
        firstSegment: 0, namedSegment: 0, inspection.State!.Index, inspection.TornAt);

    private static void Flip(CrashingDisk disk, ulong segment, long offset)
    {
        var bytes = disk[DiskFileKind.Journal, segment];
        bytes[offset] ^= 1;
        disk[DiskFileKind.Journal, segment] = bytes;
    }

    private static bool IsFlush(CrashingDisk disk) => disk.Next.Kind == EffectKind.DiskFlush;

    private static List<ZnodeReport> ZnodesOf(FolderInspection inspection)
    {
        List<ZnodeReport> znodes = [];
        for (var znode = inspection.ZnodeAfter(null); znode is { } found; znode = inspection.ZnodeAfter(found))
            znodes.Add(found);
        return znodes;
    }
}
