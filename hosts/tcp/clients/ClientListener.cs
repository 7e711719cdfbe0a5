namespace Quorate.Hosts.Tcp;

/// <summary>A port for clients, plain or TLS. The constructor binds it, so a port in use is reported before the server starts.</summary>
internal sealed class ClientListener(
    ListenAddress address, int backlog, ConnectionLimiter limiter, ClientServices services, TlsAcceptor? tls)
    : SocketListener([Bind(address, backlog)], services.Log)
{
    /// <summary>
    /// The size of the system's send and receive buffers for a connection. By default they grow to megabytes, so that a client which does
    /// not read could fill them with replies and further requests.
    /// </summary>
    private const int SendBufferBytes = 256 << 10, ReceiveBufferBytes = 128 << 10;

    /// <summary>How long a failed handshake counts for maxClientCnxns. Otherwise one address could take all CPU time with them.</summary>
    private static readonly TimeSpan FailurePenalty = TimeSpan.FromSeconds(2);

    private readonly FairSlots<Socket> _beforeTls = new(int.MaxValue, timeoutWhenFull: TimeSpan.FromSeconds(2));

    /// <summary>Whether a port with TLS also accepts clients without it.</summary>
    public bool AcceptsPlain { get; init; }

    public override async Task Run()
    {
        HostLog.Listening(services.Log, tls is null ? Local.ToString() : $"{Local} ({(AcceptsPlain ? "plain and TLS" : "TLS")})");
        await Accept(Admit);
    }

    /// <exception cref="StartRefusedException">The port is in use, or the address does not belong to this machine.</exception>
    private static Socket Bind(ListenAddress address, int backlog)
    {
        var socket = address.Bind(backlog);
        socket.SendBufferSize = SendBufferBytes;         // inherited by accepted sockets
        socket.ReceiveBufferSize = ReceiveBufferBytes;
        return socket;
    }

    private void Admit(Socket socket)
    {
        var remote = Unmapped(socket.RemoteEndPoint);
        var shortage = FileDescriptors.Refuse(socket, services.ReservedDescriptors);
        if (shortage is not null)
            limiter.NoteShortage();
        if ((shortage ?? MakeRoomForTls(socket, remote.Address) ?? limiter.Enter(remote.Address)) is { } reason)
        {
            _beforeTls.Release(socket);
            HostLog.ConnectionRefused(services.Log, remote, reason);
            services.Refused.Add();
            socket.Dispose();
            return;
        }
        HostMeters.Connections.Add(1);
        _ = Serve(socket, remote);
    }

    /// <summary>Limits unfinished handshakes to half of the available connections. Returns why a socket is refused, or null.</summary>
    private string? MakeRoomForTls(Socket socket, IPAddress address)
    {
        if (tls is null)
            return null;
        var descriptors = FileDescriptors.Max is { } max ? max - FileDescriptors.Reserve(services.ReservedDescriptors, max) : int.MaxValue;
        var free = Math.Max(16, Math.Min(limiter.Max, descriptors) - limiter.Count);
        var hasRoom = _beforeTls.TryTake(socket, address, SystemClock.Instant(), isNext: true, out var stalled, free);
        stalled?.Dispose();
        return hasRoom ? null : "unfinished TLS handshakes take half of the room for connections (maxCnxns, ulimit -n)";
    }

    /// <summary>Starts the receive loop. It does not wait for the end, since each waiting method takes memory for each client.</summary>
    private async Task Serve(Socket socket, IPEndPoint remote)
    {
        var penalty = TimeSpan.Zero;
        try
        {
            socket.NoDelay = true;
            var connection = tls is null || (AcceptsPlain && !await tls.IsWanted(socket))
                ? (services.Mailbox.Poller is { } poller ? new PolledTransport(socket, poller) : new PlainTransport(socket), default)
                : await tls.Handshake(socket, remote, services.Refused);
            if (connection is var (transport, verifiedIdentities))
            {
                _beforeTls.Release(socket);
                _ = new ClientSocket(transport, remote, verifiedIdentities, services) { Ended = Release }.Run();
                return;
            }
            penalty = FailurePenalty;
        }
        catch (Exception e) when (Transport.IsEnd(e))
        {
            // The connection ended before it was served.
        }
        catch (Exception e)
        {
            HostLog.ConnectionBroke(services.Log, e, remote);
        }
        _beforeTls.Release(socket);
        Release();

        void Release()
        {
            socket.Dispose();
            _ = limiter.Leave(remote.Address, penalty);
            HostMeters.Connections.Add(-1);
        }
    }
}
