namespace Quorate.Hosts.Embedded;

/// <summary>
/// Manages a server's three listeners: the peer port, the plaintext client port and the TLS client port. Their addresses come from the
/// configuration, but a reconfig can move the peer and plaintext ports while the server runs.
/// </summary>
/// <remarks><see cref="Bind()"/> binds the ports.</remarks>
/// <param name="options">The options of the server.</param>
/// <param name="peers">Binds a port for members; null in an ensemble of one.</param>
/// <param name="clients">Binds a port for clients, with TLS or without.</param>
/// <param name="log">The log.</param>
internal sealed class ServerListeners(
    ServerOptions options, Func<ListenAddress, IListener>? peers, Func<ListenAddress, bool, IListener> clients, ILogger log) : IDisposable
{
    private readonly object _gate = new();
    private readonly RebindableListener? _peers = peers is null ? null : new(peers, log);
    private readonly RebindableListener? _clients = options.Clients is null ? null : new(at => clients(at, false), log);
    private readonly RebindableListener? _secureClients = options.SecureClients is null ? null : new(at => clients(at, true), log);
    private MemberList? _list;
    private string? _disagreement;
    private bool _isBound, _acceptsClients, _holdsClients;

    /// <summary>The endpoints for clients: plain, then TLS.</summary>
    public IReadOnlyList<IPEndPoint> Clients =>
        [.. new[] { _clients, _secureClients }.OfType<RebindableListener>().Select(static listener => listener.Local)];

    /// <summary>The endpoint for other members; null in an ensemble of one.</summary>
    public IPEndPoint? Peers => _peers?.Local;

    /// <summary>The listen address of the plaintext client port; null while it is not open.</summary>
    public IPAddress? PlainClients => _clients?.Address;

    /// <summary>
    /// The plaintext client port as host:port; empty while it is not bound or its address is lost, and null if the server has none.
    /// </summary>
    public string? BoundClients => _clients?.Bound;

    /// <summary>
    /// The TLS client port as host:port; empty while it is not bound or its IP address is lost, and null if the server has none.
    /// </summary>
    public string? BoundSecureClients => _secureClients?.Bound;

    /// <summary>
    /// This server's client address as written in the member list, once the client port has been bound to match it; otherwise empty.
    /// </summary>
    /// <remarks>
    /// It tells other members that an address change has taken effect. The bound address alone cannot show that, because it also depends on
    /// this server's clientPortAddress when the member list gives no host.
    /// </remarks>
    public string AppliedClients => Volatile.Read(ref _list) is { } list
        && string.Equals(BoundClients, MemberListPorts.Clients(options, list)?.ToString(), StringComparison.OrdinalIgnoreCase)
        ? list.Members.FirstOrDefault(it => it.Id == options.Settings.Id)?.ClientAddress ?? "" : "";

    public IEnumerable<RebindableListener> All => new[] { _peers, _clients, _secureClients }.OfType<RebindableListener>();

    /// <summary>Binds all ports. If a reconfig has changed the member list, the ports from the list are used.</summary>
    /// <exception cref="StartRefusedException">A configured port cannot be bound. The message says what to change.</exception>
    public void Bind()
    {
        // Bind outside the lock: DNS may be slow, and the kernel thread takes the same lock.
        var list = Volatile.Read(ref _list);
        // Fail startup if two listeners share a port, with two exceptions. Ports from the member list are skipped, because only a running
        // member can receive a corrected list. The check is also skipped during a takeover from ZooKeeper, where failing would leave no
        // service running.
        if (options.BeforeServing is null)
            ListenAddress.RefuseShared(Array.FindAll(MemberListPorts.All(options, list), static it => !it.IsListed));
        // Bind the TLS port first, so that it wins if the member list gives the same port number for plaintext clients.
        Bind(_secureClients, options.SecureClients);
        Bind(_clients, MemberListPorts.Clients(options, list));
        // Bind the peer port last. ZooKeeper binds its peer port only while it is the leader, so during a takeover this server could
        // otherwise take the port from a ZooKeeper that is still running.
        Bind(_peers, _peers is null ? null : MemberListPorts.Peers(options, list));
        lock (_gate)
        {
            _isBound = true;
            if (_list != list)
                Follow(_list!);
        }
    }

    /// <summary>Binds the ports that are not bound yet. Returns why one of them is still missing; null if none is.</summary>
    /// <exception cref="StartRefusedException">A port cannot be bound although no other program has it.</exception>
    public string? TryBind()
    {
        try
        {
            Bind();
            return All.Any(static listener => listener.Address is null) ? "This member's hostname does not resolve yet." : null;
        }
        catch (StartRefusedException e) when (RebindableListener.IsTaken(e))
        {
            return e.Fact;
        }
    }

    public void AcceptPeers() => _peers?.Run();

    /// <summary>Opens the client ports as soon as they are not held.</summary>
    public void AcceptClients()
    {
        lock (_gate)
        {
            _acceptsClients = true;
            HoldClients(_holdsClients);
        }
    }

    /// <summary>Sets whether the client ports refuse connections. They stay bound either way. Does not wait.</summary>
    public void HoldClients(bool holds)
    {
        lock (_gate)
        {
            _holdsClients = holds;
            if (!_acceptsClients)
                return;
            foreach (var listener in new[] { _clients, _secureClients })
                if (holds)
                    listener?.Pause();
                else
                    listener?.Run();
        }
    }

    /// <summary>Moves the listeners to the ports in a new member list. Does not wait.</summary>
    public void Follow(MemberList list)
    {
        lock (_gate)
        {
            var former = _list;
            _list = list;
            if (_isBound)
            {
                Move(_peers, MemberListPorts.Peers(options, list), former);
                Move(_clients, MemberListPorts.Clients(options, list), former);
            }
            var disagreement = MemberListPorts.Disagreement(options, list);
            if (disagreement is not null && disagreement != _disagreement)
                HostLog.Message(log, LogLevel.Warning, disagreement);
            _disagreement = disagreement;
        }
    }

    public void CloseClients()
    {
        _clients?.Dispose();
        _secureClients?.Dispose();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        CloseClients();
        _peers?.Dispose();
    }

    private void Bind(RebindableListener? listener, ListenAddress? address)
    {
        if (address is not null && listener is { Address: null, Problem: null })
            listener.Bind(address, isMember: _peers is not null);
    }

    private void Move(RebindableListener? listener, ListenAddress? address, MemberList? former)
    {
        if (listener is null || address is null)
            return;
        var isReleased = former is not null && MemberListPorts.IsUsedByAnother(options, former, address.Port)
            && !MemberListPorts.IsUsedByAnother(options, _list!, address.Port);
        listener.Move(address, mayBeSwapped: isReleased);
    }
}
