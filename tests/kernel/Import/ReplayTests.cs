using System.Text;
using CsCheck;
using Quorate.Kernel.Importing;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Import;

public class ReplayTests
{
    [Fact]
    public void Replaying_ZooKeepers_log_onto_its_empty_snapshot_yields_the_state_of_its_later_snapshot()
    {
        var replayed = Vectors.ImportOf("snapshot.0", "log.1");
        var loaded = Vectors.ImportOf("snapshot.16");
        Assert.Null(replayed.Error);
        Assert.Null(loaded.Error);
        Assert.Equal(Vectors.Lines(loaded.Tree!), Vectors.Lines(replayed.Tree!));
        Assert.Equal((22, 0), (replayed.Transactions, loaded.Transactions));
        Assert.Equal(("snapshot.0", "snapshot.16"), (replayed.Snapshot, loaded.Snapshot));
        Assert.Equal((16, 1, 1), (loaded.Tree!.Count, loaded.Tree.EphemeralCount, loaded.Tree.SessionCount));
        Assert.Equal(17997720705ul, loaded.Tree.Digest);
        Assert.Empty(replayed.Notes);
    }

    [Fact]
    public void Import_replays_no_transactions_if_the_newest_snapshot_covers_the_whole_log()
    {
        var import = Vectors.ImportOf(Vectors.Names);
        Assert.Null(import.Error);
        Assert.Equal(("snapshot.16", 0), (import.Snapshot, import.Transactions));
    }

    [Fact]
    public void Applying_a_transaction_that_a_snapshot_includes_changes_nothing()
    {
        var snapshot = Vectors.Bytes("snapshot.16")[..Vectors.Json("snapshot.16").GetProperty("end1").GetInt32()];
        for (var zxid = 0; zxid <= 0x16; zxid++)
        {
            var import = Vectors.Import(new() { [$"snapshot.{zxid:x}"] = snapshot, ["log.1"] = Vectors.Bytes("log.1") },
                new() { IgnoreDigests = true });
            Assert.Null(import.Error);
            Assert.Equal(0x16 - zxid, import.Transactions);
            Assert.Equal(Vectors.Lines(Vectors.ImportOf("snapshot.16").Tree!), Vectors.Lines(import.Tree!));
        }
    }

    [Fact]
    public void Import_of_logs_without_a_snapshot_fails_unless_TrustEmpty_is_set()
    {
        var files = new Dictionary<string, byte[]> { ["log.1"] = Vectors.Bytes("log.1") };
        Vectors.Says("no snapshot", Vectors.Import(files).Error);
        var trusted = Vectors.Import(files, new() { TrustEmpty = true });
        Assert.Null(trusted.Error);
        Assert.Equal(Vectors.Lines(Vectors.ImportOf("snapshot.16").Tree!), Vectors.Lines(trusted.Tree!));
    }

    [Fact]
    public void The_imported_tree_lists_parents_before_children_and_siblings_in_creation_order()
    {
        var paths = Vectors.ImportOf("snapshot.16").Tree!.Nodes.Select(node => Encoding.UTF8.GetString(node.Path.Span)).ToList();
        Assert.Equal(
            ["", "/zookeeper", "/zookeeper/config", "/zookeeper/quota", "/zookeeper/quota/app", "/zookeeper/quota/app/zookeeper_limits",
                "/zookeeper/quota/app/zookeeper_stats", "/app", "/app/nulldata", "/app/eph", "/app/seq-0000000002", "/app/box",
                    "/app/ttl", "/app/umlé", "/sec", "/m1"],
            paths);
    }

    [Fact]
    public void An_imported_session_keeps_its_id_and_timeout_and_has_a_password_derived_from_its_id()
    {
        var session = Assert.Single(Vectors.ImportOf("snapshot.0", "log.1").Tree!.Sessions);
        Assert.Equal(new(new SessionId(0x1000023bfc30000), 10_000), session);
        Assert.Equal(16, ImportedTree.PasswordOf(session.Id).Length);
    }

