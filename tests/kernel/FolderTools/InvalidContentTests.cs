using System.Buffers.Binary;
using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Kernel.Importing;
using Quorate.Kernel.Members;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;
using Quorate.Kernel.Trees;
using Quorate.Tests.Import;
using Quorate.Tests.Kits;

namespace Quorate.Tests.FolderTools;

/// <summary>Tests the handling of backups, snapshots and imported files that have valid checksums but invalid contents.</summary>
public class InvalidContentTests
{
    private const byte SessionTag = 3, MembershipTag = 4;
    private const int IndexAt = 1, TermAt = 9, AclAt = 1, OwnerAt = 45;

    private static readonly Dictionary<string, Action<List<byte[]>>> Flaws = new()
    {
        ["a record is empty"] = static records => records.Add([]),
        ["the unknown tag 9"] = static records => records.Add([9]),
        ["the unknown tag 31"] = static records => records.Add([31]),
        ["the tag 1 has only 3 bytes"] = static records => records.Add([1, 0, 0]),
        ["the tag 2 has only 3 bytes"] = static records => records.Add([2, 0, 0]),
        ["the tag 3 has only 3 bytes"] = static records => records.Add([3, 0, 0]),
        ["the tag 4 has only 3 bytes"] = static records => records.Add([4, 0, 0]),
        ["the state belongs to a different entry"] = static records => records[0][IndexAt] ^= 1,
        ["belongs to a different entry"] = static records => records[0][TermAt] ^= 1,
        ["the membership is malformed"] = static records => records.Add([MembershipTag, .. new byte[20]]),
        ["a session has the id 0"] = static records => records.Add([SessionTag, .. new byte[48]]),
        ["two sessions have the same id"] = static records => records.Add(records.Single(static record => record[0] == SessionTag)),
        ["an ACL record is malformed"] = static records => records.Add([ZnodeRecord.AclTag, 0, 0, 0, 1]),
        ["a znode record is malformed"] = static records => records.Add(Znode(records, "/second")[..^1]),
        ["a znode's ACL is missing"] = static records => Znode(records, "/second")[AclAt] = 1,
        ["the root is missing"] = static records => records.RemoveAll(static record => record[0] == ZnodeRecord.Tag),
        ["there are two roots"] = static records => records.Add(records.Find(static record => record[0] == ZnodeRecord.Tag)!),
        ["two znodes have the same path"] = static records => records.Add(Znode(records, "/second")),
        ["a znode's path is malformed"] = static records => Rename(records, "/second", "//econd"),
        ["a znode's parent is missing"] = static records => Rename(records, "/second", "/se/ond"),
        ["an ephemeral znode has children"] = static records => Znode(records, "/first")[OwnerAt] = 1,
        ["a system znode is missing"] = static records => records.Remove(Znode(records, "/zookeeper/quota")),
        ["is not persistent"] = static records => Znode(records, "/zookeeper/config")[OwnerAt] = 1,
    };

    public static TheoryData<string> FlawNames => [.. Flaws.Keys];

    [Theory]
    [MemberData(nameof(FlawNames))]
    public void A_backup_with_an_invalid_record_is_rejected_with_a_specific_error(string flaw)
    {
        var reader = Backups.Read(Forged(BackupOf(Populated()), BackupReader.HeaderBytes, Flaws[flaw]));
        Vectors.Says("is intact, but its content is invalid", reader.Refusal);
        Vectors.Says(flaw, reader.Refusal);
        Assert.Null(reader.Summary);
    }

    [Theory]
    [InlineData(1, 0, "znode.Ordinal > ordinal")]
    [InlineData(long.MaxValue, 0, "no room for further siblings")]
    [InlineData(100, 0x1234, "has ephemerals but is not open")]
    public void A_backup_whose_state_fails_the_consistency_check_is_rejected(long ordinal, long owner, string flaw)
    {
        var world = Populated();
        Assert.Null(Backups.Read(BackupOf(world)).Refusal);
        world.Client().Create("/later").Call();
        var tree = world.Server.Machine.Tree;
        var slot = tree.Insert(new() { Parent = Tree.Root, Owner = owner }, "/forged"u8, [], dataIsNull: true);
        tree.SetStat(slot, tree.ZnodeOf(slot) with { Ordinal = ordinal });
        Vectors.Says(flaw, Backups.Read(BackupOf(world)).Refusal);
    }

    [Fact]
    public void Reading_a_backup_drops_orphaned_lock_znodes_that_an_earlier_build_imported()
    {
        var world = Populated();
        var lockNode = new Znode { Parent = Tree.Root, Owner = unchecked((long)0xffa2_f0c5_d123_0001) };
        world.Server.Machine.Tree.Insert(lockNode, "/dead"u8, [], dataIsNull: true);
        var backup = Backups.Read(BackupOf(world));
        Assert.Null(backup.Refusal);
        Assert.Equal(Tree.None, backup.Machine.Tree.Find("/dead"u8));
    }

    [Fact]
    public void A_backup_at_the_maximum_log_index_is_rejected()
    {
        var machine = new Machine(hashKey: 1);
        machine.MoveTo(new(LogIndex.Max, new(1), default), Zxid.Zero);
        var (disk, effects) = (new MemoryDisk(), new Effects());
        var snapshot = new OfflineSnapshot(machine, new());
        snapshot.Begin(number: 1, chain: 0, effects);
        disk.Run(effects, (ticket, outcome, _, next) => snapshot.Completed(ticket, outcome, next));
        BackupHeader.Read(BackupOf(Populated()), FormatVersion.Newest, out var other);
        var header = other! with { Snapshot = snapshot.Pointer, SnapshotBytes = snapshot.Bytes, Digest = snapshot.Digest };
        Vectors.Says("no room for further entries", Backups.Read([.. header.Write(), .. Backups.FileOf(disk, 1)]).Refusal);
    }

