using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Importing;

namespace Quorate.Tests.Import;

public class ZooKeeperFolderTests
{
    [Fact]
    public void Snapshots_are_sorted_newest_first_and_logs_oldest_first_by_numeric_zxid()
    {
        string[] names = ["log.a", "log.1", "log.100000001", "snapshot.9", "snapshot.10", "snapshot.100000000", "acceptedEpoch",
            "currentEpoch", "snapshot.x", "log.1.old"];
        var folder = new ZooKeeperFolder(names, names);
        Assert.Equal(["snapshot.100000000", "snapshot.10", "snapshot.9"], folder.Snapshots.Select(file => file.Name));
        Assert.Equal(["log.1", "log.a", "log.100000001"], folder.Logs.Select(file => file.Name));
    }

    [Theory]
    [InlineData(0, "log.1 log.a log.14")]
    [InlineData(8, "log.1 log.a log.14")]
    [InlineData(9, "log.a log.14")]
    [InlineData(0x12, "log.a log.14")]
    [InlineData(0x13, "log.14")]
    [InlineData(0x99, "log.14")]
    public void Replay_begins_with_the_last_log_that_can_hold_the_next_transaction(long zxid, string logs) =>
        Assert.Equal(logs, string.Join(' ', new ZooKeeperFolder([], ["log.14", "log.a", "log.1"]).LogsAfter(new(zxid))
            .Select(log => log.Name)));

    [Fact]
    public void All_logs_are_replayed_if_they_all_begin_after_the_snapshot() =>
        Assert.Equal(2, new ZooKeeperFolder([], ["log.14", "log.a"]).LogsAfter(new(3)).Count);

    [Fact]
    public void Files_whose_names_only_resemble_snapshot_or_log_names_are_ignored()
    {
        foreach (var name in (ReadOnlySpan<string>)["snapshot", "snapshot.", "snapshot.-1", "snapshot.0x5", "snapshot.5.zip", "log.5.gz",
            "log. 5", "log.fffffffffffffffff", "log.ffffffffffffffff", "LOG.5", "snapshot.5.gz.gz"])
            Assert.False(ZooKeeperFolder.TryParse(name, out _), name);
        Assert.True(ZooKeeperFolder.TryParse("snapshot.5.gz", out var file));
        Assert.Equal(new ZooKeeperFile("snapshot.5.gz", false, new(5), SnapshotCompression.Gzip), file);
        Gen.String.Sample(name => !ZooKeeperFolder.TryParse("log." + name, out var log) || log.IsLog);
    }

    [Fact]
    public void Epoch_files_are_parsed_as_decimal_numbers()
    {
        Assert.True(ZooKeeperFolder.TryParseNumber("12\n"u8, out var epoch));
        Assert.Equal(12, epoch);
        Assert.False(ZooKeeperFolder.TryParseNumber("0xC"u8, out _));
        Assert.False(ZooKeeperFolder.TryParseNumber(""u8, out _));
    }

    [Fact]
    public void A_gzipped_snapshot_is_read_only_if_its_uncompressed_copy_is_corrupt()
    {
        var import = new ZooKeeperImport(new(["snapshot.5.gz", "snapshot.5"], []), new());
        Assert.Equal("snapshot.5", import.Wanted!.Value.Name);
        import.Give(Array.Empty<byte>());
        Assert.Equal(SnapshotCompression.Gzip, import.Wanted!.Value.Compression);
    }

    [Fact]
    public void Import_rejects_a_directory_without_snapshots_or_logs()
    {
        var import = new ZooKeeperImport(new(["myid"], []), new());
        Vectors.Says("no ZooKeeper snapshot or log", import.Error);
        Assert.Null(import.Tree);
    }

    [Fact]
    public void Import_reports_a_corrupt_newest_snapshot_and_falls_back_to_an_older_one()
    {
        var files = Vectors.Names.ToDictionary(name => name, Vectors.Bytes);
        files["snapshot.16"][200] ^= 1;
        var import = Vectors.Import(files);
        Assert.Null(import.Error);
        Assert.Equal("snapshot.0", import.Snapshot);
        Vectors.Says("snapshot.16, byte ", Assert.Single(import.Notes));
        Assert.Equal(Vectors.Lines(Vectors.ImportOf("snapshot.16").Tree!), Vectors.Lines(import.Tree!));
    }

    [Fact]
    public void A_truncated_newest_snapshot_is_skipped()
    {
        var files = Vectors.Names.ToDictionary(name => name, Vectors.Bytes);
        files["snapshot.16"] = files["snapshot.16"][..900];
        var import = Vectors.Import(files);
        Vectors.Says("The snapshot is incomplete", Assert.Single(import.Notes));
        Assert.Equal(16, import.Tree!.Count);
    }

    [Fact]
    public void Import_fails_if_the_newest_snapshot_is_corrupt_and_the_logs_end_before_its_zxid()
    {
        var files = Vectors.Names.ToDictionary(name => name, Vectors.Bytes);
        files["snapshot.16"][200] ^= 1;
        files["log.1"] = files["log.1"][..1000];
        var flaw = Vectors.Import(files).Error;
        Vectors.Says("but other files reach 0x16", flaw);
        files.Remove("log.1");
        Assert.NotNull(Vectors.Import(files).Error);
    }

