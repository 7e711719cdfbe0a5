namespace Quorate.Hosts.Tcp;

/// <summary>
/// Manages this server's peer links: one ordered stream of frames per peer, reconnected when it drops. Connects, disconnects and received
/// frames are passed to the kernel thread as inputs.
/// </summary>
/// <remarks>
/// The member with the higher id connects, and only while there is no link. So each pair has one connection, and no simultaneous connects;
/// ZooKeeper has the same rule. Once both are running, the connection arrives within half a second. If none arrives, the member with the
/// lower id connects as well: a reconfig may have changed its address while one of the two was down.
/// </remarks>
internal sealed class PeerLinks : IDisposable
{
    /// <summary>How long the member with the lower id waits for a connection before it connects itself.</summary>
    private static readonly TimeSpan DialDelay = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan RepeatedLineInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan SilenceMin = TimeSpan.FromSeconds(2), CallIntervalMax = TimeSpan.FromSeconds(10);

    private readonly object _gate = new();
    private readonly PeerServices _services;
    private readonly PeerSlot?[] _slots = new PeerSlot?[byte.MaxValue + 1];
    private readonly CancellationTokenSource?[] _dialers = new CancellationTokenSource?[byte.MaxValue + 1];
    private readonly bool _hasMembersFile;
    private IReadOnlyList<EnsembleMember> _members = [];
    private bool _started, _disposed;

    /// <summary>Reads or generates the certificates.</summary>
    /// <exception cref="StartRefusedException">A certificate cannot be used. The message says what to change.</exception>
    public PeerLinks(
        PeerOptions options, Settings settings, Limits limits, int frameBytesMax, Mailbox<QueuedInput> mailbox, ILogger log)
    {
        _hasMembersFile = settings.MembersFile is not null;
        var silence = settings.ElectionTimeout * 4;
        var secrets = options.SecretFile is null ? null : PeerSecrets.Read(options.SecretFile);
        var tls = options.Tls is null ? null : new PeerTls(options.Tls, options.VerifyHostNames);
        Files = [.. new Reloadable?[] { secrets, tls?.Certificates }.OfType<Reloadable>()];
        var self = new LocalPeer(settings.Id, options.Secret, secrets);
        _services = new(
            self,
            tls,
            AcceptsRemote: options.Insecure || self.Secrets.HasSecret,
            limits, mailbox, frameBytesMax, options.UnsentBytesMax,
            silence > SilenceMin ? silence : SilenceMin,
            log, new RepeatedMessageFilter(RepeatedLineInterval))
        {
            KeepAliveCheckInterval = options.KeepAliveCheckInterval,
            SecretFile = secrets,
            SecretTls = self.Secrets.HasSecret ? new() : null,
            DialsPlain = options.DialsPlain,
            AcceptsPlain = options.Tls is { UnifiesPort: true },
        };
        if (!options.DialsPlain)
            tls?.TryChangesWith(ProbeAllWith);
    }

    /// <summary>The secrets and certificates that are read again when their files change.</summary>
    public IReadOnlyList<Reloadable> Files { get; }

    /// <summary>The peer TLS configuration that uses the operator's certificate files; null if none are configured.</summary>
    public PeerTls? Tls => _services.Tls;

    /// <summary>The host at which other members reach this one; null if it is unknown.</summary>
    public string? OwnHost { get; private set; }

    /// <summary>Whether any peer appears to run on another machine.</summary>
    public bool HasRemote => _slots.Any(static slot => slot?.IsRemote == true);

    /// <summary>The addresses of this machine at which the linked members reach it.</summary>
    public IEnumerable<IPAddress> ReachedAt =>
        _slots.Select(static slot => slot?.LinkedAddress is null ? null : slot.ProbedAt).OfType<IPAddress>();

    /// <summary>Whether this server is in the cluster's current member list.</summary>
    public bool IsMember { get; set; }

    /// <summary>Called whenever a peer answers an address probe, which may change <see cref="Contacts"/>.</summary>
    public Action? OnReached { get; set; }

    /// <summary>Binds a port for other members.</summary>
    /// <exception cref="StartRefusedException">The port cannot be bound. The message says what to change.</exception>
    public IListener Listen(ListenAddress address) => new PeerListener(address, _services, SlotOf, AddressesForUnlisted);

