using System.Text;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Frontend;

public class ReadTests
{
    private const string Bob = "bob:ikIaKsbtGweaHnb/jKn7OHqbunM=";
    private readonly FrontWorld _world = new();
    private readonly TestClient _owner, _client;

    public ReadTests()
    {
        (_owner, _client) = (_world.Client(), _world.Client());
        _owner.Call(RequestFrames.Auth("digest", "bob:pw"));
        _owner.Call(RequestFrames.Create(1, "/a", "data"));
        _owner.Call(RequestFrames.Create(1, "/a/x"));
        _owner.Call(RequestFrames.Create(1, "/a/y"));
        _owner.Call(RequestFrames.Create(1, "/a/y/z"));
        _owner.Call(RequestFrames.Create(1, "/closed", acl: w => RequestFrames.Acl(w, (31, "digest", Bob))));
        _owner.Call(RequestFrames.Create(1, "/open", acl: w => RequestFrames.Acl(w, (31, "digest", Bob), (1, "world", "anyone"))));
    }

    [Fact]
    public void GetData_returns_the_data_and_the_stat()
    {
        var reply = _client.Call(RequestFrames.Read(1, OpCode.GetData, "/a"));
        var reader = new JuteReader(reply.Body);
        Assert.Equal("data"u8, reader.Buffer(out _));
        var stat = Stat.Read(ref reader);
        Assert.Equal((4, 2, 0), (stat.DataLength, stat.NumChildren, stat.Version));
        Assert.True(reader.Rest.IsEmpty && !reader.Failed);
        Assert.Equal(_world.Machine.Zxid.Value, reply.Zxid);
    }

    [Fact]
    public void GetData_distinguishes_null_data_from_empty_data()
    {
        _owner.Call(RequestFrames.Request(1, OpCode.Create, w =>
        {
            RequestFrames.Text(w, "/null");
            w.Null();
            RequestFrames.Open(w);
            w.Int(0);
        }));
        _owner.Call(RequestFrames.Create(1, "/empty"));
        Assert.Equal([0xff, 0xff, 0xff, 0xff], _client.Call(RequestFrames.Read(1, OpCode.GetData, "/null")).Body[..4]);
        Assert.Equal([0, 0, 0, 0], _client.Call(RequestFrames.Read(1, OpCode.GetData, "/empty")).Body[..4]);
    }

    [Theory]
    [InlineData(OpCode.GetChildren, 0)]
    [InlineData(OpCode.GetChildren2, 68)]
    public void Children_are_listed_by_name_and_with_the_stat_if_requested(OpCode op, int rest)
    {
        var reader = new JuteReader(_client.Call(RequestFrames.Read(1, op, "/a")).Body);
        Assert.Equal(["x", "y"], Strings(ref reader).Order());
        Assert.Equal(rest, reader.Rest.Length);
    }

    [Theory]
    [InlineData("", 9)]
    [InlineData("/", 9)]
    [InlineData("/a", 3)]
    [InlineData("/a/x", 0)]
    public void GetAllChildrenNumber_counts_descendants_at_every_depth(string path, int number)
    {
        var body = _client.Call(RequestFrames.Path(1, OpCode.GetAllChildrenNumber, path)).Body;
        Assert.Equal(number, new JuteReader(body).Int());
    }

    [Theory]
    [InlineData("/none", ErrorCode.NoNode)]
    [InlineData("a", ErrorCode.NoNode)]
    [InlineData("/a/", ErrorCode.NoNode)]
    [InlineData("/closed", ErrorCode.NoAuth)]
    [InlineData("/open", ErrorCode.Ok)]
    public void A_missing_znode_is_reported_before_a_missing_permission(string path, ErrorCode error)
    {
        foreach (var op in (OpCode[])[OpCode.Exists, OpCode.GetData, OpCode.GetChildren, OpCode.GetChildren2])
            Assert.Equal(error, _client.Call(RequestFrames.Read(1, op, path)).Error);
        foreach (var op in (OpCode[])[OpCode.GetAcl, OpCode.GetAllChildrenNumber])
            Assert.Equal(error, _client.Call(RequestFrames.Path(1, op, path)).Error);
    }

    [Theory]
    [InlineData(OpCode.Exists)]
    [InlineData(OpCode.GetData)]
    [InlineData(OpCode.GetChildren)]
    [InlineData(OpCode.GetChildren2)]
    public void A_read_denied_by_the_ACL_returns_no_data_and_sets_no_watch(OpCode op)
    {
        var reply = _client.Call(RequestFrames.Read(1, op, "/closed", watch: true));
        Assert.Equal((ErrorCode.NoAuth, 0), (reply.Error, reply.Body.Length));
        Assert.Equal(0, _world.Front.Watches.Count);
    }

