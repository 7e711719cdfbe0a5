namespace Quorate.Hosts.Tcp;

/// <summary>
/// The work of one batch: reads the clock, delivers each input to the kernel, ends the batch, and sends the replies.
/// </summary>
/// <remarks>
/// The clock is read once per batch, after the batch was taken (kernel/docs/design.md#clock-readings). So a request is never older than its
/// time. The inputs of clients go through the <see cref="ClientScheduler{TPorts}"/>.
/// <paramref name="links"/> is null in an ensemble of one, <paramref name="sasl"/> without SASL, and <paramref name="recorder"/> without a
/// recording.
/// </remarks>
internal sealed class BatchRunner(
    Server server, ServerOptions options, DiskThread disk, KernelMeters meters, BackupRequests backups, KernelQueries queries,
    PeerLinks? links, ServerListeners listeners, ClientServices services, SaslExchanges? sasl, Recorder? recorder) : IBatchRunner
{
    private readonly SaslExchanges? _sasl = sasl;
    private readonly Clients _clients = new();
    private readonly Peers _peers = new();
    private readonly LoadDetector _load = new();
    private readonly ClientsToFlush _unflushed = new();
    private readonly List<ClientSocket> _closing = [];
    private IReadOnlyList<EnsembleMember> _contacts = [];
    private MemberList? _list;

    private ClientScheduler<ClientPorts> Scheduler =>
        field ??= new(options.Settings, options.Limits, new(this)) { IsListedDigest = services.IsListedDigest };

    private Driver<TcpPorts> Driver =>
        field ??= new(server, new TcpPorts(_clients, Scheduler, _unflushed, _peers, disk, services.Budget, recorder?.Effects));

    private bool WaitsForOthers => links is not null || options.BeforeServing is not null;

    /// <summary>Whether the data are those of an ensemble with other voters, although the configuration names no other member.</summary>
    public bool LacksLinks => links is null && server.MemberList?.Members.Any(it => !it.IsObserver && it.Id != options.Settings.Id) == true;

    public bool HasStarted =>
        server.State is ServerState.Serving || (server.State is ServerState.Looking && (WaitsForOthers || LacksLinks));

    public bool HasEnded => server.State is ServerState.Stopped or ServerState.Failed;

    public string? Failure => server.State is ServerState.Failed ? server.Failure ?? "the server failed" : null;

    public bool AllowsInline => server.State is ServerState.Serving && !_load.IsHigh;

    public Instant NextDeadline => Scheduler.HasWork
        ? Instant.Origin
        : Instant.Earlier(Instant.Earlier(server.NextDeadline, meters.NextPublish), recorder?.NextDeadline ?? Instant.Never);

    public void Run(ReadOnlySpan<QueuedInput> inputs, int queued)
    {
        var now = SystemClock.Now();
        var isServing = server.State is ServerState.Serving;   // recovery may take long, and no client waits for it
        _load.BeginBatch(now.Instant);
        if (inputs.IsEmpty)
            Deliver(InputKind.Tick, now, 0, []);
        Scheduler.BeginBatch(now);
        foreach (ref readonly var input in inputs)
            Receive(in input, now);
        Scheduler.Serve(inputs.Length, queued);
        Driver.EndBatch();
        Flush();
        recorder?.EndBatch(server, now.Instant);   // after the replies are sent
        UpdateMembers();
        if (isServing)
            HostMeters.Batch(inputs.Length, SystemClock.Instant() - now.Instant);
        meters.Served(server, now.Instant, !inputs.IsEmpty);
        if (backups.IsWatching)
            backups.Observe(server);
        queries.Answer(server);
    }

    public void Close(bool afterException)
    {
        if (afterException)
            recorder?.Failed();
        queries.End();
        foreach (var client in _clients.All().ToArray())
        {
            if (afterException)
                client.Abort();
            else
                client.HangUp(stops: true);
        }
        // The end of the links tells the other members that this one no longer leads.
        _peers.CloseAll(atOnce: afterException);
    }

    /// <summary>Applies a change of the member list: connects to the members, and listens on the ports that the others use.</summary>
    private void UpdateMembers()
    {
        if (links is null)
            return;
        if (!ReferenceEquals(_contacts, server.Contacts))
            links.UpdateMembers(_contacts = server.Contacts);
        if (!ReferenceEquals(_list, server.MemberList))
            listeners.Follow((_list = server.MemberList)!);
    }

    private void Receive(in QueuedInput input, ClockReading now)
    {
        switch (input.Kind)
        {
            case InputKind.ClientOpened:
                Deliver(input.Kind, now, _clients.Add(input.Client!).Value, input.Bytes);
                break;
            case InputKind.ClientFrame or InputKind.ClientFourLetterWord or InputKind.ClientClosed:
                Scheduler.Received(input.Client!, input.Kind, input.Buffer, input.Length);
                return;
            case InputKind.ClientSasl:
                Scheduler.SaslEvaluated(input.Client!, input.Bytes);
                break;
            case InputKind.ClientsRefused:
                Deliver(input.Kind, now, services.Refused.Take(), []);
                break;
            case InputKind.PeerFrame:
                DeliverFrames(in input, now);
                break;
            case InputKind.PeerConnected:
                _peers.Add(input.Peer!);
                Deliver(input.Kind, now, input.Subject, []);
                break;
            case InputKind.PeerDisconnected:
                _peers.Remove(input.Peer!);
                Deliver(input.Kind, now, input.Subject, []);
                break;
            case InputKind.Tick when input.Client is { } client:
                Scheduler.Drained(client);
                break;
            default:
                Deliver(input.Kind, now, input.Subject, input.Bytes, input.Outcome);
                break;
        }
        if (input.Buffer is not null)
            ReceiveBuffers.Return(input.Buffer);
    }

    /// <summary>
    /// Delivers all frames from another member at once. They are at most one buffer, and must not wait for the inputs of clients.
    /// </summary>
    private void DeliverFrames(in QueuedInput input, ClockReading now)
    {
        foreach (var frame in new PeerFrames(input.Bytes))
            Deliver(input.Kind, now, input.Subject, frame);
    }

    private void Flush()
    {
        // First send to the members: a write is answered only after a majority has stored it.
        _peers.Flush();
        _unflushed.Flush();
        foreach (var client in _unflushed.All)
            Scheduler.Replied(client);
        _unflushed.Clear();
        foreach (var client in _closing)
        {
            _clients.Remove(client);
            client.HangUp();
        }
        _closing.Clear();
    }

    private void Deliver(
        InputKind kind, ClockReading now, ulong subject, ReadOnlySpan<byte> bytes, DiskOutcome outcome = DiskOutcome.Done) =>
        Deliver(new Input { Now = now, Kind = kind, Subject = subject, Outcome = outcome, Bytes = bytes });

    private void Deliver(in Input input)
    {
        recorder?.Add(in input);
        Driver.Deliver(in input);
    }

    private void CountRequest(ClientSocket client, ReadOnlySpan<byte> frame)
    {
        _load.Count(client.Id);
        foreach (var counts in queries.Counts)
            counts.Add(client.Remote, frame);
    }

    /// <summary>The ports of the scheduler.</summary>
    internal readonly struct ClientPorts(BatchRunner runner) : IClientPorts
    {
        public void Deliver(ScheduledConnection? connection, in Input input)
        {
            if (input.Kind is InputKind.ClientFrame or InputKind.ClientAuth)
                runner.CountRequest((ClientSocket)connection!, input.Bytes);
            else if (input.Kind == InputKind.ClientClosed)
                runner._closing.Add((ClientSocket)connection!);
            runner.Deliver(in input);
        }

        public bool TryBeginSasl(ScheduledConnection connection, ReadOnlySpan<byte> frame)
        {
            if (runner._sasl?.TryBegin((ClientSocket)connection, frame) != true)
                return false;
            runner.CountRequest((ClientSocket)connection, frame);
            return true;
        }
    }
}