    [Fact]
    public void If_every_snapshot_is_corrupt_the_import_error_names_the_newest()
    {
        var files = Vectors.Names.ToDictionary(name => name, Vectors.Bytes);
        files["snapshot.16"][200] ^= 1;
        files["snapshot.0"][20] ^= 1;
        Assert.Equal("snapshot.16", Vectors.Import(files).Error!.File);
    }

    [Fact]
    public void Import_rejects_a_fuzzy_snapshot_that_contains_changes_beyond_the_end_of_the_logs()
    {
        var snapshot = new SnapshotFile { LastProcessed = new(12) };
        snapshot.SystemNodes();
        var files = new Dictionary<string, byte[]>
        {
            ["snapshot.8"] = snapshot.Bytes(),
            ["log.9"] = new LogFile().Create(9, "/a", 1).Bytes(),
        };
        Vectors.Says("The logs end at transaction 0x9", Vectors.Import(files).Error);

        var late = new SnapshotFile();
        late.SystemNodes();
        late.Node("/late", czxid: 10);
        files["snapshot.8"] = late.Bytes();
        Vectors.Says("/late was changed after 0x9", Vectors.Import(files).Error);
    }

    [Fact]
    public void A_fuzzy_snapshot_without_its_logs_is_imported_only_if_the_operator_overrides_the_checks()
    {
        var snapshot = new SnapshotFile { Digest = new(new(0xa), 2, 99), LastProcessed = new(0xa) };
        snapshot.SystemNodes(rootCversion: 1, rootPzxid: 9);
        snapshot.Node("/a", czxid: 9);
        var error = Vectors.Import(new() { ["snapshot.8"] = snapshot.Bytes() }, new() { TrustSnapshot = true }).Error;
        Vectors.Says("Copy the log.* files", error);
        Vectors.Says("rename the file to snapshot.a and add --trust-snapshot --ignore-digests", error);
        var accepted = Vectors.Import(new() { ["snapshot.a"] = snapshot.Bytes() }, new() { TrustSnapshot = true, IgnoreDigests = true });
        Assert.NotNull(accepted.Tree.Find("/a"u8));
    }

    [Fact]
    public void An_epoch_change_between_snapshot_and_first_log_fails_the_import_only_if_a_newer_snapshot_is_corrupt()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        var files = new Dictionary<string, byte[]>
        {
            ["snapshot.8"] = snapshot.Bytes(),
            ["log.100000001"] = new LogFile().Create(0x100000001, "/a", 1).Bytes(),
        };
        var import = Vectors.Import(files);
        Assert.Null(import.Error);
        Assert.Empty(import.Notes);

        files["snapshot.a"] = [1];
        Vectors.Says("between snapshot.8 and log.100000001", Vectors.Import(files).Error);
    }

    [Fact]
    public void Import_replays_logs_in_order_and_skips_transactions_already_in_the_snapshot()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        var files = new Dictionary<string, byte[]>
        {
            ["snapshot.a"] = snapshot.Bytes(),
            ["log.1"] = [1, 2, 3],
            ["log.9"] = new LogFile().Create(9, "/old", 1).Create(10, "/old2", 2).Create(11, "/new", 3).Bytes(),
            ["log.c"] = new LogFile().Create(12, "/new/er", 1).Bytes(),
        };
        var import = Vectors.Import(files);
        Assert.Null(import.Error);
        Assert.Equal((6, 2), (import.Tree!.Count, import.Transactions));
        Assert.Equal(new Zxid(12), import.Tree.LastZxid);
    }

    [Fact]
    public void Randomly_corrupted_or_truncated_files_never_make_an_import_throw() =>
        Gen.Select(Gen.Int[0, 2], Gen.Int[0, 3000], Gen.Byte, Gen.Int[0, 3000], Gen.Bool).Sample((file, at, flip, length, cut) =>
        {
            var files = Vectors.Names.ToDictionary(name => name, Vectors.Bytes);
            var bytes = files[Vectors.Names[file]];
            bytes[at % bytes.Length] ^= flip;
            files[Vectors.Names[file]] = cut ? bytes[..Math.Min(length, bytes.Length)] : bytes;
            var import = Vectors.Import(files);
            Assert.True(import.Tree is not null ^ import.Error is not null);
        }, iter: 2000);

    [Fact]
    public void Random_records_with_a_valid_checksum_never_make_an_import_throw() =>
        Gen.Select(Gen.OneOf(Gen.Int[-12, 24], Gen.Int), Gen.Byte.Array[0, 60]).Array[1, 5].Sample(records =>
        {
            var snapshot = new SnapshotFile();
            snapshot.SystemNodes();
            var log = new LogFile();
            for (var i = 0; i < records.Length; i++)
                log.Txn(9 + i, (OpCode)records[i].Item1, writer => writer.Raw(records[i].Item2));
            var import = Vectors.Import(new() { ["snapshot.8"] = snapshot.Bytes(), ["log.9"] = log.Bytes() });
            Assert.True(import.Tree is not null ^ import.Error is not null);
        }, iter: 2000);
}
