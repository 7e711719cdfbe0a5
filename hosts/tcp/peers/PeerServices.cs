namespace Quorate.Hosts.Tcp;

/// <summary>Services that all links of a server share.</summary>
/// <param name="Self">The identity of this server.</param>
/// <param name="Tls">The TLS with certificates from files; null for none.</param>
/// <param name="AcceptsRemote">Whether members on other machines are accepted without a trusted certificate.</param>
/// <param name="Limits">The limits of the server.</param>
/// <param name="Mailbox">The input queue of the kernel thread.</param>
/// <param name="FrameBytesMax">The largest frame.</param>
/// <param name="UnsentBytesMax">The limit on unsent bytes, in addition to a link's largest frame. Above it, the link is closed.</param>
/// <param name="SilenceTimeout">A connection is closed if sent data stay unacknowledged for this long.</param>
/// <param name="Log">The log.</param>
/// <param name="LogLimiter">Limits repeated log messages.</param>
internal sealed record PeerServices(
    LocalPeer Self,
    PeerTls? Tls,
    bool AcceptsRemote,
    Limits Limits,
    Mailbox<QueuedInput> Mailbox,
    int FrameBytesMax,
    long UnsentBytesMax,
    TimeSpan SilenceTimeout,
    ILogger Log,
    RepeatedMessageFilter LogLimiter)
{
    private const int LinuxTcp = 6, LinuxUserTimeout = 18;

    /// <summary>
    /// The admission gate for peer handshakes. They count against its capacity, but never take a TLS slot, so they all run on a single
    /// worker thread. That bounds the CPU time that attackers can consume.
    /// </summary>
    private readonly SocketGate _gate = new("quorate members", new(
        TlsWorkers: 0, Handshakes: 0, PeerOptions.HandshakeTimeout, TimeoutWhenFull: TimeSpan.FromMilliseconds(200),
        WaitMax: PeerOptions.HandshakeTimeout));

    /// <inheritdoc cref="PeerOptions.KeepAliveCheckInterval"/>
    public required TimeSpan KeepAliveCheckInterval { get; init; }

    /// <summary>The reloadable peer secrets; null if they do not come from a file.</summary>
    public Reloadable<PeerSecrets>? SecretFile { get; init; }

    /// <summary>
    /// TLS with a generated certificate, for links that do not use <see cref="Tls"/>; null if no peer secret is configured.
    /// </summary>
    public SecretTls? SecretTls { get; init; }

    /// <summary>Whether outbound peer connections start with a plaintext hello even if <see cref="Tls"/> is configured.</summary>
    public bool DialsPlain { get; init; }

    /// <summary>Whether the peer port accepts connections that begin with a plaintext hello, although it has <see cref="Tls"/>.</summary>
    public bool AcceptsPlain { get; init; }

    /// <summary>
    /// Whether every inbound peer connection must authenticate, by secret or by certificate. If not, the peer port binds only one address,
    /// because additional ones could expose it to attackers.
    /// </summary>
    public bool Authenticates => Self.Secrets.HasSecret || (Tls is not null && !AcceptsPlain);

    /// <summary>Opens a TCP connection to a peer.</summary>
    public Task<Socket> Connect(
        string host, int port, TimeSpan timeout, ConcurrentDictionary<IPEndPoint, long>? tried, CancellationToken cancel) =>
        HostConnector.Connect(host, port, timeout, tried, cancel, Mailbox.Poller is null ? null : SocketWaiter.Connect);

    /// <summary>Returns the transport for a socket that may become a link. It owns the socket from now on.</summary>
    public PlainTransport TransportOf(Socket socket) =>
        Mailbox.Poller is { } poller ? new PeerTransport(socket, poller) : new PlainTransport(socket);

    /// <summary>
    /// Runs the TLS handshake on an outbound peer connection, and returns the encrypted transport. Returns <paramref name="plain"/>
    /// unchanged if outbound connections do not use <see cref="Tls"/>.
    /// </summary>
    public async Task<(Transport Transport, TlsHandshake? Tls)> Dial(Socket socket, Transport plain, string host)
    {
        if (Tls is null || DialsPlain)
            return (plain, null);
        var pending = PendingOf(socket);
        // Outbound handshakes are exempt from the limit on pending handshakes, so that unauthenticated inbound connections cannot crowd
        // them out.
        pending.TryEnter(room: null);
        try
        {
            return await Tls.Authenticate(pending, plain, host);
        }
        finally
        {
            pending.Leave();
            // Get off the admission gate's only worker thread, on which the handshake completes. A caller that blocked that thread waiting
            // for another handshake would deadlock.
            await Task.Yield();
        }
    }

    /// <summary>
    /// Creates the peer handshake for a connection. <paramref name="pending"/> must stay registered with the admission gate while the
    /// handshake runs.
    /// </summary>
    public PeerHandshake HandshakeOn(Transport transport, PendingSocket pending, bool isInitiator) =>
        new(Self, transport, () => SecretTls!.Start(pending, transport, isInitiator));

    /// <summary>Wraps the given socket so that it can enter the admission gate for peer handshakes.</summary>
    public PendingSocket PendingOf(Socket socket) =>
        new(_gate, socket, SocketListener.Unmapped(socket.RemoteEndPoint).Address, PeerOptions.HandshakeTimeout);

    /// <summary>
    /// Creates a link from a completed handshake. The link is aborted if the secret or certificate that authenticated it stops being
    /// accepted.
    /// </summary>
    public PeerSocket Link(PeerHandshake greeting, string place, PlainTransport plain, TlsHandshake? tls)
    {
        (plain as PeerTransport)?.MoveToPoller();
        var link = new PeerSocket(greeting.Peer, greeting.ProcessId, place, greeting.Transport, plain, this);
        tls?.Recheck(() => !link.Ended.IsCompleted, link.Abort);
        _ = SecretFile?.Recheck(
            () => !link.Ended.IsCompleted,
            () => Task.FromResult(greeting.IsSecretAccepted ? null : "its secret was removed from quorate.peerSecretFile"), link.Abort);
        return link;
    }

    /// <summary>Whether the peer of a connection is on this machine.</summary>
    public static bool IsLocal(Socket socket) => IPAddress.IsLoopback(SocketListener.Unmapped(socket.RemoteEndPoint).Address);

    /// <summary>Sets the socket options for a link.</summary>
    /// <remarks>
    /// Consensus detects failed members with its own timers. These options only close a connection whose packets are lost. After a network
    /// failure a new connection works immediately, while TCP would retransmit on the old one at ever longer intervals.
    /// </remarks>
    public void Prepare(Socket socket)
    {
        socket.NoDelay = true;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 1);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3);
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.ProtocolOption or SocketError.InvalidArgument)
        {
            // Some systems, such as Wine, lack these options. A link works without them.
        }
        if (OperatingSystem.IsLinux())
            socket.SetRawSocketOption(LinuxTcp, LinuxUserTimeout, BitConverter.GetBytes((int)SilenceTimeout.TotalMilliseconds));
    }
}
