using System.Text;
using CsCheck;
using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Kernel.Importing;
using Quorate.Kernel.Storage;
using Quorate.Kernel.Wire;
using Quorate.Tests.Storage;

namespace Quorate.Tests.Import;

/// <summary>Tests that a server starts from the data directory that an import writes, and serves the imported state.</summary>
public class ImportedFolderTests
{
    private static readonly Dictionary<string, byte[]> Recorded = Vectors.Names.ToDictionary(name => name, Vectors.Bytes);

    [Theory]
    [InlineData("snapshot.0", "log.1", "snapshot.16")]
    [InlineData("snapshot.0", "log.1")]
    [InlineData("log.1")]
    public void A_server_started_after_an_import_serves_the_imported_tree(params string[] names)
    {
        var files = names.ToDictionary(name => name, Vectors.Bytes);
        var tree = Vectors.Import(files, new() { TrustEmpty = true }).Tree!;
        using var server = Serve(Written(files));
        using var session = Connect(server);
        Assert.Equal(ImportedTreeText.Lines(tree).Order(StringComparer.Ordinal), session.Tree().Order(StringComparer.Ordinal));
    }

    [Fact]
    public void An_imported_session_keeps_its_password_and_closing_it_deletes_its_ephemerals()
    {
        var disk = Written(Recorded);
        var tree = Vectors.Import(Recorded).Tree!;
        var known = Assert.Single(tree.Sessions);
        var ephemeral = Encoding.UTF8.GetString(Assert.Single(tree.Nodes, node => node.Session == known.Id).Path.Span);
        using var server = Serve(disk);
        using var stranger = new RawSession(new ConnectionStream(server.Connect()), 30_000, known.Id, [.. "a wrong password"u8]);
        Assert.Equal(0, stranger.TimeoutMilliseconds);
        using var owner = new RawSession(new ConnectionStream(server.Connect()), 30_000, known.Id, ImportedTree.PasswordOf(known.Id));
        Assert.Equal(known.Id, owner.Id);
        Assert.Equal(30_000, owner.TimeoutMilliseconds);
        using var observer = Connect(server);
        Assert.Equal(known.Id, Exists(observer, ephemeral)!.Value.EphemeralOwner);
        owner.Ask(OpCode.CloseSession, _ => { });
        Assert.Null(Exists(observer, ephemeral));
    }

    [Fact]
    public void An_imported_znode_with_a_missing_ACL_is_inaccessible_until_the_superuser_sets_one()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        snapshot.Node("/lost", "secret", czxid: 1, acl: 7);
        snapshot.Node("/unwanted", czxid: 2, acl: 8);
        var import = Import(new() { ["snapshot.2"] = snapshot.Bytes() });
        Vectors.Says("missing from all files: /lost, /unwanted.", Assert.Single(import.Summary!.Notes));

        var time = new ManualTime(DateTimeOffset.UnixEpoch + TimeSpan.FromDays(20_000));
        using var server = MemoryEnsemble.Start(
            new() { Disk = MemoryFolder.WriteImport(import), Time = time, Settings = Kits.ReconfigHelpers.Settings });
        using RawSession client = Connect(server), superuser = Connect(server);
        client.Post(OpCode.GetData, static writer => { RawSession.Path(writer, "/lost"); writer.Bool(false); });
        Assert.Equal(ErrorCode.NoAuth, client.Next().Error);
        client.Post(OpCode.SetAcl, Open);
        Assert.Equal(ErrorCode.NoAuth, client.Next().Error);

        client.Ask(OpCode.Delete, static writer => { RawSession.Path(writer, "/unwanted"); writer.Int(-1); });
        superuser.Authenticate("super:secret");
        superuser.Ask(OpCode.SetAcl, Open);
        Assert.Single(client.Tree("/lost"));

