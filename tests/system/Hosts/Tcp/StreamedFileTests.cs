using System.Buffers.Binary;
using System.IO.Compression;
using CsCheck;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;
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

    [Theory, InlineData(""), InlineData(".gz"), InlineData(".snappy")]
    public void Reads_in_any_order_return_the_bytes_of_the_file(string suffix)
    {
        byte[] content = [.. Enumerable.Range(0, 240).Select(static i => (byte)i)];
        var path = Write("file", Compress(content, suffix, blockBytes: 50));
        Gen.Int[0, 260].Select(Gen.Int[0, 40]).Array[1, 20].Sample(reads =>
        {
            using var file = new StreamedFile(path, CompressionOf(suffix), windowBytes: 16);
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

    [Theory, InlineData(""), InlineData(".gz"), InlineData(".snappy")]
    public void A_large_ZooKeeper_snapshot_is_validated_with_little_memory_and_can_then_be_loaded(string suffix)
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        for (var i = 0; i < Records; i++)
            snapshot.Node($"/n{i}", new('d', RecordBytes));
        using var file = new StreamedFile(Write("snapshot.0", Compress(snapshot.Bytes(), suffix)), CompressionOf(suffix));

        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.True(ZooKeeperSnapshot.TryRead("snapshot.0", file, out var read, out _));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Allowed);
        Assert.Equal(4 + Records, new ZooKeeperState(read, default, ignoreDigests: false).Machine.Tree.Count);
    }

    [Theory, InlineData(".gz"), InlineData(".snappy")]
    public void Import_reads_a_compressed_snapshot_and_uses_an_older_one_if_it_is_corrupt(string suffix)
    {
        Write("snapshot.0", Vectors.Bytes("snapshot.0"));
        Write("log.1", Vectors.Bytes("log.1"));
        var intact = Compress(Vectors.Bytes("snapshot.16"), suffix);
        var expected = Import(intact);
        Assert.Equal($"snapshot.16{suffix}", expected.Snapshot);
        Assert.Equal("snapshot.0", Import(Vectors.Bytes("snapshot.16")).Snapshot);
        Assert.Equal("snapshot.0", Import(intact[..(intact.Length / 2)]).Snapshot);
        for (var at = 0; at < intact.Length; at += at < 32 ? 1 : 7)
        {
            byte[] corrupt = [.. intact];
            corrupt[at] ^= 0xc1;
            Assert.Equal(expected.Znodes, Import(corrupt).Znodes);
        }

        ImportSummary Import(byte[] snapshot)
        {
            Write($"snapshot.16{suffix}", snapshot);
            return ZooKeeperFiles.Of(_folder.Path).Read(new()).Summary!;
        }
    }

    private static SnapshotCompression CompressionOf(string suffix)
    {
        Assert.True(ZooKeeperFolder.TryParse($"snapshot.0{suffix}", out var file));
        return file.Compression;
    }

    private static byte[] Compress(byte[] content, string suffix, int blockBytes = 32 << 10)
    {
        if (suffix == "")
            return content;
        using var file = new MemoryStream();
        if (suffix == ".gz")
        {
            using (var gzip = new GZipStream(file, CompressionLevel.Fastest))
                gzip.Write(content);
            return file.ToArray();
        }
        file.Write([0x82, .. "SNAPPY"u8, 0, 0, 0, 0, 1, 0, 0, 0, 1]);
        var length = new byte[sizeof(int)];
        foreach (var block in content.Chunk(blockBytes).Select(static it => Snappier.Snappy.CompressToArray(it)))
        {
            BinaryPrimitives.WriteInt32BigEndian(length, block.Length);
            file.Write([.. length, .. block]);
        }
        return file.ToArray();
    }

    private string Write(string name, byte[] content)
    {
        var path = Path.Combine(_folder["version-2"], name);
        File.WriteAllBytes(path, content);
        return path;
    }
}
