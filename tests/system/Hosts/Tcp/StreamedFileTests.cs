using System.IO.Compression;
using CsCheck;
using Quorate.Hosts.Tcp;
using Quorate.Kernel.Importing;
using Quorate.Tests.Import;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests that ZooKeeper's transaction logs and snapshots are streamed instead of being loaded into memory whole.</summary>
public sealed class StreamedFileTests : IDisposable
{
    private const int Records = 160, RecordBytes = 100_000, Allowed = Records * RecordBytes / 4;

    private readonly TempFolder _folder = new();

    public StreamedFileTests() => Directory.CreateDirectory(_folder["version-2"]);

    public void Dispose() => _folder.Dispose();

    [Theory, InlineData(false), InlineData(true)]
    public void Reads_in_any_order_return_the_bytes_of_the_file(bool isGzip)
    {
        byte[] content = [.. Enumerable.Range(0, 240).Select(static i => (byte)i)];
        var path = Write("file", content, isGzip);
        Gen.Int[0, 260].Select(Gen.Int[0, 40]).Array[1, 20].Sample(reads =>
        {
            using var file = new StreamedFile(path, isGzip, windowBytes: 16);
            foreach (var (offset, length) in reads)
                Assert.Equal(content.Skip(offset).Take(length), file.Read(offset, length).ToArray());
        });
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Importing_a_large_log_uses_little_memory_even_if_a_record_length_is_corrupt(bool isCorrupt)
    {
        var log = new LogFile();
        for (var zxid = 1; zxid <= Records; zxid++)
            // Fill the data with 'B', ZooKeeper's end-of-record marker, so that a record with a corrupt length still appears to end
            // properly.
            log.SetData(zxid, "/missing", new('B', RecordBytes), zxid);
        var bytes = log.Bytes();
        if (isCorrupt)
            bytes[25] ^= 0x80;   // adds 8 MiB to the length field of the first record
        Write("log.1", bytes);

        var files = ZooKeeperFiles.Of(_folder.Path);
        var before = GC.GetAllocatedBytesForCurrentThread();
        var import = files.Read(new() { TrustEmpty = true });
        Assert.Equal(isCorrupt ? 0 : Records, files.History().Last.Value);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Allowed);
        Assert.Equal(isCorrupt ? null : Records, import.Summary?.Transactions);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void A_large_ZooKeeper_snapshot_is_validated_with_little_memory_and_can_then_be_loaded(bool isGzip)
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        for (var i = 0; i < Records; i++)
            snapshot.Node($"/n{i}", new('d', RecordBytes));
        using var file = new StreamedFile(Write("snapshot.0", snapshot.Bytes(), isGzip), isGzip);

        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.True(ZooKeeperSnapshot.TryRead("snapshot.0", file, out var read, out _));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Allowed);
        Assert.Equal(4 + Records, new ZooKeeperState(read, default, ignoreDigests: false).Machine.Tree.Count);
    }

    [Fact]
    public void Import_skips_a_corrupt_gzip_snapshot_and_uses_an_older_one()
    {
        Write("snapshot.0", Vectors.Bytes("snapshot.0"));
        Write("log.1", Vectors.Bytes("log.1"));
        Write("snapshot.16.gz", Vectors.Bytes("snapshot.16"), isGzip: false);
        Assert.Equal("snapshot.0", ZooKeeperFiles.Of(_folder.Path).Read(new()).Summary!.Snapshot);
    }

    private string Write(string name, byte[] content, bool isGzip = false)
    {
        using var file = File.Create(Path.Combine(_folder["version-2"], name));
        using Stream stream = isGzip ? new GZipStream(file, CompressionLevel.Fastest) : file;
        stream.Write(content);
        return file.Name;
    }
}
