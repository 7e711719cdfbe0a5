using System.Net;
using System.Net.Sockets;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests how the server decides which client sockets get one of a limited number of large receive buffers (four here). The sockets are
/// real, and time is simulated.
/// </summary>
public sealed class LargeReceiveBuffersTests : IDisposable
{
    private const int Much = LargeReceiveBuffers.BusyBytes, Little = 5000, Ethernet = 1460, Jumbo = 8960, Loopback = 32_000;
    private const int SegmentSizeOption = 2;

    private readonly LargeReceiveBuffers _buffers = new(capacity: 4);
    private readonly List<(Socket Client, Socket Accepted, LargeReceiveBuffers.Claim Claim)> _sockets = [];

    public LargeReceiveBuffersTests() => Assert.SkipUnless(OperatingSystem.IsLinux(), "receive buffers are limited only on Linux");

    private IEnumerable<int> Large =>
        Enumerable.Range(0, _sockets.Count).Where(i => _sockets[i].Accepted.ReceiveBufferSize > 64 << 10);

    public void Dispose()
    {
        foreach (var (client, accepted, _) in _sockets)
        {
            client.Dispose();
            accepted.Dispose();
        }
    }

    [Theory]
    [InlineData(Ethernet), InlineData(Jumbo)]
    public void A_busy_client_takes_over_the_large_receive_buffer_of_a_mostly_idle_client(int segmentBytes)
    {
        Connect(5, segmentBytes);
        Receive(0, Much, periods: 2);
        Receive(1, Little, periods: 2);
        Receive(4, Little, periods: 2);
        Assert.Equal([0, 1, 2, 3], Large);
        Receive(4, Little, periods: 2);
        Assert.Equal([0, 2, 3, 4], Large);
    }

    [Theory]
    [InlineData(Ethernet, SystemBuffers.SmallReceiveBytes, SystemBuffers.SmallReceiveBytes), InlineData(Jumbo, 3 * Jumbo, 4 * Jumbo)]
    public void A_shrunk_receive_buffer_still_holds_several_TCP_segments(int segmentBytes, int least, int most)
    {
        Connect(5, segmentBytes);
        Receive(4, Much, periods: 2);
        Assert.InRange(_sockets[0].Accepted.ReceiveBufferSize, least, most);
    }

    [Fact]
    public void A_large_receive_buffer_is_not_taken_from_a_busy_client_until_it_is_released()
    {
        Connect(5, Ethernet);
        for (var i = 0; i < 5; i++)
            Receive(i, Much, periods: 2);
        Assert.Equal([0, 1, 2, 3], Large);
        _buffers.Release(_sockets[0].Claim);
        Receive(4, Little, periods: 2);
        Assert.Contains(4, Large);
    }

    [Fact]
    public void A_large_receive_buffer_is_not_reassigned_while_it_holds_unread_requests()
    {
        Connect(5, Ethernet);
        _sockets[0].Client.Send(new byte[Little]);
        Assert.True(_sockets[0].Accepted.Poll(TimeSpan.FromMinutes(1), SelectMode.SelectRead));
        Receive(4, Much, periods: 2);
        Receive(4, Much, periods: 2);
        Assert.Equal([0, 2, 3, 4], Large);
    }

    [Fact]
    public void Loopback_clients_keep_their_large_buffers_but_get_at_most_three_quarters_of_them()
    {
        Connect(4, Loopback);
        Connect(2, Jumbo);
        Assert.Equal([0, 1, 2, 4], Large);
        Receive(5, Much, periods: 2);
        Assert.Equal([0, 1, 2, 5], Large);
        _buffers.Release(_sockets[0].Claim);
        Receive(3, Little, periods: 2);
        Assert.Contains(3, Large);
    }

    /// <summary>
    /// Connects clients with the given TCP maximum segment size, and records a small receive for each, so that it asks for a large buffer.
    /// </summary>
    private void Connect(int count, int segmentBytes)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        for (var i = 0; i < count; i++)
        {
            var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            client.SetRawSocketOption((int)ProtocolType.Tcp, SegmentSizeOption, BitConverter.GetBytes(segmentBytes));
            client.Connect(listener.LocalEndpoint);
            var accepted = listener.AcceptSocket();
            SystemBuffers.KeepReceiveBufferSmall(accepted);
            _sockets.Add((client, accepted, new(new(accepted))));
            Receive(_sockets.Count - 1, Little, periods: 0);
        }
    }

    private void Receive(int socket, int bytes, int periods) =>
        _buffers.Request(_sockets[socket].Claim, bytes, Instant.Origin + periods * LargeReceiveBuffers.Period);
}
