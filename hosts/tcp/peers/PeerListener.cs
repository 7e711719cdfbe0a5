namespace Quorate.Hosts.Tcp;

/// <summary>Accepts connections from other members. The constructor binds the port.</summary>
/// <param name="address">The address of the port.</param>
/// <param name="services">The services that all links share.</param>
/// <param name="slots">Returns the slot of a server.</param>
/// <param name="addressesForUnlisted">Returns the addresses that the certificate of a caller without a server line may match.</param>
/// <exception cref="StartRefusedException">The port is in use, or the address does not belong to this machine.</exception>
internal sealed class PeerListener(
    ListenAddress address, PeerServices services, Func<ServerId, PeerSlot> slots, Func<PeerAddress[]> addressesForUnlisted)
    : SocketListener(services.Authenticates ? address.BindEach(Backlog) : [address.Bind(Backlog)], services.Log)
{
    private const int Backlog = 128;

    /// <summary>
    /// The log for rejected connections. It is rate-limited, because an attacker can get past the duplicate-message filter by varying the
    /// rejection reason, for example with different certificate names.
    /// </summary>
    private readonly RateLimitedLogger _refusals = new(services.Log, linesMax: 20, TimeSpan.FromSeconds(10));

    public bool TakesEachAddress => services.Authenticates;

    public override async Task Run()
    {
        HostLog.PeersExpected(services.Log, Local.ToString());
        await Accept(socket => _ = Serve(socket));
    }

    private async Task Serve(Socket socket)
    {
        using var plain = services.TransportOf(socket);
        if (await Authenticated(socket, plain) is { } link)
            await link.Receive();
    }

    private async Task<PeerSocket?> Authenticated(Socket socket, PlainTransport plain)
    {
        var caller = "";
        PendingSocket? pending = null;
        try
        {
            if (FileDescriptors.Refuse(socket, services.Limits.ReservedDescriptors, isFromMember: true) is { } shortage)
                return Refuse("anyone", shortage);
            pending = services.PendingOf(socket);
            if (!pending.TryEnter(room: services.Limits.PeerHandshakes))
                return Refuse("anyone", PeerFaults.Describe(PeerFault.TooManyHandshakes));
            caller = Unmapped(socket.RemoteEndPoint).ToString();
            using var cut = pending.Dismissed.UnsafeRegister(static plain => ((Transport)plain!).Dispose(), plain);
            return await Handshake(pending, plain, caller);
        }
        catch (Exception e) when (e is AuthenticationException || Transport.IsEnd(e))
        {
            return Refuse(caller, e is AuthenticationException ? e.Message : PeerFaults.Describe(PeerFault.Incomplete));
        }
        catch (Exception e)
        {
            HostLog.PeerBroke(services.Log, e, caller);
            return null;
        }
        finally
        {
            pending?.Leave();
        }
    }

    private async Task<PeerSocket?> Handshake(PendingSocket pending, PlainTransport plain, string place)
    {
        var socket = pending.Socket;
        services.Prepare(socket);
        var usesTls = services.Tls is not null && (!services.AcceptsPlain || await BeginsWithTls(socket, plain));
        var (transport, tls) = usesTls ? await services.Tls!.Authenticate(pending, plain, host: null) : (plain, null);
        var greeting = services.HandshakeOn(transport, pending, isInitiator: false);
        PeerSocket? link = null;
        try
        {
            return link = await Respond(greeting, socket, plain, tls, place);
        }
        finally
        {
            if (link is null)
                // Dispose promptly, or an attacker could pile up the native memory of rejected TLS sessions.
                greeting.Transport.Dispose();
        }
    }

    private async Task<PeerSocket?> Respond(PeerHandshake greeting, Socket socket, PlainTransport plain, TlsHandshake? tls, string place)
    {
        var isNear = PeerServices.IsLocal(socket);
        var fault = await greeting.Respond(
            id => tls is not null && slots(id).Addresses is [_, ..] known && !services.Tls!.IsFor(tls.Certificate!, known));
        if (fault == PeerFault.ProbeOnly)
        {
            var prober = slots(greeting.Peer);
            if (prober.LinkedProcess == greeting.ProcessId)
                prober.ProbedAt = Unmapped(socket.LocalEndPoint).Address;
            return null;
        }
        var caller = greeting.Peer.Value > 0 ? $"{place}, which claims to be member {greeting.Peer}" : place;
        if (fault is PeerFault.None or PeerFault.SecretMismatch)
            slots(greeting.Peer).WithWrongSecret = fault == PeerFault.None ? null : greeting.ProcessId;
        if (fault != PeerFault.None)
            return Refuse(caller, PeerFaults.Describe(fault));

        var slot = slots(greeting.Peer);
        if (tls is null && !isNear && !services.AcceptsRemote)
            return Refuse(caller, PeerFaults.Describe(await greeting.Refuse(PeerFault.NotAuthenticated)));
        var listed = slot.Addresses;
        var isListed = listed.Length > 0;
        if (tls is not null && !services.Tls!.IsFor(tls.Certificate!, isListed ? listed : addressesForUnlisted()))
        {
            slot.Unlisted = isListed ? null : new(slot.Id, place, SystemClock.Instant());
            return Refuse(caller, PeerFaults.Describe(await greeting.Refuse(isListed ? PeerFault.WrongCertificate : PeerFault.NotListed)));
        }

        (var link, fault) = await slot.Link(greeting.ProcessId, async () =>
        {
            await greeting.Accept();
            return services.Link(greeting, place, plain, tls);
        }, process => AddressCheck.Listens(slot, process, services));
        if (fault != PeerFault.None)
            Refuse(caller, $"{PeerFaults.Describe(await greeting.Refuse(fault))} (the connected one is at {slot.LinkedAddress})");
        return link;
    }

    /// <summary>Peeks at the connection's first byte, and returns whether it starts a TLS handshake.</summary>
    private static async Task<bool> BeginsWithTls(Socket socket, Transport plain)
    {
        await plain.Receive(Memory<byte>.Empty);
        return SocketPeek.Unread(socket, stackalloc byte[1]) is [HandshakeStream.HandshakeRecord];
    }

    private PeerSocket? Refuse(string caller, string why)
    {
        // Suppress repeats of the same IP address and reason. The source port is left out, because it changes with every connection.
        if (services.LogLimiter.Allows(caller[..Math.Max(0, caller.LastIndexOf(':'))] + why))
            HostLog.CallerRefused(_refusals, caller, why);
        return null;
    }
}
