using Quorate.Kernel.Wire;
using static Quorate.Tests.Support.RequestFrames;

namespace Quorate.Fuzz;

/// <summary>Request sequences for the fuzzer's seeds, without length prefixes. Together they use every operation.</summary>
internal static class Conversations
{
    private const int Ephemeral = 1, Sequential = 2, Container = 4, WithTtl = 5;

    public static byte[][] Plain =>
    [
        Create(1, "/a", "data"),
        CreateAs(2, OpCode.Create2, "/a/s", Ephemeral | Sequential),
        Read(3, OpCode.GetData, "/a", watch: true),
        Read(4, OpCode.GetChildren2, "/a", watch: true),
        SetData(5, "/a", new string('x', 300)),
        Create(6, "/a/e", flags: Ephemeral),
        Create(7, "/a/gone"),
        Delete(8, "/a/gone"),
        Path(9, OpCode.GetEphemerals, "/a"),
        Path(10, OpCode.GetAllChildrenNumber, "/"),
        Path(11, OpCode.Sync, "/"),
    ];

    public static byte[][][] All => [Plain, Containers, Permissions, Multis, Quotas, Watches];

    private static byte[][] Containers =>
    [
        CreateAs(1, OpCode.CreateContainer, "/c", Container),
        Create(2, "/c/lock-", flags: Ephemeral | Sequential),
        [.. CreateAs(3, OpCode.CreateTtl, "/t", WithTtl), .. new JuteBytes().Long(100).ToArray()],
        [.. Read(4, OpCode.GetChildren, "/c"), .. ReadRequest.FirstChildren],
        CreateAs(5, OpCode.CreateContainer, "/unused", Container),
        Path(6, OpCode.DeleteContainer, "/unused"),
    ];

    private static byte[][] Permissions =>
    [
        Auth("digest", "user:password"),
        Create(1, "/p", acl: static writer => Acl(writer, (31, "auth", ""), (1, "ip", "10.0.0.0/8"))),
        Path(2, OpCode.GetAcl, "/p"),
        Create(3, "/p/open"),
        SetAcl(4, "/p/open", static writer => Acl(writer, (1, "world", "anyone"))),
        Request(5, OpCode.WhoAmI, static _ => { }),
        Ping,
        Path(6, OpCode.Sasl, "token"),
    ];

    private static byte[][] Multis =>
    [
        Multi(
            1, OpCode.Multi, Create(0, "/m"), Create(0, "/m/s", flags: Sequential), SetData(0, "/m", "x"),
            PathInt(0, OpCode.Check, "/m", 1), Create(0, "/m/gone"), Delete(0, "/m/gone")),
        Multi(2, OpCode.Multi, Create(0, "/m/undone"), Delete(0, "/missing")),
        Multi(3, OpCode.MultiRead, Read(0, OpCode.GetData, "/m"), Read(0, OpCode.GetChildren, "/")),
    ];

    private static byte[][] Quotas =>
    [
        Create(1, "/q"),
        Create(2, "/zookeeper/quota/q"),
        Create(3, "/zookeeper/quota/q/zookeeper_limits", "count=2,bytes=9=;byteHardLimit=20;countHardLimit=3"),
        Create(4, "/zookeeper/quota/q/zookeeper_stats", "count=0,bytes=0"),
        Create(5, "/q/x", "data", Ephemeral),
        Read(6, OpCode.GetData, "/zookeeper/quota/q/zookeeper_stats", watch: true),
    ];

    private static byte[][] Watches =>
    [
        SetWatches(1, ["/a"], ["/b"], ["/"], ["/c"], ["/"]),
        Read(1, OpCode.Exists, "/z", watch: true),
        PathInt(2, OpCode.CheckWatches, "/z", 3),
        PathInt(3, OpCode.RemoveWatches, "/z", 3),
        PathInt(4, OpCode.AddWatch, "/b", 1),
        Create(5, "/b"),
        Request(6, OpCode.Reconfig, static writer => writer.Raw(new JuteBytes().Text("server.4=h:1:2;3").Null().Null().Long(-1).ToArray())),
        Close(7),
    ];

    private static byte[] CreateAs(int xid, OpCode op, string path, int flags) =>
        Request(xid, op, writer => writer.Raw(RecordOf(Create(xid, path, flags: flags))));

    private static byte[] Multi(int xid, OpCode op, params byte[][] requests) => Request(xid, op, writer =>
    {
        foreach (var request in requests)
        {
            RequestHeader.TryRead(request, out var header, out var record);
            MultiHeader.Write(writer, header.Op, ErrorCode.Ok);
            writer.Raw(record);
        }
        MultiHeader.WriteEnd(writer);
    });

    private static ReadOnlySpan<byte> RecordOf(byte[] request) => request.AsSpan(RequestHeader.Length);
}
