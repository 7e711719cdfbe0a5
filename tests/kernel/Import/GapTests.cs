using Quorate.Kernel;
using Quorate.Kernel.Importing;

namespace Quorate.Tests.Import;

/// <summary>
/// Tests that an import detects missing or truncated transaction logs even without ZooKeeper's digests. Zxids are consecutive within an
/// epoch, so lost transactions leave a gap.
/// </summary>
public sealed class GapTests
{
    private const long NextEpoch = 1L << 32;

    [Fact]
    public void Import_replays_all_transactions_of_consecutive_log_files()
    {
        var import = Import(
            ("snapshot.0", Snapshot()), ("log.1", Log(1, 5)), ("log.6", Log(6, 9)),
            ("log.100000001", Log(NextEpoch + 1, NextEpoch + 3)));
        Assert.Null(import.Error);
        Assert.Equal(12, import.Transactions);
    }

    [Fact]
    public void Import_fails_with_the_missing_zxid_range_if_a_log_file_is_missing()
    {
        var import = Import(("snapshot.0", Snapshot()), ("log.1", Log(1, 5)), ("log.a", Log(10, 12)));
        Vectors.Says("log.a", import.Error);
        Vectors.Says("0x6 to 0x9", import.Error);
        Vectors.Says("0x1 to 0x5", Import(("snapshot.0", Snapshot()), ("log.6", Log(6, 9))).Error);
        Vectors.Says("0x100000001 to 0x100000003", Import(
            ("snapshot.0", Snapshot()), ("log.1", Log(1, 5)), ("log.100000004", Log(NextEpoch + 4, NextEpoch + 5))).Error);
    }

    [Fact]
    public void A_truncated_log_is_reported_as_a_gap_unless_it_is_the_last_of_its_epoch()
    {
        var cut = Log(6, 9)[..^80];   // cuts off the padding and part of the last record
        Vectors.Says("0x9 to 0x9", Import(("snapshot.0", Snapshot()), ("log.1", Log(1, 5)), ("log.6", cut), ("log.a", Log(10, 12))).Error);
        Assert.Null(Import(
            ("snapshot.0", Snapshot()), ("log.1", Log(1, 5)), ("log.6", cut),
            ("log.100000001", Log(NextEpoch + 1, NextEpoch + 1))).Error);
    }

    [Fact]
    public void A_zxid_that_ZooKeeper_skipped_within_a_log_is_not_a_gap()
    {
        var log = new LogFile().Create(1, "/a", 1).Create(3, "/b", 2).Bytes();
        Assert.Null(Import(("snapshot.0", Snapshot()), ("log.1", log)).Error);
        // The same skipped zxid is a gap if an unreadable snapshot covers it: the leader may have sent that snapshot in place of the
        // transaction that the log lacks.
        Vectors.Says("0x2 to 0x2", Import(("snapshot.0", Snapshot()), ("snapshot.2", [1]), ("log.1", log)).Error);
    }

    [Fact]
    public void An_ensemble_that_crashed_during_its_first_snapshot_is_imported_from_its_logs()
    {
        var import = Import(
            ("snapshot.0", Snapshot()), ("snapshot.100000002", Snapshot()[..40]), ("log.100000001", Log(NextEpoch + 1, NextEpoch + 3)));
        Assert.Null(import.Error);
        Assert.Equal(3, import.Transactions);
    }

    [Theory, InlineData("snapshot.9", true), InlineData("snapshot.100000000", true), InlineData("snapshot.9", false)]
    public void Import_fails_if_a_snapshot_received_from_the_leader_is_corrupt(string name, bool hasOlderLog)
    {
        (string, byte[])[] older = hasOlderLog ? [("log.1", Log(1, 5))] : [];
        var import = Import([("snapshot.0", Snapshot()), .. older, (name, [1]), ("log.100000001", Log(NextEpoch + 1, NextEpoch + 3))]);
        Vectors.Says("it continues a corrupt snapshot", import.Error);
    }

    [Fact]
    public void Import_rejects_a_snapshot_without_logs_unless_TrustSnapshot_is_set()
    {
        var refused = Folder(new());
        Assert.Contains("There are snapshots but no log", refused.Refusal, StringComparison.Ordinal);
        Assert.Equal(4, refused.Summary!.Znodes);
        Assert.Null(Folder(new() { TrustSnapshot = true }).Refusal);

        static FolderImport Folder(ImportOptions options)
        {
            var import = new FolderImport(["snapshot.8"], [], options);
            import.Give(Snapshot());
            return import;
        }
    }

