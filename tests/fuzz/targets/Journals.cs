using Quorate.Kernel.Primitives;
using Quorate.Kernel.Storage;

namespace Quorate.Fuzz;

/// <summary>Fuzzes journal inspection and recovery. Each input record becomes an entry appended to a new server's journal.</summary>
/// <remarks>
/// A record begins with three signed deltas, for the term, the commit index and the time in minutes. The body follows. The target computes
/// valid checksums and chain values, because the simulator already covers invalid ones.
/// </remarks>
internal sealed class Journals : FuzzTarget
{
    private const ulong Segment = 1;
    private const int BodyAt = 3;

    private static readonly DiskFile File = new(DiskFileKind.Journal, Segment);

    public override string Name => "journal";

    public override IEnumerable<byte[]> Seeds() => Conversations.All.Select(static requests =>
    {
        var disk = NewFolder();
        var known = RecordsOf(disk).Count;
        disk.Wipe();
        using var ensemble = SmallServers.Start(disk);
        SmallServers.Connect(ensemble.Members[0], requests);
        ensemble.Advance(2 * SmallServers.Expiry);
        var file = disk.Read(File);
        return Records.Join(RecordsOf(disk).Skip(known).Select(record => (byte[])[0, 0, 0, .. DataFolderReport.Body(file, record)]));
    });

    protected override string? Read(byte[] input)
    {
        var disk = NewFolder();
        Append(disk, Records.Split(input));
        var before = FilesOf(disk);

        var inspection = new FolderInspection(new ZnodeHistory("/"));
        disk.Run(inspection.Begin, inspection.Completed);
        var members = new FolderMembers().Reader;
        disk.Run(members.Begin, members.Completed);

        using var ensemble = TryStart(disk, out var refusal);
        Require((refusal is null) == (inspection.Refusal is null), "The server and the inspection disagree on the journal.");
        if (ensemble is null)
            Require(FilesOf(disk).SequenceEqual(before), "The refusal has changed the folder.");
        else
            SmallServers.Exercise(ensemble);
        return refusal;
    }

    private static MemoryDisk NewFolder()
    {
        var disk = new MemoryDisk();
        SmallServers.Start(disk).Dispose();
        return disk;
    }

    private static MemoryEnsemble? TryStart(MemoryDisk disk, out string? refusal)
    {
        refusal = null;
        try
        {
            return SmallServers.Start(disk);
        }
        catch (InvalidOperationException e) when (e.TargetSite?.DeclaringType == typeof(MemoryEnsemble))
        {
            refusal = e.Message;
            return null;
        }
    }

    private static void Append(MemoryDisk disk, List<byte[]> entries)
    {
        var salt = JournalRecord.SaltOf(DiskIdOf(disk));
        var last = RecordsOf(disk)[^1];
        var (index, term, chain) = last.Position;
        var records = new List<byte>();
        foreach (var entry in entries.Where(static entry => entry.Length >= BodyAt))
        {
            var flushed = index;
            index = index.Next;
            term = new((uint)(term.Value + (sbyte)entry[0]));
            var commit = new LogIndex(index.Value + (ulong)(sbyte)entry[1]);
            var time = new WallTime(last.Time.Milliseconds + (sbyte)entry[2] * 60_000L);
            var body = entry[BodyAt..];
            chain = Chain.Next(chain, index, term, time, body);
            var record = new byte[JournalRecord.SizeOf(body.Length)];
            JournalRecord.Write(record, new(index, term, time, commit, chain, body.Length, Crc32C.Of(body), flushed), body);
            JournalRecord.Seal(record, Segment, flushed, salt);
            records.AddRange(record);
        }
        disk.Run(effects => effects.DiskWrite(new(1), File, last.Offset + last.Bytes, [.. records]), static (_, _, _, _) => { });
    }

    private static IReadOnlyList<JournalRecordReport> RecordsOf(MemoryDisk disk) =>
        DataFolderReport.Segment(Segment, DiskIdOf(disk), disk.Read(File)).Records;

    private static ulong DiskIdOf(MemoryDisk disk) =>
        DataFolderReport.Superblock(disk.Read(new(DiskFileKind.Superblock, 0)))[0].State.DiskId;

    private static byte[] FilesOf(MemoryDisk disk) =>
        [.. disk.Read(new(DiskFileKind.Superblock, 0)), .. disk.Read(new(DiskFileKind.TailMark, 0)), .. disk.Read(File)];
}