    /// <summary>Records the configured members' addresses, which their certificates must match.</summary>
    public void Configure(IReadOnlyList<EnsembleMember> members)
    {
        foreach (var member in members)
            if (member.Id != _services.Self.Id && PeerAddress.TryParse(member.PeerAddress, out var address))
                SlotOf(member.Id).Addresses = [address];
        _members = members;
    }

    /// <summary>Starts dialing the peers.</summary>
    public void Start()
    {
        lock (_gate)
        {
            _started = true;
            UpdateMembers(_members);
        }
    }

    /// <summary>Applies a new member list. Removed members are no longer dialed, but existing links to them stay open.</summary>
    public void UpdateMembers(IReadOnlyList<EnsembleMember> members)
    {
        lock (_gate)
        {
            _members = members;
            // This server may be listed twice. Skip its configured entry if that has no usable address (0.0.0.0, for example), and use its
            // entry from the cluster's member list, which comes later.
            var self = members.FirstOrDefault(member => member.Id == _services.Self.Id && member.PeerAddress is not "");
            OwnHost = PeerAddress.TryParse(self?.PeerAddress ?? "", out var own) ? own.Host : OwnHost;
            _services.Tls?.OwnHost = OwnHost;
            if (_disposed || !_started)
                return;
            var addresses = members.Where(member => member.Id != _services.Self.Id).ToLookup(
                static member => member.Id, static member => PeerAddress.TryParse(member.PeerAddress, out var address) ? address : null);
            for (var id = 1; id <= byte.MaxValue; id++)
                if (addresses[new((byte)id)].OfType<PeerAddress>().Distinct().ToArray() is { Length: > 0 } known)
                {
                    var slot = SlotOf(new((byte)id));
                    var former = slot.Checks;
                    slot.Addresses = known;
                    slot.Checks = known.ToDictionary(static it => it, it => former.GetValueOrDefault(it) ?? new(slot, it, _services));
                    foreach (var check in slot.Checks.Values.Except(former.Values))
                        _ = Task.Run(() => check.Run(() => OnReached?.Invoke()));
                    if (_dialers[id] is null)
                        Dial(new((byte)id));
                }
                else
                    Forget(id);
        }
    }

    /// <summary>Returns a process@address string for each member address, naming the process that recently answered there.</summary>
    public string[] Contacts() =>
        [.. _slots.OfType<PeerSlot>().SelectMany(static slot => slot.Checks).Select(static it => Contact(it.Value.Reached, it.Key))];

    /// <summary>
    /// Returns the ids of the connected peers whose current process has recently answered a probe at one of their addresses.
    /// </summary>
    public byte[] ReachedServers() =>
        [.. from slot in _slots.OfType<PeerSlot>()
            where slot.Checks.Values.Any(check => check.Reached == slot.LinkedProcess)
            select slot.Id.Value];

    /// <summary>Returns the result of the latest probe of each address of each connected peer.</summary>
    public ContactAttempt[] Attempts() =>
        [.. from slot in _slots.OfType<PeerSlot>()
            where slot.LinkedAddress is not null
            from check in slot.Checks
            select new ContactAttempt(_services.Self.Id.Value, slot.Id.Value, check.Key, check.Value.Failure)];

    /// <summary>
    /// Returns the process@address string that appears in a server's <see cref="Contacts"/> once it has reached the given member; null if
    /// that member is not connected.
    /// </summary>
    public string? ContactOf(EnsembleMember member) =>
        (member.Id == _services.Self.Id ? _services.Self.ProcessId : SlotOf(member.Id).LinkedProcess) is { } process
        && PeerAddress.TryParse(member.PeerAddress, out var address) ? Contact(process, address) : null;

    /// <summary>Probes a member's addresses immediately, so that <see cref="Contacts"/> is up to date.</summary>
    public Task Confirm(ServerId id) => Task.WhenAll(SlotOf(id).Checks.Values.Select(static it => it.Confirm()));

    /// <summary>Returns the last connection attempt of each server that was recently rejected as a non-member.</summary>
    public IEnumerable<UnlistedCall> UnlistedCalls() => _slots.Select(static slot => slot?.Unlisted).OfType<UnlistedCall>()
        .Where(static call => SystemClock.Instant() - call.At < CallIntervalMax);

    public bool IsLinked(ServerId id) => SlotOf(id).LinkedAddress is not null;

