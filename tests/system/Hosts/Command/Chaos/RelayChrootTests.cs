using Quorate.Cli.Chaos;

namespace Quorate.Tests.Hosts.Command;

/// <summary>Tests that the relay of <c>quorate chaos</c> applies a chroot to every path in every frame, and changes nothing else.</summary>
public sealed class RelayChrootTests
{
    private const string Root = "/run-1";

    private static readonly byte[] AnyStat = [.. Enumerable.Repeat((byte)'/', 68)];

    private readonly Chroot _chroot = new(Root);

    public static TheoryData<OpCode> Requests =>
        [.. Enum.GetValues<OpCode>().Where(static op => Operations.Of(op).Kind is not (OperationKind.None or OperationKind.Membership))];

    [Theory, MemberData(nameof(Requests))]
    public void The_chroot_is_added_to_the_paths_of_each_request(OpCode op) =>
        Assert.Equal(Record(Header(op), op, Root).ToArray(), _chroot.Enter(Record(Header(op), op, "").ToArray()).Frame);

    [Theory]
    [InlineData("/", 0, Root), InlineData("/", 3, $"{Root}/")]
    [InlineData("/zookeeper/a", 0, $"{Root}/zookeeper/a"), InlineData("a", 0, "a")]
    public void Root_system_and_relative_paths_cannot_escape_the_chroot(string path, int flags, string moved) => Assert.Equal(
        Header(OpCode.Create).Text(moved).Null().Acl().Int(flags).ToArray(),
        _chroot.Enter(Header(OpCode.Create).Text(path).Null().Acl().Int(flags).ToArray()).Frame);

    [Theory, InlineData(OpCode.Reconfig), InlineData((OpCode)108), InlineData(OpCode.Multi)]
    public void Requests_that_could_escape_the_chroot_are_rejected(OpCode op) =>
        Assert.Throws<InvalidDataException>(() => _chroot.Enter(Header(op).Text("/a").ToArray()));

    [Fact]
    public void The_relay_detects_ephemeral_creates_and_watches_in_requests()
    {
        Assert.True(Read(OpCode.Multi).CreatesEphemeral);
        Assert.False(Read(OpCode.CreateTtl).CreatesEphemeral);
        Assert.Empty(Read(OpCode.MultiRead).Watches);
        Assert.Equal([new(WatcherType.Children, "/é")], Read(OpCode.GetChildren2).Watches);
        Assert.Equal([new(WatcherType.Recursive, "/é")], Read(OpCode.AddWatch).Watches);
        Assert.Equal(4, Read(OpCode.RemoveWatches).Watches.Count);
        Assert.Equal(
            [WatcherType.Data, WatcherType.Data, WatcherType.Children, WatcherType.Persistent, WatcherType.Recursive],
            Read(OpCode.SetWatches2).Watches.Select(static watch => watch.Type));

        Request Read(OpCode op) => _chroot.Enter(Record(Header(op), op, "").ToArray()).Request;
    }

    [Fact]
    public void The_relay_counts_the_znode_of_a_lock_and_its_twin_as_one()
    {
        const string Own = "/q/_c_1-lock-", Twin = "/q/twin_0123456789ab__lock__";
        var first = Part(Header(OpCode.Multi), OpCode.Create).Text(Own).Null().Acl().Int(3);
        var request = _chroot.Enter(End(Part(first, OpCode.Create).Text(Twin).Null().Acl().Int(3)).ToArray()).Request;
        Assert.Equal(("create", Own), (request.Name, Assert.Single(request.Operations).Path));
        var results = Part(Part(Success(), OpCode.Create).Text($"{Root}{Own}0"), OpCode.Create).Text($"{Root}{Twin}1");
        Assert.Equal([$"{Own}0"], _chroot.Leave(End(results).ToArray(), request.WireOp).Reply.Created);
    }

    [Theory, MemberData(nameof(Requests))]
    public void The_chroot_is_stripped_from_the_paths_of_each_reply(OpCode op) =>
        Assert.Equal(ReplyTo(op, "").ToArray(), _chroot.Leave(ReplyTo(op, Root).ToArray(), op).Frame);