    [Theory]
    [InlineData(OpCode.Exists, ErrorCode.MarshallingError)]
    [InlineData(OpCode.GetData, ErrorCode.MarshallingError)]
    [InlineData(OpCode.GetChildren, ErrorCode.MarshallingError)]
    [InlineData(OpCode.GetChildren2, ErrorCode.MarshallingError)]
    [InlineData(OpCode.GetAcl, ErrorCode.MarshallingError)]
    [InlineData(OpCode.GetAllChildrenNumber, ErrorCode.MarshallingError)]
    [InlineData(OpCode.Sync, ErrorCode.Ok)]
    [InlineData(OpCode.GetEphemerals, ErrorCode.Ok)]
    public void A_null_path_is_a_marshalling_error_except_in_sync_and_getEphemerals(OpCode op, ErrorCode error) =>
        Assert.Equal(error, _client.Call(RequestFrames.Request(1, op, w =>
        {
            w.Null();
            w.Bool(false);
        })).Error);

    [Fact]
    public void GetAcl_masks_password_hashes_unless_the_caller_has_the_admin_permission()
    {
        Assert.Equal(["digest " + Bob, "world anyone"], AclOf(_owner, "/open"));
        Assert.Equal(["digest bob:x", "world anyone"], AclOf(_client, "/open"));
    }

    [Fact]
    public void With_SkipAcl_any_client_can_read_a_protected_znode()
    {
        var world = new FrontWorld(new() { SkipAcl = true });
        var client = world.Client();
        client.Call(RequestFrames.Create(1, "/closed", acl: w => RequestFrames.Acl(w, (31, "digest", Bob))));
        Assert.Equal(ErrorCode.Ok, client.Call(RequestFrames.Read(1, OpCode.GetData, "/closed")).Error);
    }

    [Theory]
    [InlineData("/", 3)]
    [InlineData("", 3)]
    [InlineData(" \t", 3)]
    [InlineData("/a/e", 2)]
    [InlineData("/a/e1", 1)]
    [InlineData("a", 0)]
    public void GetEphemerals_lists_only_the_callers_ephemeral_znodes_that_match_the_prefix(string prefix, int count)
    {
        foreach (var path in (string[])["/a/e1", "/a/e2", "/f"])
            _client.Call(RequestFrames.Create(1, path, flags: 1));
        _owner.Call(RequestFrames.Create(1, "/g", flags: 1));
        var reader = new JuteReader(_client.Call(RequestFrames.Path(1, OpCode.GetEphemerals, prefix)).Body);
        Assert.Equal(count, Strings(ref reader).Count);
    }

    [Fact]
    public void A_multiRead_answers_each_read_separately_and_sets_no_watch()
    {
        var body = _client.Call(MultiRead(
            (OpCode.GetData, "/a"), (OpCode.GetData, "/none"), (OpCode.GetChildren, "/closed"), (OpCode.GetChildren, "/a"))).Body;
        var reader = new JuteReader(body);
        Assert.Equal(new(OpCode.GetData, false, ErrorCode.Ok), MultiHeader.Read(ref reader));
        Assert.Equal("data"u8, reader.Buffer(out _));
        Stat.Read(ref reader);
        Assert.Equal(new(OpCode.Error, false, ErrorCode.NoNode), MultiHeader.Read(ref reader));
        Assert.Equal(ErrorCode.NoNode, (ErrorCode)reader.Int());
        Assert.Equal(new(OpCode.Error, false, ErrorCode.NoAuth), MultiHeader.Read(ref reader));
        Assert.Equal(ErrorCode.NoAuth, (ErrorCode)reader.Int());
        Assert.Equal(new(OpCode.GetChildren, false, ErrorCode.Ok), MultiHeader.Read(ref reader));
        Assert.Equal(["x", "y"], Strings(ref reader).Order());
        Assert.True(MultiHeader.Read(ref reader).Done);
        Assert.True(reader.Rest.IsEmpty && !reader.Failed);
        Assert.Equal(0, _world.Front.Watches.Count);
    }

    /// <summary>Listing a hundred znodes with 1 MB names once crashed a server by running it out of memory.</summary>
    [Fact]
    public void GetChildren_fails_if_the_child_names_exceed_the_reply_size_limit()
    {
        var client = new FrontWorld(limits: new() { ListBytes = 100 }).Client();
        client.Call(RequestFrames.Create(1, "/a", ""));
        client.Call(RequestFrames.Create(2, "/a/" + new string('x', 80), ""));
        Assert.Equal(ErrorCode.Ok, client.Call(RequestFrames.Read(3, OpCode.GetChildren, "/a")).Error);
        client.Call(RequestFrames.Create(4, "/a/" + new string('y', 80), ""));
        Assert.Equal(ErrorCode.SystemError, client.Call(RequestFrames.Read(5, OpCode.GetChildren, "/a")).Error);
        Assert.Equal(ErrorCode.SystemError, client.Call(RequestFrames.Read(6, OpCode.GetChildren2, "/a")).Error);
        var reader = new JuteReader(client.Call(MultiRead((OpCode.GetChildren, "/a"), (OpCode.GetData, "/a"))).Body);
        Assert.Equal(ErrorCode.SystemError, MultiHeader.Read(ref reader).Error);
        reader.Int();
        Assert.Equal(ErrorCode.Ok, MultiHeader.Read(ref reader).Error);
    }

