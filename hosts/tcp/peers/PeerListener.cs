using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Quorate.Hosts.Tcp;

/// <summary>Accepts connections from other members.</summary>
internal sealed class PeerListener : IListener
{
    private const int Backlog = 128;

    /// <summary>The timeout of a handshake while others wait, so that unauthenticated peers cannot block members.</summary>
    private static readonly TimeSpan TimeoutWhenFull = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly Socket _socket;
    private readonly PeerServices _services;
    private readonly Func<ServerId, PeerSlot> _slots;
    private readonly HandshakeLimiter _handshakes;

    /// <summary>Binds the port.</summary>
    /// <exception cref="StartRefusedException">The port is in use, or the address does not belong to this machine.</exception>
    public PeerListener(ListenAddress address, PeerServices services, Func<ServerId, PeerSlot> slots)
    {
        _services = services;
        _handshakes = new(services.Limits.PeerHandshakes, TimeoutWhenFull);
        _slots = slots;
        _socket = address.Bind(Backlog);
        Local = (IPEndPoint)_socket.LocalEndPoint!;
    }

    /// <summary>The endpoint on which the port listens.</summary>
    public IPEndPoint Local { get; }

    /// <summary>Accepts connections until the listener is disposed.</summary>
    public async Task Run()
    {
        HostLog.PeersExpected(_services.Log, Local.ToString());
        while (true)
        {
            try
            {
                _ = Serve(await _socket.AcceptAsync());
            }
            catch (SocketException e) when (e.SocketErrorCode is not (SocketError.OperationAborted or SocketError.NotSocket))
            {
                HostLog.AcceptFailed(_services.Log, Local.ToString(), e.Message);
                await Task.Delay(RetryDelay);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                return;
            }
        }
    }

    /// <summary>Stops accepting connections. Links stay open.</summary>
    public void Dispose() => _socket.Dispose();

    private async Task Serve(Socket socket)
    {
        // Do not run the handshake on the accept loop, since it needs CPU time.
        await Task.Yield();
        using (socket)
        {
            if (await Authenticated(socket) is { } link)
                await link.Receive();
        }
    }

    private async Task<PeerSocket?> Authenticated(Socket socket)
    {
        var caller = "";
        HandshakeSlot? turn = null;
        try
        {
            if (FileDescriptors.Refuse(socket, _services.Limits.ReservedDescriptors, isFromMember: true) is { } shortage)
                return Refuse("anyone", shortage);
            turn = _handshakes.Begin(socket);
            if (turn is null)
                return Refuse("anyone", PeerFaults.Describe(PeerFault.TooManyHandshakes));
            caller = AddressOf(socket);
            using var late = new CancellationTokenSource(PeerLinks.HandshakeTimeout);
            using var cut = late.Token.UnsafeRegister(static socket => ((Socket)socket!).Dispose(), socket);
            return await Handshake(socket, caller);
        }
        catch (Exception e) when (e is AuthenticationException || Transport.IsEnd(e))
        {
            return Refuse(caller, e is AuthenticationException ? e.Message : PeerFaults.Describe(PeerFault.Incomplete));
        }
        catch (Exception e)
        {
            HostLog.PeerBroke(_services.Log, e, caller);
            return null;
        }
        finally
        {
            _handshakes.End(turn);
        }
    }

    private async Task<PeerSocket?> Handshake(Socket socket, string caller)
    {
        _services.Prepare(socket);
        var isNear = PeerServices.IsLocal(socket);
        var (transport, tls) = _services.Tls is not null
            && (!_services.AcceptsPlain || await HandshakeStream.Begins(socket, PeerLinks.HandshakeTimeout))
            ? await _services.Tls.Authenticate(socket, host: null)
            : (new PlainTransport(socket), null);
        var greeting = new PeerHandshake(_services.Self, transport);
        var fault = await greeting.Respond();
        if (fault == PeerFault.ProbeOnly)
            return null;
        if (greeting.Peer.Value > 0)
            caller = $"{caller}, which claims to be member {greeting.Peer}";
        if (fault != PeerFault.None)
            return Refuse(caller, PeerFaults.Describe(fault));

        var slot = _slots(greeting.Peer);
        if (tls is null && !isNear && !_services.AcceptsRemote)
            return Refuse(caller, PeerFaults.Describe(await greeting.Refuse(PeerFault.NotAuthenticated)));
        if (tls is not null && !_services.Tls!.IsFor(tls.Certificate!, slot.Addresses))
            return Refuse(caller, PeerFaults.Describe(await greeting.Refuse(PeerFault.WrongCertificate)));

        var place = AddressOf(socket);
        (var link, fault) = await slot.Link(greeting.ProcessId, async () =>
        {
            await greeting.Accept();
            return _services.Link(greeting, place, transport, tls);
        }, () => NewAddressCheck.Listens(slot, greeting.ProcessId, _services));
        if (fault != PeerFault.None)
            Refuse(caller, $"{PeerFaults.Describe(await greeting.Refuse(fault))} (the connected one is at {slot.LinkedAddress})");
        return link;
    }

    private PeerSocket? Refuse(string caller, string why)
    {
        // Limit the rate per address and reason; the port differs each time.
        if (_services.LogLimiter.Allows(caller[..Math.Max(0, caller.LastIndexOf(':'))] + why))
            HostLog.CallerRefused(_services.Log, caller, why);
        return null;
    }

    private static string AddressOf(Socket socket)
    {
        var remote = (IPEndPoint)socket.RemoteEndPoint!;
        return new IPEndPoint(remote.Address.IsIPv4MappedToIPv6 ? remote.Address.MapToIPv4() : remote.Address, remote.Port).ToString();
    }
}
