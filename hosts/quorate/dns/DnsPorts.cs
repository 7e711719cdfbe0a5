using System.Buffers.Binary;

namespace Quorate.Cli.NameServer;

/// <summary>Listens for DNS queries on the same port number over UDP and TCP.</summary>
internal sealed class DnsPorts : IDisposable
{
    private const int ConnectionsMax = 256;

    /// <summary>How long a connection may take to send a query and read its response.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(10);

    private readonly DnsResponder _responder;
    private readonly Socket _tcp, _udp;

    /// <summary>The open connections. The one that has been idle for the longest time is first.</summary>
    private readonly List<Socket> _connections = [];

    /// <exception cref="SocketException">A port cannot be opened.</exception>
    public DnsPorts(IPEndPoint address, DnsResponder responder)
    {
        _responder = responder;
        // Pass ProtocolType.Tcp explicitly, because only then does .NET set SO_REUSEADDR, which allows rebinding right after a restart.
        _tcp = new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        _udp = new(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        if (address.Address.Equals(IPAddress.IPv6Any))
            _tcp.DualMode = _udp.DualMode = true;
        _tcp.Bind(address);
        _tcp.Listen();
        Endpoint = (IPEndPoint)_tcp.LocalEndPoint!;
        _udp.Bind(Endpoint);
    }

    public IPEndPoint Endpoint { get; }

    /// <summary>Answers queries until it is cancelled.</summary>
    public Task Serve(CancellationToken stop) =>
        Task.WhenAny(Task.Run(() => Receive(stop), stop), Task.Run(() => Accept(stop), stop)).Unwrap();

    public void Dispose()
    {
        _tcp.Dispose();
        _udp.Dispose();
    }

    private async Task Receive(CancellationToken stop)
    {
        var buffer = new byte[DnsResponder.DatagramMax];
        while (true)
            try
            {
                var datagram = await _udp.ReceiveFromAsync(buffer, Endpoint, stop);
                _ = Reply(buffer[..datagram.ReceivedBytes], datagram.RemoteEndPoint);
            }
            catch (SocketException)
            {
                // Keep receiving. On Windows, a receive fails if a datagram was too large, or if an earlier response was sent to a closed
                // port.
            }

        async Task Reply(byte[] query, EndPoint client)
        {
            if (await _responder.Respond(query, isDatagram: true) is { } response)
                await _udp.SendToAsync(response.ToArraySegment(includeLengthHeader: false), SocketFlags.None, client, stop);
        }
    }

    private async Task Accept(CancellationToken stop)
    {
        while (true)
            try
            {
                _ = Converse(await _tcp.AcceptAsync(stop));
            }
            catch (SocketException)
            {
                // Back off, because the process may have run out of file descriptors.
                await Task.Delay(TimeSpan.FromMilliseconds(50), stop);
            }
    }

    private async Task Converse(Socket connection)
    {
        await using var stream = new NetworkStream(connection, ownsSocket: true);
        var length = new byte[sizeof(ushort)];
        try
        {
            while (true)
            {
                MarkAsActive(connection)?.Dispose();
                using var idle = new CancellationTokenSource(IdleTimeout);
                await stream.ReadExactlyAsync(length, idle.Token);
                var query = new byte[BinaryPrimitives.ReadUInt16BigEndian(length)];
                await stream.ReadExactlyAsync(query, idle.Token);
                if (await _responder.Respond(query, isDatagram: false) is not { } response)
                    return;
                await stream.WriteAsync(response.ToArraySegment(includeLengthHeader: true), idle.Token);
                // Yield, because for a client that keeps sending, the awaits above can all complete synchronously and monopolize this
                // thread.
                await Task.Yield();
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The client disconnected, timed out, or was evicted.
        }
        finally
        {
            lock (_connections)
                _connections.Remove(connection);
        }
    }

    /// <summary>
    /// Marks the given connection as most recently used. If there are more than <c>ConnectionsMax</c>, returns the least recently used one
    /// for the caller to close, so that idle clients cannot lock others out.
    /// </summary>
    private Socket? MarkAsActive(Socket connection)
    {
        lock (_connections)
        {
            _connections.Remove(connection);
            _connections.Add(connection);
            if (_connections.Count <= ConnectionsMax)
                return null;
            var oldest = _connections[0];
            _connections.RemoveAt(0);
            return oldest;
        }
    }
}
