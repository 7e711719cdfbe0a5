using CsCheck;
using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Kernel.Importing;
using Quorate.Kernel.Trees;
using Quorate.Tests.FolderTools;

namespace Quorate.Tests.Import;

/// <summary>Tests the export to ZooKeeper's snapshot format by importing the result again and comparing it with the original.</summary>
public class ExportTests
{
    private const long Owner = 0x100000000000001;

    private static readonly long[] Owners = [0, 0, Owner, EphemeralType.Container, EphemeralType.Ttl(86_400_000)];

    /// <summary>
    /// Generates a random tree as a list of znodes. <c>Parent</c> selects an earlier znode, and <c>Number</c> determines the znode's name,
    /// zxids and versions.
    /// </summary>
    private static readonly Gen<(int Parent, int Owner, string? Data, int Acl, int Number)[]> Znodes = Gen.Select(
        Gen.Int[0, 20], Gen.Int[0, Owners.Length - 1], Gen.String[0, 50].Null(), Gen.Int[-1, 3], Gen.Int[0, int.MaxValue]).Array[0, 20];

    [Fact]
    public void Importing_and_then_exporting_preserves_the_tree_and_the_sessions() => Znodes.Sample(znodes =>
    {
        var (files, before) = Recorded(Snapshot(znodes));
        var export = new FolderExport(Imported(files), default);
        var after = Read(export);
        Assert.Equal(Vectors.Lines(before)[1..], Vectors.Lines(after)[1..]);
        Assert.Equal(before.Digest, after.Digest);
        Assert.Equal(export.Summary!.LastZxid, after.LastZxid);
        Assert.Equal(
            (before.Count, before.SessionCount, before.EphemeralCount),
            (export.Summary.Znodes, export.Summary.Sessions, export.Summary.Ephemerals));
        Assert.Equal(before.Nodes.Count(static node => (node.Owner >>> 56) == 0xff), export.Summary.TtlZnodes);
    }, iter: 500);

    [Fact]
    public void Data_recorded_by_ZooKeeper_is_exported_unchanged()
    {
        var files = Vectors.Names.ToDictionary(name => name, Vectors.Bytes);
        var before = Vectors.Import(files).Tree!;
        var export = new FolderExport(Imported(files), default);
        Assert.Equal(Vectors.Lines(before)[1..], Vectors.Lines(Read(export))[1..]);
        Assert.Equal((1, true), (export.Summary!.Sessions, export.Summary.IsComplete));
    }

