namespace Quorate.Hosts.Tcp;

/// <summary>A port for clients, plain or TLS. The constructor binds it, so a port in use is reported before the server starts.</summary>
internal sealed class ClientListener(
    ListenAddress address, int backlog, ConnectionLimiter limiter, ClientServices services, TlsAcceptor? tls)
    : SocketListener(Bind(address, backlog), services.Log)
{
    /// <summary>
    /// The sizes of a connection's OS send and receive buffers. Without a fixed size they grow to megabytes, and a client that never reads
    /// could tie up that memory with unread replies and queued requests.
    /// </summary>
    private const int SendBufferBytes = 256 << 10, ReceiveBufferBytes = 128 << 10;

    private const int RoomMin = 16;

    /// <summary>Enough bytes for a ConnectRequest.</summary>
    private const int PeekBytes = 64;

    /// <summary>
    /// How long a connection keeps counting against maxClientCnxns after its TLS handshake fails. Without this penalty, one address could
    /// use up all CPU time with failing handshakes.
    /// </summary>
    private static readonly TimeSpan FailurePenalty = TimeSpan.FromSeconds(2);

    /// <summary>How long a TLS-only port waits for a new client's first byte before closing the connection.</summary>
    private static readonly TimeSpan TlsSilenceMax = TimeSpan.FromSeconds(3);

    private readonly int _backlogMax = backlog < 0 ? int.MaxValue : Math.Max(1, backlog);
    private readonly ListenAddress _address = address;

    /// <summary>Whether a port with TLS also accepts clients without it.</summary>
    public bool AcceptsPlain { get; init; }

    /// <summary>
    /// Whether the listener may slow down accepting under load. This is Linux-only, because other systems either cannot resize a listen
    /// backlog, or refuse the connections that overflow it.
    /// </summary>
    private static bool CanPace => OperatingSystem.IsLinux();

    private bool NeedsTls => tls is not null && !AcceptsPlain;

    private TimeSpan Timeout => services.Gate.Limits.Timeout;

    private TimeSpan SilenceMax => NeedsTls && TlsSilenceMax < Timeout ? TlsSilenceMax : Timeout;

    public override void Open()
    {
        if (_address.IsOnlyReserved)
            OpenReserved(_address, _backlogMax);
    }

    public override async Task Run()
    {
        HostLog.Listening(services.Log, tls is null ? Local.ToString() : $"{Local} ({(AcceptsPlain ? "plain and TLS" : "TLS")})");
        if (CanPace)
            services.Gate.BacklogChanged += LimitBacklog;
        await Accept(Admit);
        services.Gate.BacklogChanged -= LimitBacklog;
    }

    protected override Task Pace(TimeSpan time, bool wasBacklogEmpty) =>
        CanPace ? services.Gate.Accepted(time, wasBacklogEmpty) : Task.CompletedTask;

    private void LimitBacklog(int? length) => SetBacklog(Math.Clamp(length ?? int.MaxValue, 1, _backlogMax));

    /// <exception cref="StartRefusedException">The port is in use, or the address does not belong to this machine.</exception>
    private static Socket[] Bind(ListenAddress address, int backlog)
    {
        var sockets = address.BindForClients(backlog);
        foreach (var socket in sockets)
        {
            socket.SendBufferSize = SendBufferBytes;         // inherited by accepted sockets
            socket.ReceiveBufferSize = ReceiveBufferBytes;
            if (!OperatingSystem.IsLinux())
                continue;
            SystemBuffers.LimitUnsent(socket);
            SystemBuffers.LimitUnread(socket);
        }
        return sockets;
    }

    private void Admit(Socket socket)
    {
        var remote = Unmapped(socket.RemoteEndPoint);
        var shortage = FileDescriptors.Refuse(socket, services.ReservedDescriptors);
        if (shortage is not null)
        {
            limiter.RecordShortage();
            Refuse(socket, remote, shortage);
            return;
        }
        if (limiter.Enter(remote.Address) is { } limit)
        {
            Refuse(socket, remote, limit);
            return;
        }
        if (OperatingSystem.IsLinux())
            SystemBuffers.KeepReceiveBufferSmall(socket);
        HostMeters.Connections.Add(1);
        _ = Serve(new(services.Gate, socket, remote.Address, SilenceMax), remote);
    }

    private void Refuse(Socket socket, IPEndPoint remote, string reason)
    {
        HostLog.ConnectionRefused(services.Log, remote, reason);
        services.Refused.Add();
        socket.Dispose();
    }

    /// <summary>
    /// Returns the remaining connection capacity, which the admission gate uses to limit unfinished TLS handshakes; null on a port without
    /// TLS.
    /// </summary>
    private int? Room()
    {
        if (tls is null)
            return null;
        var descriptors = FileDescriptors.Max is { } max ? max - FileDescriptors.Reserve(services.ReservedDescriptors, max) : int.MaxValue;
        return (int)Math.Max(RoomMin, Math.Min(limiter.Max, descriptors) - limiter.Count);
    }

    /// <summary>
    /// Admits the connection and starts its receive loop. The loop is not awaited, because that would keep this method's state machine in
    /// memory for every connected client.
    /// </summary>
    private async Task Serve(PendingSocket pending, IPEndPoint remote)
    {
        var socket = pending.Socket;
        var plain = !NeedsTls && services.Mailbox.Poller is { } poller ? new PolledTransport(socket, poller) : new PlainTransport(socket);
        try
        {
            if (pending.TryEnter(Room()) && await Open(pending, plain, remote) is { } client)
            {
                // Leave the admission gate's worker thread before starting the receive loop. Receives can keep completing synchronously, so
                // the loop could otherwise occupy that worker indefinitely.
                if (pending.NeedsSlot || plain is not PolledTransport)
                    await Task.Yield();
                client.Ended = () => Release(socket, remote, TimeSpan.Zero);
                _ = client.Run();
                return;
            }
        }
        catch (Exception e) when (Transport.IsEnd(e))
        {
            // The connection ended before it was served.
        }
        catch (Exception e)
        {
            HostLog.ConnectionBroke(services.Log, e, remote);
        }
        pending.Leave();
        ReportDismissal(pending, remote);
        plain.Dispose();
        Release(socket, remote, pending is { NeedsSlot: true, Steps: > 0 } ? FailurePenalty : TimeSpan.Zero);
    }

    /// <summary>
    /// Waits for the client's first bytes and for its turn at the admission gate, and performs the TLS handshake if needed. Returns null if
    /// the connection is closed or rejected along the way.
    /// </summary>
    private async ValueTask<ClientSocket?> Open(PendingSocket pending, PlainTransport plain, IPEndPoint remote)
    {
        var socket = pending.Socket;
        if (socket.Available == 0)
            await WaitForBytes(pending, plain);
        var first = SocketPeek.Unread(socket, stackalloc byte[PeekBytes]);
        if (first.IsEmpty)
            return null;
        var isTls = NeedsTls || (tls is not null && first[0] == HandshakeStream.HandshakeRecord);
        var kind = isTls ? FrameKind.NeedMore : FirstBytes.KindOf(first);
        pending.NeedsSlot = isTls;
        // Four-letter words skip the queue: operators and probes need answers most when the server is overloaded.
        if (kind != FrameKind.FourLetterWord && !await pending.TakeTurn())
            return null;
        socket.NoDelay = true;
        var connection = isTls ? await tls!.Handshake(pending, remote) : (plain, default);
        if (connection is not var (transport, verifiedIdentities) || !pending.TryOpen())
            return null;
        if (kind == FrameKind.Frame)
            // Tell the admission gate about the waiting request now. If that were left to the receive loop, the gate would admit all queued
            // connections before it had counted a single request.
            pending.RecordRequest();
        return new(transport, remote, verifiedIdentities, services)
        {
            PendingConnection = pending,
            SystemBuffers = OperatingSystem.IsLinux() ? new(socket) : null,
        };
    }

    /// <summary>
    /// Waits until the client sends data or closes the connection. Uses the server's own poller where possible, because one async .NET
    /// receive registers the socket with .NET's polling thread, which every later request would then wake too.
    /// </summary>
    private async ValueTask WaitForBytes(PendingSocket pending, PlainTransport plain)
    {
        if (tls is not null || plain is not PolledTransport)
        {
            await pending.Socket.ReceiveAsync(new byte[1], SocketFlags.Peek, pending.Dismissed);
            return;
        }
        using var ending = pending.Dismissed.UnsafeRegister(static plain => _ = ((Transport)plain!).Shutdown().AsTask(), plain);
        do
            await plain.Receive(Memory<byte>.Empty);
        while (!pending.Socket.Poll(0, SelectMode.SelectRead));
    }

    private void ReportDismissal(PendingSocket pending, IPEndPoint remote)
    {
        switch (pending.Dismissal)
        {
            case Dismissal.Silent or Dismissal.Slow:
                var task = NeedsTls || pending.NeedsSlot ? "complete the TLS handshake" : "request a session";
                var time = pending.Dismissal == Dismissal.Silent ? SilenceMax : Timeout;
                HostLog.ClientRefused(
                    services.Log, remote, string.Create(CultureInfo.InvariantCulture, $"it did not {task} within {time.TotalSeconds} s"));
                break;
            case Dismissal.NoSlot:
                services.Refused.Add();
                HostLog.ClientRefused(services.Log, remote,
                    $"the limit of {services.Gate.Limits.Handshakes} TLS handshakes has been reached (quorate.maxTlsHandshakes)");
                break;
            case Dismissal.NoRoom:
                Refuse(pending.Socket, remote, "pending TLS handshakes are using half of the connection capacity (maxCnxns, ulimit -n)");
                break;
        }
    }

    private void Release(Socket socket, IPEndPoint remote, TimeSpan penalty)
    {
        socket.Dispose();
        _ = limiter.Leave(remote.Address, penalty);
        HostMeters.Connections.Add(-1);
    }
}