    [Fact]
    public void A_digest_mismatch_fails_the_import_and_the_error_names_the_transaction()
    {
        var log = new LogFile().Txn(1, OpCode.CreateSession, writer => writer.Int(4000), digest: 1371985504)
            .Txn(2, OpCode.Create, writer => ForeignFiles.Create(writer, "/a", 1, false, "", "world"), digest: 1).Bytes();
        var files = new Dictionary<string, byte[]> { ["snapshot.0"] = Vectors.Bytes("snapshot.0"), ["log.1"] = log };
        var flaw = Vectors.Import(files).Error;
        Assert.Equal("log.1", flaw!.File);
        Vectors.Says("transaction 0x2: the tree digest", flaw.ToString());
        Assert.Null(Vectors.Import(files, new() { IgnoreDigests = true }).Error);
    }

    [Fact]
    public void A_snapshot_digest_mismatch_fails_the_import_unless_the_next_transactions_digest_matches()
    {
        var snapshot = new SnapshotFile { Digest = new(new(5), 2, 12345) };
        snapshot.SystemNodes();
        var alone = Vectors.Import(new() { ["snapshot.5"] = snapshot.Bytes() });
        Vectors.Says("after transaction 0x5", alone.Error);

        // ZooKeeper may capture a snapshot's digest halfway through the next transaction, so the import tolerates a mismatch if the next
        // logged digest matches. Transaction 6 only creates a session, so its correct digest is that of the empty tree, 1371985504.
        var log = new LogFile().Txn(6, OpCode.CreateSession, writer => writer.Int(4000), digest: 1371985504).Bytes();
        Assert.Null(Vectors.Import(new() { ["snapshot.5"] = snapshot.Bytes(), ["log.6"] = log }).Error);
        log = new LogFile().Txn(6, OpCode.CreateSession, writer => writer.Int(4000), digest: 4711).Bytes();
        Assert.NotNull(Vectors.Import(new() { ["snapshot.5"] = snapshot.Bytes(), ["log.6"] = log }).Error);
    }