    [Fact]
    public void An_export_that_spans_several_chunks_preserves_large_znodes()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        for (var i = 0; i < 5; i++)
            snapshot.Node($"/n{i}", new string((char)('a' + i), 700_000 + i));
        var (files, before) = Recorded(snapshot);
        var export = new FolderExport(Imported(files), default);
        Assert.Equal(Vectors.Lines(before)[1..], Vectors.Lines(Read(export))[1..]);
        Assert.Equal(700_004, export.Summary!.LargestData);
    }

    [Fact]
    public void An_exports_last_zxid_exceeds_the_zxids_that_the_source_cluster_issues_afterwards()
    {
        MemoryDisk[] disks = [new(), new(), new()];
        var time = new ManualTime(DateTimeOffset.UnixEpoch + TimeSpan.FromDays(20_700));
        using var ensemble = MemoryEnsemble.Start(new() { Disk = disks[0], Disks = disks, Time = time }, 3);
        using var client = new RawSession(new ConnectionStream(ensemble.Members[0].Connect()), 30_000);
        client.Create("/a", mode: 1);
        var export = new FolderExport(Backups.Read(Backups.Take(ensemble, 1, disks[1])), time.Now.Wall);
        client.Create("/b");

        var tree = Read(export);
        Assert.True(tree.LastZxid > ensemble.Members[0].Server.Machine.Zxid);
        Assert.True(tree.LastZxid > Zxid.Zero);
        Assert.Empty(tree.Sessions);
        Assert.Null(tree.Find("/a"u8));
        Assert.Equal(
            (1, 1, TimeSpan.FromSeconds(40)), (export.Cutover!.SessionsEnded, export.Cutover.EphemeralsDeleted, export.Cutover.Wait));
        Assert.Null(tree.Find("/b"u8));
        Assert.True(tree.Find("/zookeeper/config"u8)!.Data.IsEmpty);
        Assert.Equal((0, true), (export.Summary!.Sessions, export.Summary.IsComplete));

        // One member's data directory may lack the cluster's latest writes, so an export from it is flagged as incomplete.
        var ofOneMember = new FolderExport(MemoryFolder.Inspect(disks[2]), default);
        Assert.Equal((false, TimeSpan.FromSeconds(60)), (ofOneMember.Summary!.IsComplete, ofOneMember.Cutover!.Wait));
    }

    [Fact]
    public void An_export_keeps_or_drops_each_session_together_with_its_ephemeral_znodes()
    {
        var snapshot = new SnapshotFile { Sessions = { new(new(Owner), 40_000) } };
        snapshot.SystemNodes(rootCversion: 1, rootPzxid: 7);
        snapshot.Node("/imported", czxid: 7, owner: Owner);
        var disk = Written(Recorded(snapshot).Files);
        using var server = MemoryEnsemble.Start(new() { Disk = disk, Time = new ManualTime(DateTimeOffset.UnixEpoch) });
        using var client = new RawSession(new ConnectionStream(server.Connect()), 20_000);
        client.Create("/own", mode: 1);
        var (seen, backup) = (server.Members[0].Server.Machine.Zxid, Backups.Take(server, 0, disk));

        var export = new FolderExport(MemoryFolder.Inspect(disk), default);
        var tree = Read(export);
        Assert.Equal(new(Owner), Assert.Single(tree.Sessions).Id);
        Assert.NotNull(tree.Find("/imported"u8));
        Assert.Null(tree.Find("/own"u8));
        // Check the summary too, because reading the export back would silently drop an ephemeral znode whose session is missing.
        Assert.Equal(1, export.Summary!.Ephemerals);
        Assert.Equal(TimeSpan.FromSeconds(20), export.Cutover!.Wait);
        // Deleting /own must advance the root's pzxid, so that a surviving session's child watch fires when it reconnects.
        Assert.InRange(tree.Nodes[0].Pzxid.Value, seen.Value + 1, tree.LastZxid.Value);

        // An export from a backup drops even the imported session, which may hold a lock that the backup does not contain.
        export = new(Backups.Read(backup), default);
        Assert.Equal((0, 0), (export.Summary!.Sessions, Read(export).EphemeralCount));
        Assert.Equal(TimeSpan.FromSeconds(40), export.Cutover!.Wait);
    }

    [Fact]
    public void A_new_session_never_gets_the_id_of_an_imported_one()
    {
        var taken = new SessionId(new Zxid(new Term(2), 1).Value);
        var snapshot = new SnapshotFile { Sessions = { new(taken, 40_000) } };
        snapshot.SystemNodes();
        using var server = MemoryEnsemble.Start(
            new() { Disk = Written(Recorded(snapshot).Files), Time = new ManualTime(DateTimeOffset.UnixEpoch) });
        Assert.Equal(taken.Value - 1, server.Members[0].Server.Machine.Zxid.Value);
        Assert.NotNull(Record.Exception(() => new RawSession(new ConnectionStream(server.Connect()), 20_000).Create("/a")));
        using var again = new RawSession(new ConnectionStream(server.Connect()), 20_000);
        Assert.Equal(taken.Value + 1, again.Id.Value);
    }

    [Fact]
    public void An_export_is_rejected_if_the_zxid_epoch_is_too_close_to_its_maximum()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        var export = new FolderExport(Imported(new() { ["snapshot.6fffffff00000000"] = snapshot.Bytes() }), default);
        Vectors.Says("zxids would run out", export.Refusal);
        Assert.Null(export.Summary);
    }

    private static SnapshotFile Snapshot((int Parent, int Owner, string? Data, int Acl, int Number)[] znodes)
    {
        var snapshot = new SnapshotFile
        {
            Sessions = { new(new(Owner), 30_000), new(new(Owner + 1), 4_000) },
            Acls = { [1] = "ip", [2] = "sasl", [3] = "digest" },
        };
        snapshot.SystemNodes(rootCversion: znodes.Length, rootPzxid: 7);
        var parents = new List<string> { "" };
        foreach (var (parent, owner, data, acl, number) in znodes)
        {
            var path = $"{parents[parent % parents.Count]}/n{number}-{parents.Count}";
            snapshot.Node(path, data, czxid: number, mzxid: number + 1L, pzxid: number + 2L, version: number, cversion: number / 2,
                owner: Owners[owner], acl: acl == 0 ? -1 : acl);
            if (Owners[owner] != Owner)
                parents.Add(path);
        }
        return snapshot;
    }

    private static (Dictionary<string, byte[]> Files, ImportedTree Tree) Recorded(SnapshotFile snapshot)
    {
        var files = new Dictionary<string, byte[]> { ["snapshot.100000000"] = snapshot.Bytes() };
        return (files, Vectors.Import(files).Tree!);
    }

    private static ImportedTree Read(FolderExport export)
    {
        var bytes = new List<byte>();
        for (var portion = export.Next(); !portion.IsEmpty; portion = export.Next())
            bytes.AddRange(portion);
        Assert.True(export.Next().IsEmpty);
        var import = Vectors.Import(new() { [export.SnapshotName] = [.. bytes] });
        Assert.Null(import.Error?.ToString());
        return import.Tree!;
    }

    private static FolderInspection Imported(Dictionary<string, byte[]> files) => MemoryFolder.Inspect(Written(files));

    private static MemoryDisk Written(Dictionary<string, byte[]> files)
    {
        var import = new FolderImport(files.Keys, files.Keys, new() { TrustSnapshot = true });
        while (import.Wanted is { } file)
            import.Give(files[file.Name]);
        return MemoryFolder.WriteImport(import);
    }
}
