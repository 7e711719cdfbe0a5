using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests the connections between members (links) over real sockets. Only the network layer runs, without Raft or the rest of the server.
/// </summary>
public sealed class PeerLinksTests : IDisposable
{
    private readonly List<IDisposable> _owned = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        foreach (var owned in Enumerable.Reverse(_owned))
            owned.Dispose();
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Frames_of_all_sizes_arrive_in_order_in_both_directions(bool isPolled)
    {
        const int Rounds = 40;
        var one = Own(new TestPeer(1, isPolled: isPolled));
        var two = Own(new TestPeer(2, isPolled: isPolled));
        Start(one, two);
        for (var round = 0; round < Rounds; round++)
        {
            one.Send(two, Frame(1, round), Frame(1 << 20, round), Frame(round * 1000 + 1, round));
            two.Send(one, Frame(17, round));
        }
        await two.Until(InputKind.PeerFrame, one, 3 * Rounds, Cancel);
        await one.Until(InputKind.PeerFrame, two, Rounds, Cancel);

        var atTwo = two.Of(one);
        Assert.Equal(InputKind.PeerConnected, atTwo[0].Kind);
        for (var round = 0; round < Rounds; round++)
        {
            Assert.Equal(Frame(1, round), atTwo[1 + 3 * round].Bytes);
            Assert.Equal(Frame(1 << 20, round), atTwo[2 + 3 * round].Bytes);
            Assert.Equal(Frame(round * 1000 + 1, round), atTwo[3 + 3 * round].Bytes);
        }
        Assert.Equal(Enumerable.Range(0, Rounds).Select(round => Frame(17, round)), one.Of(two).Skip(1).Select(e => e.Bytes));
    }

    [Fact]
    public async Task Three_members_have_one_link_for_each_pair()
    {
        TestPeer[] ends = [End(1), End(2), End(3)];
        foreach (var end in ends)
            end.Start(ends);
        foreach (var end in ends)
            foreach (var other in ends.Where(other => other != end))
            {
                await end.Until(InputKind.PeerConnected, other, 1, Cancel);
                end.Send(other, [end.Id.Value]);
            }
        foreach (var end in ends)
            foreach (var other in ends.Where(other => other != end))
            {
                await end.Until(InputKind.PeerFrame, other, 1, Cancel);
                Assert.Equal([other.Id.Value], end.Of(other)[1].Bytes);
                Assert.Equal(2, end.Of(other).Length);
            }
    }