    /// <summary>Without a limit, a small request that reads the same large znode many times would produce a huge reply.</summary>
    [Fact]
    public void The_remaining_reads_of_a_multiRead_fail_once_its_reply_reaches_the_size_limit()
    {
        var client = new FrontWorld(limits: new() { MultiReadBytes = 1000 }).Client();
        client.Call(RequestFrames.Create(1, "/big", new string('d', 400)));
        var reader = new JuteReader(client.Call(MultiRead([.. Enumerable.Repeat((OpCode.GetData, "/big"), 50)])).Body);
        var errors = new List<ErrorCode>();
        for (var header = MultiHeader.Read(ref reader); !header.Done; header = MultiHeader.Read(ref reader))
        {
            errors.Add(header.Error);
            if (header.Error != ErrorCode.Ok)
            {
                reader.Int();
                continue;
            }
            reader.Buffer(out _);
            Stat.Read(ref reader);
        }
        Assert.Equal([.. Enumerable.Repeat(ErrorCode.Ok, 3), .. Enumerable.Repeat(ErrorCode.SystemError, 47)], errors);
        Assert.Equal(ErrorCode.Ok, client.Call(RequestFrames.Read(3, OpCode.GetData, "/big")).Error);
    }

    [Theory]
    [InlineData(ErrorCode.Ok, 9)]
    [InlineData(ErrorCode.MarshallingError, 9, OpCode.Delete)]
    [InlineData(ErrorCode.MarshallingError, 0, OpCode.Exists)]
    [InlineData(ErrorCode.MarshallingError, 0, OpCode.GetData, OpCode.Delete)]
    public void A_multiRead_with_an_unsupported_operation_is_malformed(ErrorCode error, int bodyLength, params OpCode[] ops)
    {
        var reply = _client.Call(MultiRead([.. ops.Select(op => (op, "/a"))]));
        Assert.Equal((error, bodyLength), (reply.Error, reply.Body.Length));
    }

    [Theory]
    [InlineData(OpCode.GetChildren, 0)]
    [InlineData(OpCode.GetChildren2, 68)]
    public void A_request_for_the_first_children_returns_part_of_a_list_that_exceeds_the_limit(OpCode op, int statBytes)
    {
        var client = new FrontWorld(limits: new() { ListBytes = 100 }).Client();
        client.Call(RequestFrames.Create(1, "/a"));
        for (var i = 10; i < 40; i++)
            client.Call(RequestFrames.Create(1, $"/a/item{i}"));

        var reply = client.Call([.. RequestFrames.Read(2, op, "/a"), .. ReadRequest.FirstChildren]);
        Assert.Equal(ErrorCode.Ok, reply.Error);
        var reader = new JuteReader(reply.Body);
        Assert.Equal(10, reader.Int());
        for (var i = 0; i < 10; i++)
            Assert.StartsWith("item", Encoding.UTF8.GetString(reader.Buffer(out _)), StringComparison.Ordinal);
        Assert.Equal(statBytes, reader.Rest.Length);
    }

    private static byte[] MultiRead(params (OpCode Op, string Path)[] reads) => RequestFrames.Request(1, OpCode.MultiRead, w =>
    {
        foreach (var (op, path) in reads)
        {
            w.Int((int)op);
            w.Bool(false);
            w.Int(-1);
            RequestFrames.Text(w, path);
            if (op == OpCode.Delete)
                w.Int(-1);
            else
                w.Bool(true);
        }
        MultiHeader.WriteEnd(w);
    });

    private static List<string> Strings(ref JuteReader reader)
    {
        var strings = new List<string>();
        for (var left = reader.Int(); left > 0; left--)
            strings.Add(Encoding.UTF8.GetString(reader.Buffer(out _)));
        return strings;
    }

    private static List<string> AclOf(TestClient client, string path)
    {
        var reader = new JuteReader(client.Call(RequestFrames.Path(1, OpCode.GetAcl, path)).Body);
        var entries = new List<string>();
        foreach (var entry in AclList.Read(ref reader))
            entries.Add(Encoding.UTF8.GetString(entry.Scheme) + " " + Encoding.UTF8.GetString(entry.Id));
        return entries;
    }
}