        static void Open(JuteWriter writer)
        {
            RawSession.Path(writer, "/lost");
            ForeignFiles.Acl(writer, "world");
            writer.Int(-1);
        }
    }

    [Fact]
    public void An_imported_session_expires_after_its_timeout_if_its_client_is_silent()
    {
        var time = new ManualTime(DateTimeOffset.UnixEpoch + TimeSpan.FromDays(20_000));
        using var server = MemoryEnsemble.Start(new() { Disk = Written(Recorded), Time = time });
        var known = Assert.Single(Vectors.Import(Recorded).Tree!.Sessions);
        server.Advance(TimeSpan.FromMilliseconds(known.TimeoutMilliseconds - 1));
        using var last = new RawSession(new ConnectionStream(server.Connect()), 30_000, known.Id, ImportedTree.PasswordOf(known.Id));
        Assert.Equal(30_000, last.TimeoutMilliseconds);
        server.Advance(TimeSpan.FromSeconds(61));
        using var late = new RawSession(new ConnectionStream(server.Connect()), 30_000, known.Id, ImportedTree.PasswordOf(known.Id));
        Assert.Equal(0, late.TimeoutMilliseconds);
    }

    [Fact]
    public void After_an_import_zxids_continue_in_the_next_epoch_and_the_tree_survives_a_restart()
    {
        var disk = Written(Recorded);
        var before = Vectors.Import(Recorded).Tree!.LastZxid;
        Stat made;
        List<string> shown;
        using (var server = Serve(disk))
        {
            using var session = Connect(server);
            session.Ask(OpCode.Create, writer => Create(writer, "/after"));
            made = Exists(session, "/after")!.Value;
            shown = session.Tree();
        }
        Assert.True(made.Czxid > before, $"{made.Czxid} is not after {before}");
        Assert.Equal(before.Epoch.Next, made.Czxid.Epoch);
        using var again = Serve(disk);
        using var observer = Connect(again);
        Assert.Equal(shown.Order(StringComparer.Ordinal), observer.Tree().Order(StringComparer.Ordinal));
        observer.Ask(OpCode.Create, writer => Create(writer, "/later"));
        Assert.True(Exists(observer, "/later")!.Value.Czxid > made.Czxid);
    }

    [Fact]
    public void Zxids_after_an_import_use_an_epoch_above_ZooKeepers_currentEpoch()
    {
        using var server = Serve(Written(Recorded, promised: "41\n"));
        using var session = Connect(server);
        session.Ask(OpCode.Create, writer => Create(writer, "/after"));
        Assert.Equal(new Term(42), Exists(session, "/after")!.Value.Czxid.Epoch);
    }

    [Fact]
    public void Import_clears_the_config_znode_and_adds_system_znodes_that_old_ZooKeeper_versions_lack()
    {
        var snapshot = new SnapshotFile();
        snapshot.Node("", cversion: 1);
        snapshot.Node("/zookeeper", cversion: 1);
        snapshot.Node("/zookeeper/config", "server.1=a:1:2:participant\nversion=100000000");
        var import = Import(new() { ["snapshot.0"] = snapshot.Bytes() });
        Vectors.Says("/zookeeper/config", Assert.Single(import.Summary!.Notes));
        using var server = Serve(MemoryFolder.WriteImport(import));
        using var session = Connect(server);
        var lines = session.Tree();
        Assert.Contains(lines, line => line.StartsWith("/zookeeper/config data= acl=31:world:anyone ", StringComparison.Ordinal));
        Assert.Contains(lines, line => line.StartsWith("/zookeeper/quota data= acl=31:world:anyone ", StringComparison.Ordinal));
    }

    [Fact]
    public void Import_orders_children_by_creation_and_keeps_each_sessions_ephemerals()
    {
        var snapshot = new SnapshotFile { Sessions = { new(new(LogFile.Session), 30_000) } };
        snapshot.SystemNodes(rootCversion: 4, rootPzxid: 9);
        foreach (var (name, zxid) in ((string, long)[])[("/b", 5), ("/a", 9), ("/d", 2), ("/c", 7)])
            snapshot.Node(name, czxid: zxid, owner: LogFile.Session);
        using var server = Serve(Written(new() { ["snapshot.9"] = snapshot.Bytes() }));
        using var session = Connect(server);
        var children = session.Ask(OpCode.GetChildren, writer => { RawSession.Path(writer, "/"); writer.Bool(false); });
        Assert.Equal(["zookeeper", "d", "b", "c", "a"], Names(children));
        using var owner = new RawSession(
            new ConnectionStream(server.Connect()), 30_000, new(LogFile.Session), ImportedTree.PasswordOf(new(LogFile.Session)));
        var ephemerals = owner.Ask(OpCode.GetEphemerals, writer => RawSession.Path(writer, "/"));
        Assert.Equal(["/a", "/b", "/c", "/d"], Names(ephemerals).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Import_rejects_an_ephemeral_with_children_and_an_exhausted_epoch_despite_valid_checksums()
    {
        var children = new SnapshotFile { Sessions = { new(new(LogFile.Session), 30_000) } };
        children.SystemNodes();
        children.Node("/eph", owner: LogFile.Session);
        children.Node("/eph/child");
        Vectors.Says("/eph is ephemeral and has children", Import(new() { ["snapshot.0"] = children.Bytes() }).Refusal);

        var high = new SnapshotFile();
        high.SystemNodes();
        Vectors.Says("zxids would run out", Import(new() { ["snapshot.7fffffff00000000"] = high.Bytes() }).Refusal);
    }

    /// <summary>Cuts the power after a random number of disk requests, and loses a random subset of the unflushed sectors.</summary>
    [Fact]
    public void A_power_failure_during_an_import_never_leaves_a_partial_state_that_a_server_would_serve()
    {
        var whole = Recover(Write(new(), int.MaxValue, () => true)).Snapshot;
        Assert.NotEmpty(whole);
        Gen.Int[0, 12].Select(Gen.Int).Sample((requests, seed) =>
        {
            var random = new Random(seed);
            var sink = Recover(Write(new(), requests, () => random.Next(2) == 0));
            Assert.True(sink.Snapshot.Count == 0 || sink.Snapshot.SequenceEqual(whole));
        }, iter: 300);
    }

    [Fact]
    public void A_full_disk_fails_the_import_with_a_no_space_error()
    {
        foreach (var kind in (DiskFileKind[])[DiskFileKind.Snapshot, DiskFileKind.Superblock])
        {
            var disk = new CrashingDisk
            {
                OutcomeOf =
                    effect => effect.Place.File.Kind == kind && effect.Kind == EffectKind.DiskFlush ? DiskOutcome.Full : DiskOutcome.Done,
            };
            var import = Import(Recorded);
            Perform(import, disk, int.MaxValue);
            Assert.False(import.IsDurable);
            Vectors.Says("no space left", import.Failure);
        }
    }

    [Theory]
    [InlineData("world", true), InlineData("digest", true), InlineData("ip", true), InlineData("x509", true)]
    [InlineData("sasl", false), InlineData("custom", false)]
    public void Only_built_in_ACL_schemes_count_as_usable_after_an_import(string scheme, bool isUsable) =>
        Assert.Equal(isUsable, Schemes.IsInLists(Encoding.UTF8.GetBytes(scheme)));

    /// <summary>
    /// Runs recovery on the given disk. Recovery must load a snapshot, report the data directory as empty, or reject the directory.
    /// </summary>
    private static RecordingSink Recover(CrashingDisk disk)
    {
        var folder = new StorageHarness(disk);
        var verdict = folder.Recover();
        Assert.Equal(verdict == RecoveryResult.Recovered, folder.Sink.Snapshot.Count > 0);
        // A crash may leave an empty file in a directory that counts as empty, so check only that there is no snapshot.
        if (verdict == RecoveryResult.Empty)
            Assert.DoesNotContain(disk.Files, file => file.Kind == DiskFileKind.Snapshot);
        return folder.Sink;
    }

    private static CrashingDisk Write(CrashingDisk disk, int requests, Func<bool> keeps)
    {
        Perform(Import(Recorded), disk, requests);
        disk.Crash(keeps);
        return disk;
    }

    private static void Perform(FolderImport import, CrashingDisk disk, int requests)
    {
        var effects = new Effects();
        import.Begin(seed: 7, import.CutoverAt(default), effects);
        disk.Take(effects);
        for (; disk.Waiting > 0 && requests > 0; requests--)
        {
            var (ticket, outcome, _) = disk.Perform();
            import.Completed(ticket, outcome, effects);
            disk.Take(effects);
        }
    }

    private static FolderImport Import(Dictionary<string, byte[]> files, string? promised = null)
    {
        var import = new FolderImport(files.Keys, files.Keys, new() { TrustEmpty = true, TrustSnapshot = true });
        if (promised is not null)
            import.AddEpoch("currentEpoch", Encoding.ASCII.GetBytes(promised));
        while (import.Wanted is { } file)
            import.Give(files[file.Name]);
        return import;
    }

    private static MemoryDisk Written(Dictionary<string, byte[]> files, string? promised = null) =>
        MemoryFolder.WriteImport(Import(files, promised));

    private static MemoryEnsemble Serve(MemoryDisk disk) =>
        MemoryEnsemble.Start(new()
        {
            Disk = disk,
            Time = new ManualTime(DateTimeOffset.UnixEpoch + TimeSpan.FromDays(20_000)),
            Settings = new() { SkipAcl = true },
        });

    private static RawSession Connect(MemoryEnsemble server) => new(new ConnectionStream(server.Connect()), 30_000);

    private static void Create(JuteWriter writer, string path)
    {
        RawSession.Path(writer, path);
        writer.Buffer("x"u8);
        ForeignFiles.Acl(writer, "world");
        writer.Int(0);
    }

    private static Stat? Exists(RawSession session, string path)
    {
        session.Post(OpCode.Exists, writer => { RawSession.Path(writer, path); writer.Bool(false); });
        var (error, record) = session.Next();
        var reader = new JuteReader(record);
        return error == ErrorCode.NoNode ? null : Stat.Read(ref reader);
    }

    private static List<string> Names(byte[] record)
    {
        var names = new List<string>();
        var reader = new JuteReader(record);
        foreach (var name in PathList.Read(ref reader))
            names.Add(Encoding.UTF8.GetString(name));
        return names;
    }
}
