namespace Quorate.Hosts.Tcp;

/// <summary>The work of one batch: reads the clock, delivers each input to the kernel, ends the batch, and sends the replies.</summary>
/// <remarks>
/// The clock is read once per batch, after the inputs have been dequeued (kernel/docs/design.md#clock-readings), so a request's timestamp
/// is never earlier than its arrival. Client inputs go through the <see cref="ClientScheduler{TPorts}"/>.
/// </remarks>
internal sealed class BatchRunner : IBatchRunner
{
    private readonly Server _server;
    private readonly ServerId _id;
    private readonly Driver<TcpPorts> _driver;
    private readonly DiskThreads _disk;
    private readonly KernelMeters _meters;
    private readonly BackupRequests _backups;
    private readonly KernelQueries _queries;
    private readonly PeerLinks? _links;
    private readonly Action<MemberList> _listChanged;
    private readonly ClientScheduler<ClientPorts> _scheduler;
    private readonly RefusedConnections _refused;
    private readonly SocketGate _gate;
    private readonly SaslExchanges? _sasl;
    private readonly ClientMemory _memory;
    private readonly ClientTable _clients = new();
    private readonly Peers _peers = new();
    private readonly LoadDetector _load = new();
    private readonly ClientsToFlush _unflushed = new();
    private readonly List<ClientSocket> _closing = [];
    private IReadOnlyList<EnsembleMember> _contacts = [];
    private readonly bool _waitsForOthers;
    private MemberList? _list;
    private bool _clientsWait, _holdsClientPorts;

    /// <summary>Wires the kernel to the host's disk threads, peer links and client services.</summary>
    /// <remarks>
    /// <paramref name="links"/> is null for a standalone server, and <paramref name="sasl"/> is null if SASL is disabled.
    /// <paramref name="listChanged"/> is called with each new member list, and must not block.
    /// </remarks>
    public BatchRunner(
        Server server, Settings settings, Limits limits, DiskThreads disk, KernelMeters meters, BackupRequests backups,
        KernelQueries queries, PeerLinks? links, Action<MemberList> listChanged, ClientServices services, SaslExchanges? sasl,
        ConnectionLimiter connections)
    {
        _server = server;
        _id = settings.Id;
        _scheduler = new(settings, limits, new(this)) { IsListedDigest = services.IsListedDigest };
        _memory = new(settings, limits, services, connections);
        _driver = new(server, new TcpPorts(_clients, _scheduler, _unflushed, _peers, disk, services.Budget, _memory.Sockets));
        _disk = disk;
        _meters = meters;
        _backups = backups;
        _queries = queries;
        _links = links;
        _waitsForOthers = links is not null || settings.FollowsZooKeeper;
        _listChanged = listChanged;
        _refused = services.Refused;
        _gate = services.Gate;
        _sasl = sasl;
    }

    /// <summary>Collects garbage between batches; null if the heap belongs to an application that embeds the server.</summary>
    public HeapSweeper? Sweeper { get; init; }

    /// <summary>Called when <see cref="Server.HoldsClientPorts"/> changes. It must not block.</summary>
    public Action<bool>? HoldClientPorts { get; init; }

    /// <summary>
    /// Whether the stored member list has other voters, but this server is configured as standalone and so cannot reach them.
    /// </summary>
    public bool LacksLinks => _links is null && _server.MemberList?.Members.Any(it => !it.IsObserver && it.Id != _id) == true;

    public bool HasStarted =>
        _server.State is ServerState.Serving || (_server.State is ServerState.Looking && (_waitsForOthers || LacksLinks));

    public bool HasEnded => _server.State is ServerState.Stopped or ServerState.Failed;

    public string? Failure => _server.State is ServerState.Failed ? _server.Failure ?? "the server failed" : null;

    public bool AllowsInline => _server.State is ServerState.Serving && !_load.IsHigh;

    public Instant NextDeadline => _scheduler.HasWork
        ? Instant.Origin
        : Instant.Earlier(_server.NextDeadline, Instant.Earlier(_meters.NextPublish, _memory.NextDeadline));

    public void Run(ReadOnlySpan<QueuedInput> inputs, int inOrder, int queued)
    {
        var now = SystemClock.Now();
        // Batch metrics are recorded only while serving: a recovery batch may be slow, but delays no client.
        var isServing = _server.State is ServerState.Serving;
        _load.BeginBatch(now.Instant);
        if (inputs.IsEmpty)
            Deliver(InputKind.Tick, now, 0, []);
        ReportWaitingClients(now);
        ReportBuffers(now);
        _scheduler.BeginBatch(now);
        foreach (ref readonly var input in inputs)
            Receive(in input, now);
        _scheduler.Serve(inOrder, queued);
        _driver.EndBatch();
        Flush();
        _memory.Enforce(_server, _scheduler.QueuedBytes, now.Instant);
        UpdateMembers();
        if (_holdsClientPorts != _server.HoldsClientPorts)
            HoldClientPorts?.Invoke(_holdsClientPorts = !_holdsClientPorts);
        Sweeper?.SweepIfDue();
        if (isServing)
            HostMeters.Batch(inputs.Length, SystemClock.Instant() - now.Instant);
        _meters.Served(_server, now.Instant, !inputs.IsEmpty);
        if (_backups.IsWatching)
            _backups.Observe(_server);
        _queries.Answer(_server);
    }

    public void Close(bool afterException)
    {
        _queries.End();
        _gate.Stop();
        foreach (var client in _clients.All().ToArray())
        {
            if (afterException)
                client.Abort();
            else
                client.Close(stops: true);
        }
        // Closing the links tells the other members that this one no longer leads.
        _peers.CloseAll(atOnce: afterException);
    }

