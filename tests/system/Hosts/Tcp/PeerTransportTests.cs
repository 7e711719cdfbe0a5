using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests <c>PeerTransport</c> over real sockets. Each test calls the epoll-based poller itself, in place of the server's kernel thread.
/// </summary>
public sealed class PeerTransportTests : IDisposable
{
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly List<IDisposable> _owned = [];
    private readonly SocketPoller _poller;

    public PeerTransportTests()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "epoll needs Linux");
        _poller = new();
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private IPEndPoint Endpoint => (IPEndPoint)_listener.LocalEndPoint!;

    public void Dispose()
    {
        _owned.ForEach(static each => each.Dispose());
        _listener.Dispose();
    }

    [Fact]
    public async Task The_handshake_is_read_without_the_poller_and_later_bytes_arrive_through_it()
    {
        var (peer, _, transport) = await Connect();
        var receiving = transport.Receive(new byte[10]).AsTask();
        peer.Send(new byte[30]);
        Assert.Equal(10, await receiving.WaitAsync(Cancel));

        transport.MoveToPoller();
        receiving = transport.Receive(new byte[100]).AsTask();
        Assert.False(receiving.IsCompleted);
        RunRound();
        Assert.Equal(20, await receiving.WaitAsync(Cancel));
    }

    [Fact]
    public async Task One_poll_round_reads_at_most_64_buffers_from_a_member()
    {
        var (peer, _, transport) = await Connect();
        transport.MoveToPoller();
        peer.Send(new byte[1000]);
        var receives = 0;
        _ = ReceiveAll();
        RunRound();
        Assert.Equal(64, receives);

        async Task ReceiveAll()
        {
            while (await transport.Receive(new byte[1]).ConfigureAwait(false) > 0)
                receives++;
        }
    }

    [Fact]
    public async Task A_blocked_send_resumes_without_the_poller_and_leaves_the_socket_in_only_one_epoll_set()
    {
        var (peer, socket, transport) = await Connect();
        transport.MoveToPoller();
        _ = transport.Receive(new byte[1]).AsTask();
        var bytes = new byte[16 << 20];
        new Random(1).NextBytes(bytes);
        var sending = transport.SendAll(bytes).AsTask();
        Assert.False(sending.IsCompleted);

        var received = new byte[bytes.Length];
        await using var stream = new NetworkStream(peer);
        await stream.ReadExactlyAsync(received, Cancel);
        await sending.WaitAsync(Cancel);
        Assert.True(bytes.AsSpan().SequenceEqual(received));
        Assert.Equal(1, CountEpollsWith(socket));
    }

    [Fact]
    public async Task Closing_a_link_completes_its_pending_send_and_receive()
    {
        var (_, _, transport) = await Connect();
        transport.MoveToPoller();
        var receiving = transport.Receive(new byte[1]).AsTask();
        var sending = transport.SendAll(new byte[16 << 20]).AsTask();
        transport.Dispose();
        Assert.Equal(0, await receiving.WaitAsync(Cancel));
        Assert.True(Transport.IsEnd((await Record.ExceptionAsync(() => sending.WaitAsync(Cancel)))!));
    }

    /// <summary>
    /// Linux reuses the lowest free file descriptor, so the second connection normally gets the descriptor that was just closed. A
    /// concurrent test may take it first, so the scenario is repeated.
    /// </summary>
    [Fact]
    public async Task Closing_a_socket_during_a_receive_does_not_affect_a_new_socket_that_reuses_its_descriptor()
    {
        for (var i = 0; i < 50; i++)
        {
            var (_, _, probe) = await Connect();
            var abandoned = probe.Receive(new byte[1]).AsTask();
            probe.Dispose();

            var (peer, _, transport) = await Connect();
            var receiving = transport.Receive(new byte[1]).AsTask();
            await Assert.ThrowsAsync<ObjectDisposedException>(() => abandoned.WaitAsync(Cancel));
            peer.Send(new byte[2]);
            Assert.Equal(1, await receiving.WaitAsync(Cancel));

            transport.MoveToPoller();
            receiving = transport.Receive(new byte[1]).AsTask();
            RunRound();
            Assert.Equal(1, await receiving.WaitAsync(Cancel));
            transport.Dispose();
        }
    }

    [Fact]
    public async Task A_reset_link_fails_its_receive_with_ConnectionReset()
    {
        var (peer, _, transport) = await Connect();
        transport.MoveToPoller();
        var receiving = transport.Receive(new byte[1]).AsTask();
        peer.Close(timeout: 0);
        RunRound();
        var failure = await Assert.ThrowsAsync<SocketException>(() => receiving.WaitAsync(Cancel));
        Assert.Equal(SocketError.ConnectionReset, failure.SocketErrorCode);
    }

    [Fact]
    public async Task Connecting_to_a_port_without_a_listener_fails_with_ConnectionRefused()
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        var failure = await Assert.ThrowsAsync<SocketException>(() => SocketWaiter.Connect(socket, Endpoint, Cancel).AsTask());
        Assert.Equal(SocketError.ConnectionRefused, failure.SocketErrorCode);
    }

    /// <summary>Counts the epoll instances in this process with which the given socket is registered.</summary>
    private static int CountEpollsWith(Socket socket)
    {
        var name = new FileInfo($"/proc/self/fd/{socket.SafeHandle.DangerousGetHandle()}").LinkTarget!;
        var inode = long.Parse(name.AsSpan()["socket:[".Length..^1], CultureInfo.InvariantCulture);
        return Directory.GetFiles("/proc/self/fdinfo").Count(
            path => DiskErrors.ReadOr("", () => File.ReadAllText(path)).Contains($" ino:{inode:x} ", StringComparison.Ordinal));
    }

    private void RunRound()
    {
        _poller.Wait(milliseconds: 60_000);
        _poller.Receive();
    }

    private async Task<(Socket Peer, Socket Socket, PeerTransport Transport)> Connect()
    {
        _listener.Listen();
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await SocketWaiter.Connect(socket, Endpoint, Cancel);
        var transport = new PeerTransport(socket, _poller);
        var peer = await _listener.AcceptAsync(Cancel);
        _owned.AddRange(transport, peer);
        return (peer, socket, transport);
    }
}
