using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Frontend;

/// <summary>
/// Tests the cache that lets clients share the encoded bytes of large getData and getChildren replies
/// (kernel/docs/design/flow.md#large-replies).
/// </summary>
public class ReplyCacheTests
{
    private static readonly OpCode[] Gets = [OpCode.GetData, OpCode.GetChildren, OpCode.GetChildren2];

    private static readonly Gen<byte[]> AnyRequest =
        from path in Gen.OneOf("/a", "/b", "/a/x", "/a/y", "/b/x", "/")
        from data in Gen.OneOf("", new string('p', 40), new string('q', 40), new string('r', 300))
        from xid in Gen.Int[1, 1000]
        from permissions in Gen.OneOf(31, 30)
        from request in Gen.OneOf<byte[]>(
        [
            RequestFrames.Create(xid, path, data), RequestFrames.Delete(xid, path), RequestFrames.SetData(xid, path, data),
            RequestFrames.SetAcl(xid, path, writer => RequestFrames.Acl(writer, (permissions, "world", "anyone"))),
            MultiRead(path), .. Gets.Concat(Gets).Select(op => RequestFrames.Read(xid, op, path, watch: xid % 2 == 0)),
        ])
        select request;

    [Fact]
    public void Replies_are_the_same_with_and_without_the_cache() => Gen.Select(AnyRequest.Array[1, 6].Array[1, 60], Gen.Int[100, 2000])
        .Sample(static (batches, limit) => Assert.Equal(
            Run(batches, new() { ListBytes = limit }), Run(batches, new() { ListBytes = limit, CachedListBytes = 1 })));

    [Fact]
    public void A_large_child_list_is_encoded_once_and_reused_until_the_children_change()
    {
        const int Children = 500;
        var world = new FrontWorld();
        var (first, second) = (world.Client(), world.Client());
        first.Call(RequestFrames.Create(1, "/d"));
        for (var i = 0; i < Children; i++)
            first.Call(RequestFrames.Create(1, $"/d/{i}"));
        Assert.True(Walks(first, RequestFrames.Read(1, OpCode.GetChildren, "/d")));
        first.Call(RequestFrames.SetData(1, "/d", "the list stays"));
        Assert.False(Walks(second, RequestFrames.Read(1, OpCode.GetChildren, "/d")));
        Assert.False(Walks(second, RequestFrames.Read(1, OpCode.GetChildren2, "/d")));
        Assert.False(Walks(second, MultiRead("/d")));
        first.Call(RequestFrames.Delete(1, "/d/7"));
        Assert.True(Walks(second, RequestFrames.Read(1, OpCode.GetChildren2, "/d")));

        bool Walks(TestClient client, byte[] request)
        {
            var before = world.Front.Work;
            client.Call(request);
            return world.Front.Work - before > Children * 64;
        }
    }

    [Theory]
    [InlineData(OpCode.GetData), InlineData(OpCode.GetChildren), InlineData(OpCode.GetChildren2)]
    public void The_reply_cache_does_not_bypass_ACL_checks(OpCode op)
    {
        var world = new FrontWorld();
        var (owner, other) = (world.Client(), world.Client());
        owner.Call(RequestFrames.Auth("digest", "owner:secret"));
        owner.Call(RequestFrames.Create(1, "/d", new string('d', 100_000)));
        owner.Call(RequestFrames.Create(1, "/d/" + new string('n', 100_000)));
        Assert.InRange(other.Call(RequestFrames.Read(1, op, "/d")).Body.Length, 100_000, 100_100);
        owner.Call(RequestFrames.SetAcl(1, "/d", static writer => RequestFrames.Acl(writer, (31, "auth", ""))));
        Assert.InRange(owner.Call(RequestFrames.Read(1, op, "/d")).Body.Length, 100_000, 100_100);
        var refused = other.Call(RequestFrames.Read(1, op, "/d"));
        Assert.Equal((ErrorCode.NoAuth, 0), (refused.Error, refused.Body.Length));
    }

    [Fact]
    public void Reply_cache_memory_is_accounted_for_and_stays_within_twice_ListBytes()
    {
        const int Limit = 1 << 20;
        var world = Kits.SoloWorld.Serving(new(), new() { ListBytes = Limit });
        var client = world.Client();
        client.Create("/big", new string('d', 100_000)).SendAll();
        world.Settle();
        var before = Held();
        for (var version = 0; version < 50; version++)
        {
            client.Set("/big", new string('d', 100_000 + version)).SendAll();
            world.Settle();
            client.Get("/big").SendAll();
            world.Settle();
            Assert.InRange(Held() - before, 100_000, 2 * Limit + 4096);
        }

        long Held() => world.Server.RetainedBytes - world.Server.Machine.Tree.RetainedBytes;
    }

    private static List<string> Run(byte[][][] batches, Limits limits)
    {
        var world = new FrontWorld(limits: limits);
        TestClient[] clients = [world.Client(), world.Client()];
        var frames = new List<string>();
        foreach (var batch in batches)
        {
            for (var i = 0; i < batch.Length; i++)
                clients[i % 2].Send(batch[i]);
            world.Settle();
            foreach (var client in clients)
                while (client.HasReceived)
                    frames.Add(Convert.ToHexString(client.TakeRaw()));
        }
        return frames;
    }

    private static byte[] MultiRead(string path) => RequestFrames.Request(1, OpCode.MultiRead, writer =>
    {
        foreach (var op in Gets[..2])
        {
            MultiHeader.Write(writer, op, ErrorCode.Ok);
            RequestFrames.Text(writer, path);
            writer.Bool(false);
        }
        MultiHeader.WriteEnd(writer);
    });
}