    private void ReportWaitingClients(ClockReading now)
    {
        if (_clientsWait == _gate.IsOverloaded)
            return;
        _clientsWait = !_clientsWait;
        Deliver(InputKind.ClientsWait, now, _clientsWait ? 1u : 0, []);
    }

    private void ReportBuffers(ClockReading now)
    {
        var buffers = _memory.Measure(_server, _scheduler.QueuedBytes);
        if (_server.ClientBudget is { } budget && budget.Host != buffers)
            Deliver(InputKind.HostBuffers, now, 0, MemoryMarshal.AsBytes([buffers]));
    }

    /// <summary>Applies a change of the member list: connects to the members, and listens on the ports that the others use.</summary>
    private void UpdateMembers()
    {
        if (_links is null)
            return;
        if (!ReferenceEquals(_contacts, _server.Contacts))
            _links.UpdateMembers(_contacts = _server.Contacts);
        _links.IsMember = _server.MemberList is not null && _server.Raft.IsMember;
        if (!ReferenceEquals(_list, _server.MemberList))
            _listChanged((_list = _server.MemberList)!);
    }

    private void Receive(in QueuedInput input, ClockReading now)
    {
        switch (input.Kind)
        {
            case InputKind.ClientOpened:
                Deliver(input.Kind, now, _clients.Add((ClientSocket)input.Client!).Value, input.Bytes);
                break;
            case InputKind.ClientFrame or InputKind.ClientFourLetterWord or InputKind.ClientClosed:
                _memory.Sockets.Count((ClientSocket)input.Client!, input.Length);
                _scheduler.Received(input.Client!, input.Kind, input.Buffer, input.Length);
                return;
            case HostInputKind.LoginCheck:
                _memory.Sockets.Watch((ClientSocket)input.Client!);
                _scheduler.ReportWhenHandled(input.Client!);
                break;
            case InputKind.ClientSasl:
                _scheduler.SaslEvaluated(input.Client!, input.Bytes);
                break;
            case InputKind.ClientProgressed:
                _scheduler.Progressed(input.Client!);
                break;
            case InputKind.ClientsRefused:
                Deliver(input.Kind, now, _refused.Take(), []);
                break;
            case InputKind.Admission:
                Deliver(input.Kind, now, 0, MemoryMarshal.AsBytes([_gate.Report]));
                break;
            case InputKind.PeerFrame:
                DeliverFrames(in input, now);
                break;
            case InputKind.PeerConnected:
                _peers.Add((PeerSocket)input.Peer!);
                Deliver(input.Kind, now, input.Subject, []);
                break;
            case InputKind.PeerDisconnected:
                _peers.Remove((PeerSocket)input.Peer!);
                Deliver(input.Kind, now, input.Subject, []);
                break;
            case HostInputKind.SocketDrained:
                _scheduler.Drained(input.Client!);
                break;
            default:
                Deliver(input.Kind, now, input.Subject, input.Bytes, input.Outcome);
                break;
        }
        if (input.Buffer is not null)
            ReceiveBuffers.Return(input.Buffer);
    }

    /// <summary>
    /// Delivers all peer frames in the given input immediately, bypassing the client scheduler. Peer traffic must not wait behind clients,
    /// and the work is bounded because the frames fill at most one buffer.
    /// </summary>
    private void DeliverFrames(in QueuedInput input, ClockReading now)
    {
        foreach (var frame in new PeerFrames(input.Bytes))
            Deliver(input.Kind, now, input.Subject, frame);
    }

    private void Flush()
    {
        // Send to the peers first, because a write cannot be acknowledged until a majority has stored it. Wake the disk threads only
        // afterwards, so that they do not take the CPU away from these sends.
        _peers.Flush();
        _disk.Submit();
        _unflushed.Flush();
        foreach (var client in _unflushed.All)
            _scheduler.Replied(client);
        _unflushed.Clear();
        foreach (var client in _closing)
        {
            _clients.Remove(client);
            client.Close();
        }
        _closing.Clear();
    }

    private void Deliver(
        InputKind kind, ClockReading now, ulong subject, ReadOnlySpan<byte> bytes, DiskOutcome outcome = DiskOutcome.Done) =>
        _driver.Deliver(new Input { Now = now, Kind = kind, Subject = subject, Outcome = outcome, Bytes = bytes });

    private void CountRequest(ClientSocket client, ReadOnlySpan<byte> frame)
    {
        _load.Count(client.Id);
        foreach (var counts in _queries.Counts)
            counts.Add(client.Remote, frame);
    }

    internal readonly struct ClientPorts(BatchRunner runner) : IClientPorts
    {
        public void Deliver(ScheduledConnection? connection, in Input input)
        {
            if (input.Kind is InputKind.ClientFrame or InputKind.ClientAuth)
                runner.CountRequest((ClientSocket)connection!, input.Bytes);
            else if (input.Kind == InputKind.ClientClosed)
                runner._closing.Add((ClientSocket)connection!);
            runner._driver.Deliver(in input);
        }

        public bool TryBeginSasl(ScheduledConnection connection, ReadOnlySpan<byte> frame)
        {
            if (runner._sasl?.TryBegin((ClientSocket)connection, frame) != true)
                return false;
            runner.CountRequest((ClientSocket)connection, frame);
            return true;
        }

        /// <summary>
        /// Tells the connection's socket whether its client has logged in. If the server has already closed the connection, no answer is
        /// needed: the socket stops waiting when it closes.
        /// </summary>
        public void Handled(ScheduledConnection connection)
        {
            if (runner._server.HasLoggedIn(connection.Id) is { } hasLoggedIn)
                ((ClientSocket)connection).LoginChecked(hasLoggedIn);
        }
    }
}