    [Fact]
    public void Replaying_the_create_of_an_existing_znode_updates_only_its_parent()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        snapshot.Node("/a", "later", czxid: 9, mzxid: 10, version: 4);
        var nodes = Nodes(snapshot, new LogFile().Create(9, "/a", 3, data: "first").SetData(10, "/a", "later", 4));
        Vectors.Says("cversion=3", nodes[""]);
        Vectors.Says("pzxid=9", nodes[""]);
        Vectors.Says($"data={Hex("later")}", nodes["/a"]);
        Vectors.Says("mzxid=10", nodes["/a"]);
    }

    [Fact]
    public void Replaying_a_create_never_lowers_the_parents_cversion()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes(rootCversion: 7, rootPzxid: 12);
        var nodes = Nodes(snapshot, new LogFile().Create(9, "/a", 3).Delete(12, "/a"));
        Vectors.Says("cversion=7", nodes[""]);
        Vectors.Says("pzxid=12", nodes[""]);
    }

    [Fact]
    public void Replaying_the_delete_of_a_missing_znode_still_raises_the_parents_pzxid()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes(rootCversion: 1, rootPzxid: 3);
        Vectors.Says("pzxid=9", Nodes(snapshot, new LogFile().Delete(9, "/a"))[""]);
    }

    [Fact]
    public void Replaying_writes_to_a_missing_znode_does_not_fail_the_import()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        var log = new LogFile().Create(9, "/gone/a", 1).SetData(10, "/gone", "x", 1).SetAcl(11, "/gone", "ip", 1).Delete(12, "/gone/a");
        Assert.Equal(4, Nodes(snapshot, log).Count);
    }

    [Fact]
    public void Replay_can_delete_and_recreate_a_znode_that_has_children_in_the_fuzzy_snapshot()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes(rootCversion: 1, rootPzxid: 3);
        snapshot.Node("/a", "new", czxid: 10, cversion: 1, pzxid: 11);
        snapshot.Node("/a/b", czxid: 11);
        var nodes = Nodes(snapshot, new LogFile().Delete(9, "/a").Create(10, "/a", 2, data: "new").Create(11, "/a/b", 1)
            .Create(12, "/a/c", 2));
        Assert.Equal(["", "/a", "/a/b", "/a/c", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"],
            nodes.Keys.Order(StringComparer.Ordinal));
        Vectors.Says("cversion=2", nodes["/a"]);
    }

    [Fact]
    public void An_ACL_missing_from_the_snapshots_ACL_table_is_recovered_from_the_log()
    {
        var snapshot = new SnapshotFile { Acls = { [1] = "ip" } };
        snapshot.SystemNodes();
        snapshot.Node("/a", czxid: 9, acl: 2);
        snapshot.Node("/b", acl: 1);
        Vectors.Says("acl=31:x509:127.0.0.1", Nodes(snapshot, new LogFile().Create(9, "/a", 1, acl: "x509"))["/a"]);
        Vectors.Says("acl=31:ip:127.0.0.1", Nodes(snapshot, new LogFile().Create(9, "/a", 1, acl: "x509"))["/b"]);
        var without = Vectors.Import(new() { ["snapshot.9"] = snapshot.Bytes() });
        Assert.Equal("0:world:anyone", without.Tree.Find("/a"u8)!.Acl);
    }

    [Fact]
    public void A_failed_multi_and_a_failed_request_change_nothing_but_the_zxid()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        var log = new LogFile().Txn(9, OpCode.Multi, writer => Multi(writer, (OpCode.Create, "/a"), (OpCode.Error, "")))
            .Txn(10, OpCode.Error, writer => writer.Int(-101));
        var import = Vectors.Import(Files(snapshot, log));
        Assert.Null(import.Error);
        Assert.Equal((4, new Zxid(10)), (import.Tree!.Count, import.Tree.LastZxid));
    }

    [Theory]
    [InlineData(OpCode.GetData)]   // a read, which never appears in a transaction log
    [InlineData(OpCode.Delete)]    // the test writes a create record, which is too long for a delete
    public void A_multi_with_an_unreadable_operation_fails_the_import(OpCode type)
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        var log = new LogFile().Txn(9, OpCode.Multi, writer => Multi(writer, (OpCode.Create, "/a"), (type, "/b")));
        Assert.NotNull(Vectors.Import(Files(snapshot, log)).Error);
    }

    [Fact]
    public void All_operations_of_a_multi_are_applied_at_its_zxid()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        var nodes = Nodes(snapshot, new LogFile()
            .Txn(9, OpCode.Multi, writer => Multi(writer, (OpCode.Create, "/a"), (OpCode.Create2, "/a/b"), (OpCode.Check, "/a"))));
        Vectors.Says("czxid=9", nodes["/a/b"]);
    }

    [Fact]
    public void Replay_derives_the_ephemeral_owner_field_from_the_create_mode()
    {
        var snapshot = new SnapshotFile { Sessions = { new(new(LogFile.Session), 4000) } };
        snapshot.SystemNodes();
        var log = new LogFile().Create(9, "/eph", 1, ephemeral: true).Create(10, "/plain", 2)
            .Txn(11, OpCode.CreateContainer, writer => Unmarked(writer, "/box", null))
            .Txn(12, OpCode.CreateTtl, writer => Unmarked(writer, "/ttl", 86_400_000));
        var import = Vectors.Import(Files(snapshot, log));
        long Owner(string path) => import.Tree!.Find(Encoding.UTF8.GetBytes(path))!.Owner;
        Assert.Equal([LogFile.Session, 0, long.MinValue, unchecked((long)0xff00000005265c00)],
            [Owner("/eph"), Owner("/plain"), Owner("/box"), Owner("/ttl")]);
        Assert.Equal(1, import.Tree!.EphemeralCount);
    }

    [Fact]
    public void A_legacy_create_without_a_parent_cversion_increments_the_cversion()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes(rootCversion: 4);
        Vectors.Says("cversion=5", Nodes(snapshot, new LogFile().Create(9, "/a", null))[""]);
        Vectors.Says("cversion=5", Nodes(snapshot, new LogFile().Create(9, "/a", -1))[""]);
    }

    [Fact]
    public void Replaying_closeSession_without_a_path_list_deletes_exactly_that_sessions_ephemerals()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        var log = new LogFile();
        static long Owner(int i) => LogFile.Session + i % 2;
        for (var i = 0; i < 6; i++)
            log.Txn(9 + i, OpCode.Create, writer => ForeignFiles.Create(writer, $"/e{i}", i, true, "", "world"), session: Owner(i));
        log.Txn(20, OpCode.CreateSession, writer => writer.Int(4000))
            .Txn(21, OpCode.CreateSession, writer => writer.Int(4000), session: LogFile.Session + 1);
        log.Delete(22, "/e2").Txn(23, OpCode.CloseSession, _ => { });
        var import = Vectors.Import(Files(snapshot, log));
        Assert.Null(import.Error);
        Assert.Equal(["/e1", "/e3", "/e5"], import.Tree!.Nodes.Where(node => node.Owner != 0)
            .Select(node => Encoding.UTF8.GetString(node.Path.Span)));
        Assert.Equal(new Zxid(23), import.Tree.Find(default)!.Pzxid);
        Assert.Equal(3, import.Tree.EphemeralCount);
        Assert.Equal(LogFile.Session + 1, Assert.Single(import.Tree.Sessions).Id.Value);
    }

    [Fact]
    public void Import_skips_and_reports_ephemerals_whose_session_is_unknown()
    {
        var snapshot = new SnapshotFile { Sessions = { new(new(5), 4000) } };
        snapshot.SystemNodes();
        snapshot.Node("/orphan", owner: 6);
        snapshot.Node("/child", owner: 5);
        var import = Vectors.Import(new() { ["snapshot.9"] = snapshot.Bytes() });
        Assert.Equal(5, import.Tree!.Count);
        Vectors.Says("1 ephemerals from unknown sessions are not imported, including /orphan of session 0x6", Assert.Single(import.Notes));
        Assert.Equal(new Zxid(9), import.Tree.Find(default)!.Pzxid);
    }

    [Fact]
    public void Import_recomputes_quota_usage_from_the_imported_tree()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        snapshot.Node("/zookeeper/quota/a");
        snapshot.Node("/zookeeper/quota/a/zookeeper_limits", "count=5,bytes=-1");
        snapshot.Node("/zookeeper/quota/a/zookeeper_stats", "count=77,bytes=77");
        snapshot.Node("/zookeeper/quota/a/b");
        snapshot.Node("/zookeeper/quota/a/b/zookeeper_limits", "count=5,bytes=-1");
        snapshot.Node("/a", "xyz");
        snapshot.Node("/a/b", null);
        snapshot.Node("/a/b/c", "12");
        snapshot.Node("/ab", "not counted");
        var nodes = Nodes(snapshot, new LogFile().Create(9, "/a/d", 2, data: "4").Delete(10, "/a/b/c"));
        Vectors.Says($"data={Hex("count=3,bytes=4")}", nodes["/zookeeper/quota/a/zookeeper_stats"]);
    }

    [Theory, InlineData("a"), InlineData(""), InlineData("/"), InlineData("/a/")]
    public void A_transaction_on_an_invalid_path_is_refused(string path)
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        Vectors.Says("log.9, byte 16: Record 1, transaction 0x9", Vectors.Import(Files(snapshot, new LogFile().Create(9, path, 1))).Error);
        Assert.NotNull(Vectors.Import(Files(snapshot, new LogFile().Delete(9, path))).Error);
    }

    [Fact]
    public void An_unknown_or_malformed_log_record_fails_the_import_and_the_error_names_its_type()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        Vectors.Says("type 77 ", Vectors.Import(Files(snapshot, new LogFile().Txn(9, (OpCode)77, _ => { }))).Error);
        Vectors.Says("type 5 ", Vectors.Import(Files(snapshot, new LogFile().Txn(9, OpCode.SetData, writer => writer.Int(99)))).Error);
        Vectors.Says("type 2 ", Vectors.Import(Files(snapshot, new LogFile()
            .Txn(9, OpCode.Delete, writer => { writer.Buffer("/a"u8); writer.Byte(1); }))).Error);
    }

    [Fact]
    public void A_log_with_decreasing_zxids_is_refused()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        Vectors.Says(
            "it follows the later transaction", Vectors.Import(Files(snapshot, new LogFile().Create(9, "/a", 1).Create(8, "/b", 2))).Error);
    }

    [Fact]
    public void The_digest_updated_during_replay_equals_the_digest_recomputed_from_the_whole_tree() =>
        Gen.Int[0, 5].Select(Gen.Int[0, 4], Gen.Int[0, 4]).Array[1, 40].Sample(steps =>
        {
            var snapshot = new SnapshotFile { Sessions = { new(new(LogFile.Session), 4000) } };
            snapshot.SystemNodes();
            var log = new LogFile();
            for (var i = 0; i < steps.Length; i++)
                Step(log, 9 + i, steps[i]);
            var tree = Vectors.Import(Files(snapshot, log)).Tree!;
            Assert.Equal(tree.RecomputedDigest, tree.Digest);
            Assert.Equal(tree.Count, tree.Nodes.Count);
            Assert.Equal(tree.EphemeralCount, tree.Nodes.Count(node => node.Owner != 0));
        });

    private static void Step(LogFile log, int zxid, (int Kind, int A, int B) step)
    {
        var path = step.A == 0 ? $"/{step.B}" : $"/{step.A}/{step.B}";
        _ = step.Kind switch
        {
            0 or 1 => log.Create(zxid, path, -1, ephemeral: step.A > 2),
            2 => log.Create(zxid, $"/{step.A}", -1),
            3 => log.Delete(zxid, path),
            4 => log.SetData(zxid, path, $"data {zxid}", zxid),
            _ => log.SetAcl(zxid, path, "ip", zxid),
        };
    }

    private static Dictionary<string, byte[]> Files(SnapshotFile snapshot, LogFile log) =>
        new() { ["snapshot.8"] = snapshot.Bytes(), ["log.9"] = log.Bytes() };

    private static Dictionary<string, string> Nodes(SnapshotFile snapshot, LogFile log)
    {
        var import = Vectors.Import(Files(snapshot, log));
        Assert.Null(import.Error);
        return import.Tree!.Nodes.ToDictionary(node => Encoding.UTF8.GetString(node.Path.Span), Vectors.Line);
    }

    private static void Multi(JuteWriter writer, params (OpCode Type, string Path)[] parts)
    {
        writer.Int(parts.Length);
        foreach (var (type, path) in parts)
        {
            writer.Int((int)type);
            var record = writer.Gap();
            if (type == OpCode.Error)
                writer.Int(-101);
            else if (type == OpCode.Check)
            {
                writer.Buffer(Encoding.UTF8.GetBytes(path));
                writer.Int(1);
            }
            else
                ForeignFiles.Create(writer, path, 1, false, "", "world");
            writer.EndFrame(record);
        }
    }

    private static void Unmarked(JuteWriter writer, string path, long? ttl)
    {
        writer.Buffer(Encoding.UTF8.GetBytes(path));
        writer.Buffer([]);
        ForeignFiles.Acl(writer, "world");
        writer.Int(3);
        if (ttl is { } milliseconds)
            writer.Long(milliseconds);
    }

    private static string Hex(string text) => Convert.ToHexStringLower(Encoding.UTF8.GetBytes(text));
}