    [Fact]
    public void The_relay_records_a_failed_multi_with_the_error_code_of_its_failing_operation()
    {
        var frame = End(Part(Part(Success(), OpCode.Error).Int(0), OpCode.Error).Int((int)ErrorCode.NodeExists)).ToArray();
        Assert.Equal(ErrorCode.NodeExists, _chroot.Leave(frame, OpCode.Multi).Reply.Error);
    }

    [Theory, InlineData(Root, "/"), InlineData($"{Root}/a", "/a")]
    public void The_chroot_is_stripped_from_the_path_of_a_notification(string path, string moved)
    {
        var left = _chroot.LeaveNotification(Success().Int(4).Int(3).Text(path).ToArray());
        Assert.Equal(Success().Int(4).Int(3).Text(moved).ToArray(), left.Frame);
        Assert.Equal(moved, left.Path);
    }

    private static JuteBytes Header(OpCode op) => new JuteBytes().Int(7).Int((int)op);

    private static JuteBytes Success() => new JuteBytes().Int(7).Long(9).Int(0);

    private static JuteBytes Part(JuteBytes multi, OpCode op) => multi.Int((int)op).Bool(false).Int(-1);

    private static JuteBytes End(JuteBytes multi) => multi.Int(-1).Bool(true).Int(-1);

    private static JuteBytes Parts(JuteBytes multi, string root, params OpCode[] ops) =>
        End(ops.Aggregate(multi, (bytes, op) => Record(Part(bytes, op), op, root)));

    /// <summary>
    /// Writes a request body for the given opcode. The znode data deliberately looks like a path, to check that the relay does not add the
    /// chroot prefix to it.
    /// </summary>
    private static JuteBytes Record(JuteBytes bytes, OpCode op, string root)
    {
        var path = $"{root}/é";
        return op switch
        {
            OpCode.Create or OpCode.Create2 or OpCode.CreateContainer => bytes.Text(path).Text("/data").Acl().Int(3),
            OpCode.CreateTtl => bytes.Text(path).Null().Acl().Int(5).Long(1000),
            OpCode.SetData => bytes.Text(path).Text("/data").Int(-1),
            OpCode.SetAcl => bytes.Text(path).Acl().Int(-1),
            OpCode.Delete or OpCode.Check or OpCode.AddWatch => bytes.Text(path).Int(1),
            OpCode.RemoveWatches or OpCode.CheckWatches => bytes.Text(path).Int(3),
            OpCode.Exists or OpCode.GetData or OpCode.GetChildren or OpCode.GetChildren2 => bytes.Text(path).Bool(true),
            OpCode.Multi => Parts(
                bytes, root, OpCode.Check, OpCode.CreateTtl, OpCode.Create, OpCode.SetData, OpCode.CreateContainer, OpCode.Delete),
            OpCode.MultiRead => Parts(bytes, root, OpCode.GetData, OpCode.GetChildren),
            OpCode.SetWatches or OpCode.SetWatches2 =>
                Enumerable.Repeat(path, op == OpCode.SetWatches ? 3 : 5)
                    .Aggregate(bytes.Long(9), static (all, each) => all.Int(1).Text(each)),
            OpCode.Auth => bytes.Int(0).Text("digest").Text("/data"),
            OpCode.Sasl => bytes.Text("/data"),
            OpCode.Ping or OpCode.WhoAmI or OpCode.CloseSession => bytes,
            _ => bytes.Text(path),
        };
    }

    private static JuteBytes ReplyTo(OpCode op, string root)
    {
        var path = $"{root}/é";
        switch (op)
        {
            case OpCode.Create or OpCode.Sync:
                return Success().Text(path);
            case OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl:
                return Success().Text(path).Raw(AnyStat);
            case OpCode.GetEphemerals:
                return Success().Int(2).Text(path).Text($"{path}/b");
            case OpCode.Multi:
                var results = Part(Success(), OpCode.Check);
                Part(results, OpCode.SetData).Raw(AnyStat);
                Part(results, OpCode.Create2).Text(path).Raw(AnyStat);
                return End(Part(results, OpCode.Create).Text(path));
            default:
                return Success().Text($"{Root}/data");
        }
    }
}
