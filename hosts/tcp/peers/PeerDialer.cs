namespace Quorate.Hosts.Tcp;

/// <summary>Connects to one peer, and reconnects whenever the link drops.</summary>
/// <param name="slot">The slot of the member.</param>
/// <param name="services">The services that all links share.</param>
/// <param name="dialDelay">How long to wait for the member to connect first.</param>
internal sealed class PeerDialer(PeerSlot slot, PeerServices services, TimeSpan dialDelay)
{
    private static readonly TimeSpan FirstRetry = TimeSpan.FromMilliseconds(50);

    /// <summary>The longest delay between attempts. An attempt is cheap, and a restarted member should be connected soon.</summary>
    private static readonly TimeSpan LastRetry = TimeSpan.FromMilliseconds(500);

    /// <summary>A link that lasted this long resets the backoff.</summary>
    private static readonly TimeSpan StableLinkTime = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1);

    private readonly Backoff _backoff = new(FirstRetry, LastRetry);
    private readonly ConcurrentDictionary<IPEndPoint, long> _tried = new();   // the endpoints dialed since the last successful link

    /// <summary>Keeps reconnecting until <paramref name="stop"/> is cancelled. Cancelling does not close an established link.</summary>
    public async Task Run(CancellationToken stop)
    {
        var attempts = 0;
        try
        {
            while (!stop.IsCancellationRequested)
            {
                await slot.LinkEnded.WaitAsync(stop);
                if (dialDelay > TimeSpan.Zero)
                    await Task.Delay(dialDelay, stop);
                if (!slot.LinkEnded.IsCompleted)
                    continue;
                if (slot.Addresses is not { Length: > 0 } addresses)
                    return;
                if (await Linked(addresses[attempts++ % addresses.Length], stop) is { } link)
                {
                    _tried.Clear();
                    var begun = SystemClock.Instant();
                    await link.Receive();
                    if (SystemClock.Instant() - begun > StableLinkTime)
                        _backoff.Reset();
                }
                await Task.Delay(_backoff.Next(), stop);
            }
        }
        catch (OperationCanceledException)
        {
            // Cancellation is the normal way to stop the dialer.
        }
    }

    private async Task<PeerSocket?> Linked(PeerAddress address, CancellationToken stop)
    {
        PlainTransport? plain = null;
        PeerSocket? link = null;
        using var slow = CancellationTokenSource.CreateLinkedTokenSource(stop);
        try
        {
            var socket = await Open(address, stop);
            plain = services.TransportOf(socket);
            slow.CancelAfter(PeerOptions.HandshakeTimeout);
            using var cut = slow.Token.UnsafeRegister(static plain => ((Transport)plain!).Dispose(), plain);
            return link = await Handshake(socket, plain, address);
        }
        catch (Exception e) when (e is AuthenticationException || Transport.IsEnd(e))
        {
            if (!stop.IsCancellationRequested)
                Fail(LinkFailure.Of(address, e, plain is not null && !slow.IsCancellationRequested), e is AuthenticationException);
        }
        catch (Exception e)
        {
            HostLog.PeerBroke(services.Log, e, address.ToString());
        }
        finally
        {
            if (link is null)
                plain?.Dispose();
        }
        return null;
    }

    /// <summary>
    /// Connects to the given address. If its host name no longer resolves, tries the IP addresses that it resolved to before. That is safe,
    /// because the handshake verifies which member answers.
    /// </summary>
    private async Task<Socket> Open(PeerAddress address, CancellationToken stop)
    {
        try
        {
            return await services.Connect(address.Host, address.Port, ConnectTimeout, _tried, stop);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.HostNotFound)
        {
            foreach (var former in HostConnector.FormerAddresses(address.Host).Shuffle())
            {
                var attempt = services.Connect($"{former}", address.Port, ConnectTimeout, tried: null, stop);
                await ((Task)attempt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (attempt.IsCompletedSuccessfully)
                    return await attempt;
            }
            throw;
        }
    }

    private async Task<PeerSocket?> Handshake(Socket socket, PlainTransport plain, PeerAddress address)
    {
        // If the port is in the ephemeral range and nothing listens, TCP can connect the socket to itself.
        if (Equals(socket.LocalEndPoint, socket.RemoteEndPoint))
            return Fail(new(address, "no server is listening there", null), isRefusal: false);
        services.Prepare(socket);
        var (transport, tls) = await services.Dial(socket, plain, address.Host);
        if (tls is null && !services.AcceptsRemote && !PeerServices.IsLocal(socket))
            return Fail(new(address, PeerFaults.Describe(PeerFault.NotAuthenticated), "Then restart them."), isRefusal: true);
        // The member may have connected to us during a slow DNS lookup or TLS handshake.
        if (!slot.LinkEnded.IsCompleted)
            return null;
        var pending = services.PendingOf(socket);
        var greeting = services.HandshakeOn(transport, pending, isInitiator: true);
        PeerSocket? link = null;
        try
        {
            // Outbound handshakes are exempt from the limit on pending handshakes, so that unauthenticated inbound connections cannot crowd
            // them out.
            pending.TryEnter(room: null);
            var fault = await greeting.Initiate(slot.Id);
            if (fault != PeerFault.None)
                return Fail(greeting.FailureOf(fault, address), fault != PeerFault.Incomplete);
            (link, _) = await slot.Link(greeting.ProcessId, () => Task.FromResult(services.Link(greeting, address.ToString(), plain, tls)));
            return link;
        }
        finally
        {
            pending.Leave();
            if (link is null)
                greeting.Transport.Dispose();
        }
    }

    private PeerSocket? Fail(LinkFailure failure, bool isRefusal)
    {
        var (address, why, _, _) = slot.Failure = failure;
        if (!services.LogLimiter.Allows($"{slot.Id} {address} {why}"))
            return null;
        if (isRefusal)
            HostLog.PeerRefused(services.Log, slot.Id, address.ToString(), why);
        else
            HostLog.PeerUnreached(services.Log, slot.Id, address.ToString(), why);
        return null;
    }
}
