using Quorate.Kernel;
using Quorate.Kernel.Wire;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Frontend;

/// <summary>
/// Tests that the kernel passes large replies to the host promptly. Only the host limits the memory of unread replies, so replies that
/// piled up in the kernel would escape that limit.
/// </summary>
public class PendingReplyTests
{
    private const ulong Reader = 1000;

    [Fact]
    public void Large_four_letter_word_replies_are_passed_to_the_host_before_the_batch_ends()
    {
        var world = SoloWorld.Serving(new() { FourLetterWordsAllowed = ["dump"] });
        world.Client().Ephemeral("/" + new string('a', 1_000_000)).Call();
        var operators = Enumerable.Range(0, 20).Select(_ => world.Open()).ToArray();
        var (asked, answered) = (0, 0);
        world.Replied = _ => answered++;
        world.Batch(() =>
        {
            foreach (var client in operators)
            {
                client.IgnoresReplies = true;
                world.Deliver(InputKind.ClientFourLetterWord, client.Id.Value, "dump"u8);
                Assert.InRange(++asked - answered, 0, 4);
            }
        });
        Assert.Equal(asked, answered);
    }

    [Fact]
    public void Missed_watch_events_for_many_clients_are_passed_to_the_host_in_bounded_chunks()
    {
        const int paths = 50_000, eventBytes = 33;
        var world = SoloWorld.Serving();
        var clients = Enumerable.Range(0, 12).Select(_ => world.Client()).ToArray();
        var request = RequestFrames.SetWatches(0, [.. Enumerable.Repeat("q", paths)], [], []);
        var before = world.Server.BytesSent;
        var handedOver = before;
        world.Replied = _ =>
        {
            Assert.InRange(world.Server.BytesSent - handedOver, 0, 8 << 20);
            handedOver = world.Server.BytesSent;
        };
        world.Batch(() =>
        {
            foreach (var client in clients)
            {
                client.IgnoresReplies = true;
                world.Deliver(InputKind.ClientFrame, client.Id.Value, request);
            }
        });
        Assert.True(handedOver - before > clients.Length * paths * eventBytes);
    }

    [Fact]
    public void Large_sync_replies_are_passed_to_the_host_in_bounded_chunks_and_in_order()
    {
        var world = SoloWorld.Serving();
        var clients = Enumerable.Range(0, 8).Select(_ => world.Client()).ToArray();
        var path = Enumerable.Repeat((byte)0xFF, 500_000).ToArray();
        var before = world.Server.BytesSent;
        world.SlowDisk = true;
        foreach (var client in clients)
            client.Set("/", "").Exists("/none").Request("sync", OpCode.Sync, writer => writer.Buffer(path))
                .Delete("/none").Sync("/").SendAll();
        world.SlowDisk = false;
        world.Finish();
        Assert.InRange(world.LargestEffects, 0, 4 << 20);
        Assert.InRange(world.Server.BytesSent - before, 3 * path.Length * clients.Length, long.MaxValue);
        Assert.All(clients, static client => Assert.Equal(["exists NoNode", "sync", "delete NoNode", "sync"], client.Take()[1..]));
    }

    [Fact]
    public void In_read_only_mode_replies_to_a_stalled_client_wait_until_its_socket_drains()
    {
        var world = new ServerWorld(3, 0, new() { ReadOnlyMode = true, LinearizableReads = true }, new(), (_, _) => { }, _ => { });
        world.Elect(1);
        world.Isolate(2);
        world.Run(TimeSpan.FromSeconds(10));
        var member = world[2];
        member.Step(InputKind.ClientOpened, Reader, RequestFrames.Origin("10.0.0.1"));
        member.Step(InputKind.ClientFrame, Reader, RequestFrames.Connect(readOnly: true));
        member.Step(InputKind.ClientStalled, Reader, default);
        var before = member.Server.FramesSent;
        for (var xid = 1; xid <= 10; xid++)
            member.Step(InputKind.ClientFrame, Reader, RequestFrames.Read(xid, OpCode.GetData, "/"));
        member.Step(InputKind.ClientFrame, Reader, RequestFrames.Ping);
        member.Step(InputKind.ClientFrame, Reader, RequestFrames.Close(11));
        world.Run(TimeSpan.FromSeconds(1));
        Assert.Equal(before, member.Server.FramesSent);

        member.Step(InputKind.ClientDrained, Reader, default);
        Assert.Equal((before + 12, 0), (member.Server.FramesSent, member.Server.ConnectionCount));
    }
}
