using System.Text;
using System.Text.Json;
using Quorate.Kernel.Importing;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Import;

public class ZooKeeperLogTests
{
    [Fact]
    public void A_transaction_log_written_by_a_real_ZooKeeper_is_parsed_correctly()
    {
        var log = new ZooKeeperLog("log.1", Vectors.Bytes("log.1"));
        foreach (var txn in Vectors.Json("log.1").GetProperty("txns").EnumerateArray())
        {
            Assert.True(log.MoveNext(), log.Error?.ToString());
            var header = log.Current.Header;
            Assert.Equal(Vectors.Long(txn.GetProperty("clientId")), header.Session.Value);
            Assert.Equal(txn.GetProperty("cxid").GetInt32(), header.Cxid);
            Assert.Equal(Vectors.Long(txn.GetProperty("zxid")), header.Zxid.Value);
            Assert.Equal(txn.GetProperty("time").GetInt64(), header.Time);
            Assert.Equal(txn.GetProperty("type").GetInt32(), (int)header.Type);
            var reader = new JuteReader(log.Current.Transaction[TxnHeader.Length..]);
            Assert.Equal(Describe(txn.GetProperty("txn"), header.Type), Describe(ref reader, header));
            if (txn.TryGetProperty("digest", out var digest))
                Assert.Equal(new(digest.GetProperty("version").GetInt32(), digest.GetProperty("treeDigest").GetUInt64()),
                    TxnDigest.Read(ref reader));
            Assert.True(reader.Rest.IsEmpty && !reader.Failed);
        }
        Assert.False(log.MoveNext());
        Assert.Null(log.Error);
        Assert.Null(log.Note);
    }

    [Fact]
    public void A_closeSession_record_without_a_path_list_is_recognized_by_its_length()
    {
        var reader = new JuteReader([]);
        Assert.Equal(0, CloseSessionTxn.Read(ref reader).Paths.Count);
        reader = new JuteReader((byte[])[0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 9]);
        Assert.Equal(0, CloseSessionTxn.Read(ref reader).Paths.Count);
        Assert.Equal(TxnDigest.Length, reader.Rest.Length);
        reader = new JuteReader((byte[])[0, 0, 0, 1, 0, 0, 0, 4, .. "/abc"u8]);
        Assert.Equal(1, CloseSessionTxn.Read(ref reader).Paths.Count);
        Assert.False(reader.Failed);
    }

    [Theory, InlineData(0), InlineData(7), InlineData(16), InlineData(64)]
    public void A_file_without_records_is_an_empty_log(int length)
    {
        var log = new ZooKeeperLog("log.1", new byte[length]);
        Assert.False(log.MoveNext());
        Assert.Null(log.Error);
        Assert.NotNull(log.Note);
    }

    [Fact]
    public void A_file_with_the_wrong_magic_or_version_is_rejected()
    {
        var log = new ZooKeeperLog("log.1", "#!/bin/sh\necho this is not a log at all\n"u8.ToArray());
        Assert.False(log.MoveNext());
        Vectors.Says("ZKLG", log.Error);
        log = new ZooKeeperLog("log.1", (byte[])[.. "ZKLG"u8, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 0]);
        Assert.False(log.MoveNext());
        Vectors.Says("format version 3", log.Error);
    }

    [Fact]
    public void A_corrupt_byte_anywhere_in_a_log_except_its_padding_is_detected()
    {
        var good = Vectors.Bytes("log.1");
        var end = Ends(good)[^1];
        for (var at = 0; at < good.Length; at++)
            foreach (var flip in (ReadOnlySpan<byte>)[0x01, 0x80, 0xff, 0x42])
            {
                var bad = good.ToArray();
                bad[at] ^= flip;
                var (read, flaw, note) = Read(bad);
                Assert.True(at >= end || flaw is not null || (note is not null && read.Length == 21),
                    $"byte {at} flipped by {flip:x} went unseen");
                if (at >= end)
                    Assert.Equal(22, read.Length);
            }
    }

    [Fact]
    public void A_last_record_whose_end_marker_is_zeroed_counts_as_torn()
    {
        var bytes = Vectors.Bytes("log.1");
        bytes[Ends(bytes)[^1] - 1] = 0;
        var (read, flaw, note) = Read(bytes);
        Assert.Equal((21, null), (read.Length, flaw));
        Vectors.Says("It was never acknowledged", note);
    }