    [Fact]
    public void A_server_with_an_invalid_snapshot_starts_from_an_older_one()
    {
        var world = Populated();
        world.Execute(OperatorRequest.Snapshot);
        world.Client().Create("/later").Call();
        world.Execute(OperatorRequest.Snapshot);
        var digest = world.Server.Machine.ContentDigest;
        var newest = world.Disk.Files.Where(static file => file.Kind == DiskFileKind.Snapshot).Max(static file => file.Number);
        world.Disk[DiskFileKind.Snapshot, newest] = Forged(world.Disk[DiskFileKind.Snapshot, newest], 0, Flaws["a record is empty"]);

        world.KillAndRestart().Settle();

        Assert.Equal(ServerState.Serving, world.Server.State);
        Assert.Equal(digest, world.Server.Machine.ContentDigest);
    }

    [Fact]
    public void An_import_refuses_a_path_that_begins_with_two_slashes()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        var log = new LogFile().Create(1, "//a", parentCversion: 1).Bytes();
        Vectors.Says("its content is invalid", Vectors.Import(new() { ["snapshot.0"] = snapshot.Bytes(), ["log.1"] = log }).Error);
        snapshot.Node("//a");
        Vectors.Says("has an invalid path", Vectors.Import(new() { ["snapshot.0"] = snapshot.Bytes() }).Error);
    }

    [Fact]
    public void Import_rejects_a_ZooKeeper_snapshot_with_an_inconsistent_tree()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        snapshot.Node("/a", czxid: -5);
        Vectors.Says("their tree is inconsistent", Vectors.Import(new() { ["snapshot.0"] = snapshot.Bytes() }).Error);
    }

    /// <summary>
    /// All of these occur in real snapshots: ZooKeeper writes children in any order, siblings created by one multi share a czxid, and
    /// ZooKeeper 3.4 allowed U+007F in znode names.
    /// </summary>
    [Fact]
    public void Import_accepts_unordered_siblings_shared_czxids_and_legacy_znode_names()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        snapshot.Node("/late", czxid: 3);
        snapshot.Node("/twin", czxid: 2);
        snapshot.Node("/other-twin", czxid: 2);
        snapshot.Node("/\u007f", czxid: 1);
        Assert.Null(Vectors.Import(new() { ["snapshot.3"] = snapshot.Bytes() }).Error);
    }

    [Fact]
    public void A_journal_entry_is_rejected_if_its_imported_transaction_belongs_at_another_index()
    {
        var log = new ZooKeeperLog("log.1", Vectors.Bytes("log.1"));
        Assert.True(log.MoveNext());
        var command = new Command { Kind = CommandKind.Imported, Body = log.Current.Transaction };
        var body = new byte[CommandCodec.Length(command)];
        CommandCodec.Write(body, command, default);
        var position = Chain.PositionOf(log.Current.Header.Zxid);
        var entry = new JournalEntry { Index = position.Index, Term = position.Term };
        EntryChecks.Require(entry, body, entry.Term);

        var misplaced = entry with { Index = entry.Index.Next };
        var error = Assert.Throws<InvalidContentException>(() => EntryChecks.Require(misplaced, body, entry.Term));
        Vectors.Says("out of place", error.Message);
    }

    private static SoloWorld Populated()
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        foreach (var path in (string[])["/first", "/second", "/first/child"])
            client.Create(path).Call();
        return world;
    }

    private static byte[] BackupOf(SoloWorld world)
    {
        world.Execute(OperatorRequest.Backup);
        byte[] backup = [.. world.Server.Backup.HeaderBytes, .. world.Disk[DiskFileKind.Snapshot, world.Server.Backup.Snapshot]];
        world.Execute(OperatorRequest.EndBackup);
        return backup;
    }

    /// <summary>
    /// Returns a copy of the file with <paramref name="change"/> applied to its snapshot records and the checksums recomputed. The snapshot
    /// must have a single content chunk.
    /// </summary>
    private static byte[] Forged(byte[] file, int snapshotAt, Action<List<byte[]>> change)
    {
        var start = snapshotAt + (int)DataFolderReport.ChunkBytes(file.AsSpan(snapshotAt));
        SnapshotChunk.Read(file.AsSpan(start), out var chunk);
        var end = start + SnapshotChunk.HeaderBytes + chunk.PayloadBytes;
        var records = new List<byte[]>();
        for (var at = start + SnapshotChunk.HeaderBytes; at < end; at += sizeof(int) + records[^1].Length)
            records.Add(file.AsSpan(at + sizeof(int), BinaryPrimitives.ReadInt32LittleEndian(file.AsSpan(at))).ToArray());

        change(records);

        byte[] payload = [.. records.SelectMany(static record => BitConverter.GetBytes(record.Length).Concat(record))];
        var header = new byte[SnapshotChunk.HeaderBytes];
        (chunk with { PayloadBytes = payload.Length, PayloadChecksum = Crc32C.Of(payload) }).Write(header);
        return [.. file[..start], .. header, .. payload, .. file[end..]];
    }

    private static byte[] Znode(List<byte[]> records, string path) =>
        records.Single(record => record[0] == ZnodeRecord.Tag && record.AsSpan().IndexOf(Encoded(path)) >= 0);

    private static void Rename(List<byte[]> records, string path, string pathOfSameLength)
    {
        var record = Znode(records, path);
        Encoded(pathOfSameLength).CopyTo(record, record.AsSpan().IndexOf(Encoded(path)));
    }

    private static byte[] Encoded(string path) => new JuteBytes().Text(path).ToArray();
}