    /// <summary>Returns why the last attempt to connect to the given server failed; null if a link has been established since.</summary>
    public LinkFailure? FailureOf(ServerId id) => SlotOf(id).Failure;

    /// <summary>
    /// Detects a connected server that does not listen at any address listed for its id. Returns the address that it connected from; null
    /// if it does listen there, or is not connected.
    /// </summary>
    public async Task<string?> FindMisplaced(ServerId id) =>
        SlotOf(id) is { LinkedProcess: { } process, LinkedAddress: { } from } slot
        && !await AddressCheck.Listens(slot, process, _services) ? from : null;

    /// <summary>
    /// Probes the given address for the given server. Returns a failure if that server is unreachable there, or if a second process with
    /// the same id answers; otherwise null.
    /// </summary>
    public Task<LinkFailure?> Probe(ServerId id, PeerAddress address) =>
        new AddressCheck(SlotOf(id), address, _services).FindProblemOrDuplicate();

    /// <summary>Records the id of the data directory, by which this server recognizes its clones. Call it before accepting peers.</summary>
    public void UseDisk(ulong diskId) => _services.Self.DiskId = diskId;

    /// <inheritdoc cref="PeerHandshake.FindOriginal"/>
    public Task<LinkFailure?> FindOriginal(PeerAddress own) => new AddressCheck(SlotOf(_services.Self.Id), own, _services).FindOriginal();

    /// <summary>
    /// Returns a failure for each linked member that is reachable with the current TLS options but not with the given ones.
    /// </summary>
    public async Task<LinkFailure[]> ProbeAllWith(PeerTls tls)
    {
        var changed = _services with { Tls = tls, DialsPlain = false };
        var probes = from slot in _slots.OfType<PeerSlot>()
                     where slot.LinkedAddress is not null
                     from address in slot.Addresses
                     select Task.WhenAll(Probe(slot.Id, address), new AddressCheck(slot, address, changed).FindProblem());
        return [.. (await Task.WhenAll(probes)).Where(static both => both is [null, not null]).Select(static both => both[1]!)];
    }

    /// <summary>Stops connecting, and waits for the links to end, up to a timeout.</summary>
    public async Task Disconnect(TimeSpan waitMax)
    {
        lock (_gate)
            for (var id = 1; id <= byte.MaxValue; id++)
                Forget(id);
        await Task.WhenAny(Task.WhenAll(_slots.OfType<PeerSlot>().Select(static slot => slot.LinkEnded)), Task.Delay(waitMax));
    }

    /// <summary>Closes all links immediately.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _disposed = true;
            for (var id = 1; id <= byte.MaxValue; id++)
            {
                Forget(id);
                _slots[id]?.Close();
            }
        }
    }

    private static string Contact(ulong process, PeerAddress address) => $"{process:x}@{address.Canonical()}";

    /// <summary>
    /// Returns the addresses against which to verify the certificate of a connecting peer that has no <c>server.N</c> line.
    /// </summary>
    /// <remarks>
    /// The autopilot's members file may list only the new servers, so the existing members that connect to them have no line. Such a peer
    /// is accepted if its certificate matches another server's line. That grants nothing new: the certificate's holder could already
    /// connect with that server's id, or join in place of this server. Accepting every trusted certificate would let a foreign cluster in.
    /// </remarks>
    private PeerAddress[] AddressesForUnlisted()
    {
        if (!_hasMembersFile)
            return [];
        var lines = _members.Where(line => line.Id != _services.Self.Id || !IsMember);
        return [.. lines.Select(static line => PeerAddress.TryParse(line.PeerAddress, out var at) ? at : null).OfType<PeerAddress>()];
    }

    private void Dial(ServerId id)
    {
        var stop = _dialers[id.Value] = new();
        var dialer = new PeerDialer(SlotOf(id), _services, id.Value < _services.Self.Id.Value ? TimeSpan.Zero : DialDelay);
        _ = Task.Run(() => dialer.Run(stop.Token));
    }

    private void Forget(int id)
    {
        if (_slots[id] is { } slot)
            (slot.Addresses, slot.Checks) = ([], []);
        _dialers[id]?.Cancel();
        _dialers[id] = null;
    }

    private PeerSlot SlotOf(ServerId id)
    {
        lock (_gate)
            return _slots[id.Value] ??= new(id);
    }
}