    /// <summary>
    /// The current logs may be in another directory, with only a stale log left next to the snapshot. Importing anyway would lose every
    /// write made after the snapshot.
    /// </summary>
    [Fact]
    public void Import_rejects_transaction_logs_that_end_before_the_snapshot()
    {
        var stale = new FolderImport(["snapshot.8"], ["log.1"], new());
        stale.Give(Snapshot());
        stale.Give(Log(1, 5));
        Assert.Contains("The logs end at zxid 0x5, before the snapshot snapshot.8", stale.Refusal, StringComparison.Ordinal);
        var whole = new FolderImport(["snapshot.8"], ["log.1"], new());
        whole.Give(Snapshot());
        whole.Give(Log(1, 8));
        Assert.Null(whole.Refusal);
    }

    [Fact]
    public void Import_lists_ACL_identities_that_no_client_can_authenticate_as()
    {
        var log = new LogFile()
            .Create(1, "/brokers", 1, acl: "sasl").Create(2, "/brokers/ids", 1, acl: "sasl").Create(3, "/open", 2).Bytes();
        var import = new FolderImport(["snapshot.0"], ["log.1"], new());
        import.Give(Snapshot());
        import.Give(log);
        Assert.Equal([new("sasl:127.0.0.1", 2, "/brokers")], import.Summary!.UnusableIdentities);
        Assert.Contains(import.Summary.Notes, static note => note.Contains("java.security.auth.login.config", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("ip", "world", "world", "/a")]
    [InlineData("ip", "ip", "world", "/a, /a/b")]
    [InlineData("world", "ip", "sasl", "/a/b")]
    [InlineData("ip", "sasl", "ip", "/a, /a/b")]
    [InlineData("ip", "world", "ip", "/a")]
    [InlineData("world", "ip", "ip", null)]
    [InlineData("world", "world", "world", null)]
    public void Import_lists_ancestors_that_a_znodes_users_cannot_read(string top, string middle, string bottom, string? named)
    {
        var log = new LogFile().Create(1, "/a", 1, acl: top).Create(2, "/a/b", 1, acl: middle).Create(3, "/a/b/c", 1, acl: bottom).Bytes();
        var import = new FolderImport(["snapshot.0"], ["log.1"], new());
        import.Give(Snapshot());
        import.Give(log);
        var note = import.Summary!.Notes.SingleOrDefault(static note => note.StartsWith("exists", StringComparison.Ordinal));
        Assert.Equal(named, note?.Split("READ on: ")[1]);
    }

    [Fact]
    public void Import_reports_each_exceeded_limit_with_its_configuration_key()
    {
        var limits = new Limits { Znodes = 6, DataBytes = 10, PathDepth = 2, EphemeralsPerSession = 1, StateBytes = 1, ListBytes = 20 };
        var import = new FolderImport(["snapshot.0"], ["log.1"], new() { Limits = limits });
        import.Give(Snapshot());
        import.Give(new LogFile().Txn(1, OpCode.CreateSession, static writer => writer.Int(4000)).Create(2, "/a", 1)
            .Create(3, "/a/b", 1).Create(4, "/a/b/c", 1, ephemeral: true).Create(5, "/d", 2, ephemeral: true).Bytes());
        Assert.Collection(
            import.ExceededLimits,
            static note => Vectors.Says("8 znodes, but Quorate would allow 6. Set quorate.maxZnodes", note),
            static note => Vectors.Says("quorate.maxDataBytes", note),
            static note => Vectors.Says("quorate.maxStateBytes", note),
            static note => Vectors.Says("bytes in the child list of /, but", note),
            static note => Vectors.Says("quorate.maxPathLevels", note),
            static note => Vectors.Says("quorate.maxEphemeralsPerSession", note));
    }

    [Theory]
    [InlineData(1_048_551, null)]
    [InlineData(1_048_552, "at least 1048576.")]
    [InlineData(2_000_000, "at least 2000024.")]
    public void Import_warns_about_a_znode_that_exceeds_the_default_request_size(int bytes, string? advice)
    {
        var import = new FolderImport(["snapshot.0"], ["log.1"], new());
        import.Give(Snapshot());
        import.Give(new LogFile().Create(1, "/big", 1, data: new('d', bytes)).Create(2, "/small", 2).Bytes());
        var note = import.Summary!.Notes.SingleOrDefault(static note => note.Contains("jute.maxbuffer", StringComparison.Ordinal));
        Assert.Equal(advice is null, note is null);
        if (advice is not null)
            Assert.Matches($"^Writing /big .*{advice}$", note);
    }

    private static ZooKeeperImport Import(params (string Name, byte[] Bytes)[] files) =>
        Vectors.Import(files.ToDictionary(static file => file.Name, static file => file.Bytes));

    private static byte[] Snapshot()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        return snapshot.Bytes();
    }

    private static byte[] Log(long first, long last)
    {
        var log = new LogFile();
        for (var zxid = first; zxid <= last; zxid++)
            log.SetData(zxid, "/", "x", 1);
        return log.Bytes();
    }
}