    [Fact]
    public void A_log_truncated_at_any_offset_yields_all_complete_records_before_that_offset()
    {
        var good = Vectors.Bytes("log.1");
        var ends = Ends(good);
        for (var length = 0; length <= good.Length; length++)
        {
            var (read, flaw, note) = Read(good[..length]);
            Assert.Null(flaw);
            Assert.Equal(ends.Count(end => end <= length), read.Length);
            var tornInside = length < ends[^1] && length != 16 && !ends.Contains(length);
            // A torn record goes unreported if only the leading zeros of its checksum remain, because they look like padding.
            if (note is null)
                Assert.True(!tornInside || good[(read.Length == 0 ? 16 : ends[read.Length - 1])..length].All(b => b == 0));
            else
                Assert.True(tornInside);
        }
    }

    [Fact]
    public void A_partly_written_last_record_is_skipped_as_a_torn_write()
    {
        var good = Vectors.Bytes("log.1");
        var ends = Ends(good);
        for (var written = ends[^2] + 8; written < ends[^1]; written++)
        {
            var torn = good.ToArray();
            torn.AsSpan(written).Clear();
            var (read, flaw, note) = Read(torn);
            Assert.Equal((21, true, null), (read.Length, note is not null, flaw?.ToString()));
        }
    }

    [Fact]
    public void A_zeroed_record_followed_by_complete_records_is_reported_as_corruption()
    {
        var bytes = Vectors.Bytes("log.1");
        var ends = Ends(bytes);
        bytes.AsSpan(ends[4], ends[5] - ends[4]).Clear();
        var (read, flaw, _) = Read(bytes);
        Assert.Equal(5, read.Length);
        Vectors.Says($"log.1, byte {ends[4]}: Record 6 is corrupt", flaw);
    }

    [Theory, InlineData(0), InlineData(4096)]
    public void A_truncated_record_followed_by_a_complete_record_is_reported_as_corruption(int zeros)
    {
        var whole = new LogFile().Create(1, "/a", 1).SetData(2, "/a", new('d', 300), 1).Delete(3, "/a").Bytes();
        var ends = Ends(whole);
        for (var cut = ends[0] + 1; cut < ends[1]; cut++)
            Vectors.Says($"byte {ends[0]}: Record 2 is corrupt", Read([.. whole[..cut], .. new byte[zeros], .. whole[ends[1]..]]).Flaw);
    }

    [Fact]
    public void A_torn_last_record_is_skipped_even_if_its_data_looks_like_valid_log_records()
    {
        var copy = new LogFile().Create(1, "/a", 1).Bytes();
        var whole = new LogFile().Create(1, "/a", 1).Txn(2, OpCode.SetData, writer =>
        {
            writer.Buffer("/a"u8);
            writer.Buffer(copy);
            writer.Int(1);
        }).Bytes(padding: 0);
        var (read, flaw, _) = Read(whole[..^3]);
        Assert.Equal((1, null), (read.Length, flaw));
    }

    [Fact]
    public void A_checksum_error_suggests_truncating_the_log_only_if_it_is_in_the_last_record()
    {
        var bytes = Vectors.Bytes("log.1");
        var ends = Ends(bytes);
        bytes[ends[^1] - 5] ^= 1;
        Vectors.Says($"truncated to {ends[^2]} bytes", Read(bytes).Flaw);
        bytes = Vectors.Bytes("log.1");
        bytes[ends[3] - 5] ^= 1;
        Assert.DoesNotContain("truncated to", Read(bytes).Flaw, StringComparison.Ordinal);
        bytes[ends[1] + sizeof(long)] ^= 0x40;   // make the third record's length reach past the end of the file
        Assert.DoesNotContain("truncated to", Read(bytes).Flaw, StringComparison.Ordinal);
    }

    [Fact]
    public void The_search_for_records_after_a_zeroed_region_does_not_read_it_once_per_byte()
    {
        const int zeros = 100_000;
        var good = Vectors.Bytes("log.1");
        var firstEnd = Ends(good)[0];
        using var file = new CountingFile([.. good[..firstEnd], .. new byte[zeros], .. good[firstEnd..]]);
        var log = new ZooKeeperLog("log.1", file);
        while (log.MoveNext()) { }
        Vectors.Says("although complete records follow", log.Error);
        Assert.InRange(file.Reads, 1, zeros / 100);
    }

    private sealed class CountingFile(byte[] bytes) : FileBytes
    {
        private readonly FileBytes _file = bytes;

        public int Reads { get; private set; }

        public override ReadOnlyMemory<byte> Read(long offset, int length)
        {
            Reads++;
            return _file.Read(offset, length);
        }

        public override void Dispose() => _file.Dispose();
    }

