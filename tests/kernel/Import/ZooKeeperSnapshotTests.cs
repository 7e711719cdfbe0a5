using Quorate.Kernel.Importing;

namespace Quorate.Tests.Import;

public class ZooKeeperSnapshotTests
{
    [Theory, InlineData("snapshot.0"), InlineData("snapshot.16")]
    public void A_snapshot_written_by_a_real_ZooKeeper_is_parsed_correctly(string name)
    {
        Assert.True(ZooKeeperSnapshot.TryRead(name, Vectors.Bytes(name), out var snapshot, out var flaw), flaw?.ToString());
        var json = Vectors.Json(name);
        var acls = json.GetProperty("acls");
        Assert.Equal(json.GetProperty("nodes").EnumerateArray().Select(node => Vectors.Line(node, acls)),
            new Content(snapshot).Nodes.Select(Vectors.Line));
        Assert.Equal(
            json.GetProperty("sessions").EnumerateArray()
                .Select(s => new ImportedSession(new(Vectors.Long(s.GetProperty("id"))), s.GetProperty("timeout").GetInt32())),
            new Content(snapshot).Sessions);
        var digest = json.GetProperty("digest");
        Assert.Equal(
            new SnapshotDigest(new(digest.GetProperty("zxid").GetInt64()), digest.GetProperty("version").GetInt32(),
                digest.GetProperty("digest").GetUInt64()),
            snapshot.Digest);
    }

    [Fact]
    public void A_snapshot_that_ends_after_the_checksum_of_its_tree_is_complete()
    {
        var bytes = Vectors.Bytes("snapshot.16")[..(Vectors.Json("snapshot.16").GetProperty("end1").GetInt32())];
        Assert.True(ZooKeeperSnapshot.TryRead("snapshot.16", bytes, out var snapshot, out _));
        Assert.Null(snapshot.Digest);
        Assert.Equal(16, new Content(snapshot).Nodes.Count);
    }

    [Theory, InlineData(true, true), InlineData(true, false), InlineData(false, true), InlineData(false, false)]
    public void The_digest_and_last_processed_zxid_sections_of_a_snapshot_are_optional(bool withDigest, bool withLastProcessed)
    {
        var file = new SnapshotFile();
        file.Node("");
        file.Digest = withDigest ? new(new(7), 2, 99) : null;
        file.LastProcessed = withLastProcessed ? new(9) : null;
        Assert.True(ZooKeeperSnapshot.TryRead("snapshot.7", file.Bytes(), out var snapshot, out var flaw), flaw?.ToString());
        Assert.Equal(file.Digest, snapshot.Digest);
        Assert.Equal(file.LastProcessed, snapshot.LastProcessed);
        Assert.Equal("", Assert.Single(new Content(snapshot).Nodes).Path.Length == 0 ? "" : "not the root");
    }

    [Fact]
    public void A_snapshot_digest_in_the_legacy_text_format_is_ignored()
    {
        var file = new SnapshotFile { OldDigest = "1a2b3c4d", LastProcessed = new(3) };
        file.Node("");
        Assert.True(ZooKeeperSnapshot.TryRead("snapshot.3", file.Bytes(), out var snapshot, out var flaw), flaw?.ToString());
        Assert.Null(snapshot.Digest);
        Assert.Equal(new Zxid(3), snapshot.LastProcessed);
    }

    [Fact]
    public void A_corrupt_byte_anywhere_in_a_snapshot_is_detected()
    {
        var good = Vectors.Bytes("snapshot.16");
        for (var at = 0; at < good.Length; at++)
            foreach (var flip in (ReadOnlySpan<byte>)[0x01, 0x80, 0xff])
            {
                var bad = good.ToArray();
                bad[at] ^= flip;
                Assert.False(ZooKeeperSnapshot.TryRead("snapshot.16", bad, out _, out var flaw),
                    $"byte {at} flipped by {flip:x} went unseen");
                Vectors.Says("snapshot.16, byte ", flaw.ToString());
            }
    }

    [Fact]
    public void A_truncated_snapshot_is_rejected_unless_it_ends_exactly_after_a_section_checksum()
    {
        var good = Vectors.Bytes("snapshot.16");
        var firstSeal = Vectors.Json("snapshot.16").GetProperty("end1").GetInt32();
        for (var length = 0; length < good.Length; length++)
            Assert.Equal(length == firstSeal, ZooKeeperSnapshot.TryRead("snapshot.16", good[..length], out _, out _));
    }

    [Fact]
    public void A_file_with_the_wrong_magic_is_reported_as_not_being_a_snapshot()
    {
        Assert.False(ZooKeeperSnapshot.TryRead("snapshot.1", Vectors.Bytes("log.1"), out _, out var flaw));
        Vectors.Says("This is not a ZooKeeper snapshot", flaw);
    }

    private sealed class Content : IZooKeeperSnapshotSink
    {
        public Content(ZooKeeperSnapshot snapshot) => Assert.Null(snapshot.ReadInto(this));

        public List<ImportedSession> Sessions { get; } = [];

        public List<ImportedNode> Nodes { get; } = [];

        public string? Add(ImportedSession session)
        {
            Sessions.Add(session);
            return null;
        }

        public string? Add(in SnapshotZnode node)
        {
            Nodes.Add(ImportedTree.NodeOf(node));
            return null;
        }
    }
}