    [Fact]
    public async Task Idle_handshakes_are_limited_and_do_not_keep_a_member_from_connecting()
    {
        var (one, two) = (End(1, limits: new() { PeerHandshakes = 4 }), End(2));
        one.Start();
        for (var i = 0; !one.Log.All.Any(static line => line.Contains("too many handshakes", StringComparison.Ordinal)); i++)
        {
            Assert.True(i < 1000);
            var silent = Own(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
            await silent.ConnectAsync(IPAddress.Loopback, one.Port, Cancel);
        }
        two.Start(one);
        await one.Until(InputKind.PeerConnected, two, 1, Cancel);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_restarted_member_reconnects_to_its_peer(byte victim)
    {
        // Reserve the ports, so that the operating system cannot reassign one before the restarted member binds it again.
        var (one, two) = (End(1, port: ServerProcess.FreePort()), End(2, port: ServerProcess.FreePort()));
        Start(one, two);
        await one.Until(InputKind.PeerConnected, two, 1, Cancel);
        await two.Until(InputKind.PeerConnected, one, 1, Cancel);
        var (lost, other) = victim == 1 ? (one, two) : (two, one);
        var port = lost.Port;
        lost.Dispose();
        await other.Until(InputKind.PeerDisconnected, lost, 1, Cancel);

        var again = End(victim, port: port);
        again.Start(other);
        var begun = Environment.TickCount64;
        await other.Until(InputKind.PeerConnected, lost, 2, Cancel);
        Assert.InRange(Environment.TickCount64 - begun, 0, 10_000);
        await again.Until(InputKind.PeerConnected, other, 1, Cancel);
        other.Send(again, [7]);
        await again.Until(InputKind.PeerFrame, other, 1, Cancel);
    }

    [Fact]
    public async Task An_oversized_frame_is_logged_and_closes_the_link_after_earlier_frames_are_delivered()
    {
        var (one, two) = (End(1, frameBytesMax: 1000), End(2, frameBytesMax: 2000));
        Start(one, two);
        await two.Until(InputKind.PeerConnected, one, 1, Cancel);
        two.Send(one, [1], new byte[1000], new byte[1001], [2]);
        await one.Until(InputKind.PeerConnected, two, 2, Cancel);
        Assert.Equal(
            [InputKind.PeerConnected, InputKind.PeerFrame, InputKind.PeerFrame, InputKind.PeerDisconnected, InputKind.PeerConnected],
            one.Of(two).Select(e => e.Kind));
        Assert.StartsWith(
            "Warning: Disconnected from member 2", await one.Log.Has("a frame of 1001 bytes, but only 1000 are allowed", Cancel),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_peer_that_stops_reading_is_disconnected_at_UnsentBytesMax_and_later_reconnects()
    {
        const int Bound = 4 << 20, Frames = 64;
        var one = End(1, new() { Listen = TestPeer.Loopback(0), UnsentBytesMax = Bound });
        var two = End(2);
        Start(one, two);
        await one.Until(InputKind.PeerConnected, two, 1, Cancel);
        two.IsPaused = true;
        var most = 0L;
        for (var i = 0; i < Frames && !one.Of(two).Any(static e => e.Kind == InputKind.PeerDisconnected); i++)
        {
            one.Send(two, new byte[1 << 20]);
            most = Math.Max(most, one.UnsentBytes(two));
        }
        // The limit includes the link's largest frame, and the last frame that is accepted may exceed it.
        Assert.InRange(most, 1, Bound + (2 << 20) + PeerFrames.HeadLength);
        Assert.StartsWith(
            "Information: Disconnected from member 2", await one.Log.Has("it is not reading its input", Cancel), StringComparison.Ordinal);
        two.IsPaused = false;
        await one.Until(InputKind.PeerConnected, two, 2, Cancel);
        await two.Until(InputKind.PeerConnected, one, 2, Cancel);
        one.Send(two, [9]);
        while (two.Of(one)[^1].Bytes is not [9])
            await Task.Delay(5, Cancel);
        // Poll, because the sender may update its count of unsent bytes only after the receiver already has the frame.
        Assert.True(SpinWait.SpinUntil(() => one.UnsentBytes(two) == 0, TimeSpan.FromSeconds(60)));
    }

    [Fact]
    public async Task A_frame_larger_than_UnsentBytesMax_does_not_close_the_link_when_another_follows_it()
    {
        const int Bound = 1 << 20, Large = 24 << 20;
        var one = Own(new TestPeer(1, new() { Listen = TestPeer.Loopback(0), UnsentBytesMax = Bound }, frameBytesMax: Large));
        var two = Own(new TestPeer(2, frameBytesMax: Large));
        Start(one, two);
        await one.Until(InputKind.PeerConnected, two, 1, Cancel);
        one.Send(two, new byte[Large], [9]);
        while (two.Of(one) is not [.., { Bytes: [9] }] && one.Of(two) is [_])
            await Task.Delay(5, Cancel);
        Assert.Equal([InputKind.PeerConnected], one.Of(two).Select(static e => e.Kind));
        Assert.Equal(Large, two.Of(one)[1].Bytes.Length);
    }

    [Fact]
    public async Task Connections_with_other_protocols_are_rejected_and_logged_without_affecting_links()
    {
        var (one, two) = await Pair();
        var random = new Random(5);
        byte[][] hellos =
        [
            "GET / HTTP/1.1\r\n\r\n"u8.ToArray(),
            "ruok"u8.ToArray(),
            [0x16, 0x03, 0x01, 0x02, 0x00, 0x01, 0x00, 0x01],
            [],
            .. Enumerable.Range(0, 30).Select(i => RandomBytes(random, i * 5)),
        ];
        foreach (var greeting in hellos)
        {
            using var socket = await Dial(one.Port);
            await socket.SendAsync(greeting, Cancel);
            socket.Shutdown(SocketShutdown.Send);
            await End(socket);
        }
        await one.Log.Has("the other side does not use Quorate's peer protocol", Cancel);
        await one.Log.Has("only one side uses TLS", Cancel);
        await one.Log.Has("the connection was closed during the handshake", Cancel);
        Assert.InRange(one.Log.All.Length, 0, 8);
        Assert.DoesNotContain(one.Log.All, line => line.StartsWith("Error", StringComparison.Ordinal));
        one.Send(two, [1]);
        await two.Until(InputKind.PeerFrame, one, 1, Cancel);
        Assert.Single(one.Of(two));
    }

    [Theory]
    [InlineData(6, 5, "the members use different versions of the peer protocol")]
    [InlineData(11, 3, "a different member was expected at this address")]
    [InlineData(10, 1, "both members have the same id")]
    [InlineData(10, 0, "the other side does not use Quorate's peer protocol")]
    [InlineData(8, 2, "the other side does not use Quorate's peer protocol")]
    [InlineData(8, 9, "the other side does not use Quorate's peer protocol")]
    [InlineData(12, 1, "only one of the members has a quorate.peerSecret")]
    public async Task A_rejected_peer_handshake_is_logged_with_the_reason(int at, byte value, string words)
    {
        var one = End(1);
        one.Start();
        var hello =
            HandshakeRecord.Hello(new LocalPeer(new(2), null), one.Id, RandomNumberGenerator.GetBytes(HandshakeRecord.PayloadLength));
        hello[at] = value;
        using var socket = await Dial(one.Port);
        await socket.SendAsync(hello, Cancel);
        await one.Log.Has(words, Cancel);
        Assert.DoesNotContain(one.Log.All, line => line.Contains("Connected to member", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_handshake_fails_if_a_different_member_answers_at_the_dialed_address()
    {
        var (one, three) = (End(1), End(3));
        one.Start();
        three.StartAt((2, one.Port));
        Assert.Contains(
            "member 2 at localhost", await three.Log.Has("a different member was expected at this address", Cancel),
            StringComparison.Ordinal);
        await one.Log.Has("which claims to be member 3: a different member was expected", Cancel);
        Assert.Empty(one.Of(three));
    }

    [Fact]
    public async Task A_second_process_with_the_same_member_id_is_rejected_until_the_first_disconnects()
    {
        var one = End(1);
        var (first, second) = (End(2), End(2));
        one.Start();
        first.Start(one);
        await one.Until(InputKind.PeerConnected, first, 1, Cancel);
        second.Start(one);
        await one.Log.Has("another process with the same id is connected", Cancel);
        await second.Log.Has("another process with the same id is connected", Cancel);
        first.Send(one, [1]);
        await one.Until(InputKind.PeerFrame, first, 1, Cancel);
        Assert.Equal(2, one.Of(first).Length);
        Assert.Empty(second.Of(one));

        first.Dispose();
        await second.Until(InputKind.PeerConnected, one, 1, Cancel);
        await one.Until(InputKind.PeerConnected, second, 2, Cancel);
        Assert.Equal(
            [InputKind.PeerConnected, InputKind.PeerFrame, InputKind.PeerDisconnected, InputKind.PeerConnected],
            one.Of(second).Select(e => e.Kind));
    }

    [Theory]
    [InlineData(1), InlineData(2)]
    public async Task A_process_with_a_duplicate_id_cannot_take_over_a_link_while_either_ends_kernel_thread_is_stalled(int stalled)
    {
        var (one, first) = await Pair();
        var second = End(2);
        (stalled == 1 ? one : first).Pause();
        second.Start(one);
        await second.Log.Has("another process with the same id is connected", Cancel);
        Assert.Empty(second.Of(one));
    }

    [Fact]
    public async Task An_unresponsive_link_is_replaced_by_a_new_connection_with_the_same_member_id()
    {
        var one = End(1);
        one.Start();
        using var dead = await Dial(one.Port);
        using var transport = new PlainTransport(dead);
        Assert.Equal(PeerFault.None, await new PeerHandshake(new LocalPeer(new(2), null), transport).Initiate(one.Id));
        var two = End(2);
        await one.Until(InputKind.PeerConnected, two, 1, Cancel);

        two.Start(one);
        await two.Until(InputKind.PeerConnected, one, 1, Cancel);
        await one.Until(InputKind.PeerConnected, two, 2, Cancel);
        Assert.Equal([InputKind.PeerConnected, InputKind.PeerDisconnected, InputKind.PeerConnected], one.Of(two).Select(e => e.Kind));
        await one.Log.Has("a newer connection replaced it", Cancel);
    }

    [Fact]
    public async Task A_member_that_redials_immediately_replaces_its_half_open_link()
    {
        var one = End(1);
        one.Start();
        var self = new LocalPeer(new(2), null);
        var stand = End(2);
        for (var call = 1; call <= 3; call++)
        {
            var socket = Own(await Dial(one.Port));
            Assert.Equal(PeerFault.None, await new PeerHandshake(self, Own(new PlainTransport(socket))).Initiate(one.Id));
            await one.Until(InputKind.PeerConnected, stand, call, Cancel);
        }
        Assert.Equal(2, one.Of(stand).Count(e => e.Kind == InputKind.PeerDisconnected));
    }

    [Fact]
    public async Task A_connection_that_never_starts_the_handshake_is_closed()
    {
        var one = End(1);
        one.Start();
        using var socket = await Dial(one.Port);
        await End(socket);
        await one.Log.Has("the connection was closed during the handshake", Cancel);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task A_member_on_another_machine_is_refused_without_authentication(bool insecure, bool isLinked)
    {
        var (_, addresses) = await OwnHost.Resolve(Cancel);
        var here = addresses.FirstOrDefault(static address => !IPAddress.IsLoopback(address));
        Assert.SkipWhen(here is null, "this machine has only its loopback address");
        var options = new PeerOptions { Listen = new(null, 0, "server.1"), Insecure = insecure };
        var one = End(1, options);
        one.Start();
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(here, one.Port, Cancel);
        using var transport = new PlainTransport(socket);
        var fault = await new PeerHandshake(new LocalPeer(new(2), null), transport).Initiate(one.Id);
        Assert.Equal(isLinked ? PeerFault.None : PeerFault.NotAuthenticated, fault);
        if (!isLinked)
            await one.Log.Has("quorate.peerSecretFile", Cancel);
    }

    private static byte[] Frame(int length, int seed)
    {
        var frame = new byte[length];
        new Random(seed + 1).NextBytes(frame);
        return frame;
    }

    private static byte[] RandomBytes(Random random, int length)
    {
        var bytes = new byte[length];
        random.NextBytes(bytes);
        return bytes;
    }

    private static void Start(TestPeer one, TestPeer two)
    {
        one.Start(two);
        two.Start(one);
    }

    private static async Task<Socket> Dial(int port)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port, Cancel);
        return socket;
    }

    /// <summary>Waits until the other side closes or resets the connection.</summary>
    private static async Task End(Socket socket)
    {
        try
        {
            while (await socket.ReceiveAsync(new byte[100], Cancel) > 0)
            {
            }
        }
        catch (SocketException)
        {
            // A reset counts as a close. It happens when the other side closes with unread data.
        }
    }

    private async Task<(TestPeer One, TestPeer Two)> Pair()
    {
        var (one, two) = (End(1), End(2));
        Start(one, two);
        await one.Until(InputKind.PeerConnected, two, 1, Cancel);
        await two.Until(InputKind.PeerConnected, one, 1, Cancel);
        return (one, two);
    }

    private TestPeer End(byte id, PeerOptions? options = null, int frameBytesMax = 1 << 20, int port = 0, Limits? limits = null) =>
        Own(new TestPeer(id, options, frameBytesMax, port, limits: limits));

    private T Own<T>(T owned) where T : IDisposable
    {
        _owned.Add(owned);
        return owned;
    }
}