    /// <summary>Returns the offset at which each record of the given log ends.</summary>
    private static List<int> Ends(byte[] bytes)
    {
        var ends = new List<int>();
        var log = new ZooKeeperLog("log.1", bytes);
        while (log.MoveNext())
        {
            if (log.Current.Number > 1)
                ends.Add((int)log.Current.Offset);
        }
        ends.Add(bytes.AsSpan().LastIndexOf((byte)'B') + 1);
        return ends;
    }

    private static (long[] Read, string? Flaw, string? Note) Read(byte[] bytes)
    {
        var read = new List<long>();
        var log = new ZooKeeperLog("log.1", bytes);
        while (log.MoveNext())
            read.Add(log.Current.Header.Zxid.Value);
        Assert.False(log.MoveNext());
        return ([.. read], log.Error?.ToString(), log.Note);
    }

    private static string Describe(ref JuteReader reader, TxnHeader header)
    {
        switch (header.Type)
        {
            case OpCode.CreateSession:
                return $"timeout {reader.Int()}";
            case OpCode.CloseSession:
                var paths = new List<string>();
                foreach (var path in CloseSessionTxn.Read(ref reader).Paths)
                    paths.Add(Encoding.UTF8.GetString(path));
                return "paths " + string.Join(' ', paths);
            case OpCode.Multi:
                var parts = new List<string>();
                foreach (var part in MultiTxn.Read(ref reader))
                {
                    var inside = new JuteReader(part.Record);
                    parts.Add($"{(int)part.Type} {Describe(ref inside, header with { Type = part.Type })}");
                    Assert.True(inside.Rest.IsEmpty && !inside.Failed);
                }
                return string.Join('\n', parts);
            case OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl:
                var create = CreateTxn.Read(ref reader, header.Type, header.Session);
                return $"{Encoding.UTF8.GetString(create.Path)} {Hex(create.Data, create.DataIsNull)} {Vectors.Acl(create.Acl)} "
                    + $"{create.Owner == header.Session.Value} {create.ParentCversion} "
                    + $"{(header.Type == OpCode.CreateTtl ? create.Owner & 0xffffffffff : 0)}";
            case OpCode.SetData:
                var set = SetDataTxn.Read(ref reader);
                return $"{Encoding.UTF8.GetString(set.Path)} {Hex(set.Data, set.DataIsNull)} {set.Version}";
            case OpCode.SetAcl:
                var setAcl = SetAclTxn.Read(ref reader);
                return $"{Encoding.UTF8.GetString(setAcl.Path)} {Vectors.Acl(setAcl.Acl)} {setAcl.Aversion}";
            case OpCode.Delete:
                return Encoding.UTF8.GetString(reader.NonNull());
            case OpCode.Check:
                return $"{Encoding.UTF8.GetString(reader.NonNull())} {reader.Int()}";
            default:
                return $"error {reader.Int()}";
        }
    }

    private static string Describe(JsonElement txn, OpCode type)
    {
        string Text(string name) => txn.GetProperty(name).ToString();
        string Data() => txn.GetProperty("data").GetString() ?? "null";
        string Acl() => Vectors.Acl(txn.GetProperty("acl"));
        return type switch
        {
            OpCode.CreateSession => $"timeout {Text("timeOut")}",
            OpCode.CloseSession => "paths " + string.Join(' ', txn.GetProperty("paths2Delete").EnumerateArray()),
            OpCode.Multi => string.Join('\n', txn.GetProperty("txns").EnumerateArray().Select(
                part => $"{part.GetProperty("type")} {Describe(part.GetProperty("txn"), (OpCode)part.GetProperty("type").GetInt32())}")),
            OpCode.Create or OpCode.Create2 => $"{Text("path")} {Data()} {Acl()} {Text("ephemeral") == "1"} {Text("parentCVersion")} 0",
            OpCode.CreateContainer => $"{Text("path")} {Data()} {Acl()} False {Text("parentCVersion")} 0",
            OpCode.CreateTtl => $"{Text("path")} {Data()} {Acl()} False {Text("parentCVersion")} {Text("ttl")}",
            OpCode.SetData => $"{Text("path")} {Data()} {Text("version")}",
            OpCode.SetAcl => $"{Text("path")} {Acl()} {Text("version")}",
            OpCode.Delete => Text("path"),
            OpCode.Check => $"{Text("path")} {Text("version")}",
            _ => $"error {Text("err")}",
        };
    }

    private static string Hex(ReadOnlySpan<byte> data, bool isNull) => isNull ? "null" : Convert.ToHexStringLower(data);
}
