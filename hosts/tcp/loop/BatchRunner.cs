using System.Buffers.Binary;

namespace Quorate.Hosts.Tcp;

/// <summary>
/// The work of one batch: reads the clock, delivers each input to the kernel, ends the batch, and sends the replies.
/// </summary>
/// <remarks>
/// <para>
/// The clock is read once per batch, after the batch was taken (kernel/docs/design.md#clock-readings). So a request is never older than its
/// time.
/// </para>
/// <para>
/// Connections are served round robin, a few frames at a time. So a burst from one client neither delays the others nor is answered faster
/// than the client reads. A client with too many unsent replies is not served, and its socket is not read, until it has read them. That
/// applies the back pressure of a socket's output to its input. The kernel is told as well, since it already has requests of that client.
/// Input after a ConnectRequest waits here until that is answered.
/// </para>
/// </remarks>
internal sealed class BatchRunner : IBatchRunner
{
    private const int FramesPerBatch = 512;
    private const int FramesPerClient = 32;

    private readonly Server _server;
    private readonly Settings _settings;
    private readonly Driver<TcpPorts> _driver;
    private readonly KernelMeters _meters;
    private readonly BackupRequests _backups;
    private readonly KernelQueries _queries;
    private readonly PeerLinks? _links;
    private readonly ServerListeners _listeners;
    private readonly QueueBudget _queues;
    private readonly SaslExchanges? _sasl;
    private readonly Recorder? _recorder;
    private readonly Arena _authPacket = new(initial: 256, kept: 4096);
    private readonly Clients _clients = new();
    private readonly Peers _peers = new();
    private readonly LoadDetector _load = new();
    private readonly ClientsToFlush _unflushed = new();
    private readonly List<ClientSocket> _closing = [];
    private readonly List<ClientSocket> _stalled = [];
    private readonly Queue<ClientSocket> _scheduled = new();
    private IReadOnlyList<EnsembleMember> _contacts = [];
    private MemberList? _list;
    private Backlog _backlog;

    /// <summary>Connects a kernel with the parts of the host.</summary>
    /// <param name="server">The kernel.</param>
    /// <param name="settings">Its settings.</param>
    /// <param name="disk">The disk thread.</param>
    /// <param name="meters">Publishes the counters.</param>
    /// <param name="backups">The operator's backup requests.</param>
    /// <param name="queries">The operator's queries.</param>
    /// <param name="links">The links with other members; null in an ensemble of one.</param>
    /// <param name="listeners">The listeners for members and clients.</param>
    /// <param name="budget">The limit for unsent replies.</param>
    /// <param name="queues">The limit for queued requests.</param>
    /// <param name="sasl">The SASL exchanges with clients; null if SASL is not configured.</param>
    /// <param name="recorder">Records the inputs; null for no recording.</param>
    public BatchRunner(
        Server server, Settings settings, DiskThread disk, KernelMeters meters, BackupRequests backups, KernelQueries queries,
        PeerLinks? links, ServerListeners listeners, OutputBudget budget, QueueBudget queues, SaslExchanges? sasl, Recorder? recorder)
    {
        _server = server;
        _settings = settings;
        _driver = new(server, new TcpPorts(_clients, _unflushed, _peers, disk, budget, recorder?.Effects));
        _meters = meters;
        _backups = backups;
        _queries = queries;
        _links = links;
        _listeners = listeners;
        _queues = queues;
        _sasl = sasl;
        _recorder = recorder;
    }

    public bool HasStarted => _server.State is ServerState.Serving || (_server.State is ServerState.Looking && _links is not null);

    public bool HasEnded => _server.State is ServerState.Stopped or ServerState.Failed;

    public string? Failure => _server.State is ServerState.Failed ? _server.Failure ?? "the server failed" : null;

    public bool AllowsInline => _server.State is ServerState.Serving && !_load.IsHigh;

    public Instant NextDeadline => _scheduled.Count > 0
        ? Instant.Origin
        : Instant.Earlier(Instant.Earlier(_server.NextDeadline, _meters.NextPublish), _recorder?.NextDeadline ?? Instant.Never);

    public void Run(ReadOnlySpan<QueuedInput> inputs, int queued)
    {
        var now = SystemClock.Now();
        var isServing = _server.State is ServerState.Serving;   // recovery may take long, and no client waits for it
        _load.BeginBatch(now.Instant);
        if (inputs.IsEmpty)
            Deliver(InputKind.Tick, now, 0, []);
        ReportStalled(now);
        foreach (ref readonly var input in inputs)
            Receive(in input, now);
        var served = ServeScheduled(now);
        if (_backlog.Count(inputs.Length, queued, served, _scheduled.Count) is var backlog and not BacklogState.Empty)
            Deliver(InputKind.Backlog, now, (ulong)backlog, []);
        _driver.EndBatch();
        Flush();
        _recorder?.EndBatch(_server, now.Instant);   // after the replies are sent
        UpdateMembers();
        if (isServing)
            HostMeters.Batch(inputs.Length, SystemClock.Instant() - now.Instant);
        _meters.Served(_server, now.Instant, !inputs.IsEmpty);
        if (_backups.IsWatching)
            _backups.Observe(_server);
        _queries.Answer(_server);
    }

    public void Close(bool afterException)
    {
        if (afterException)
            _recorder?.Failed();
        _queries.End();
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
        if (_links is null)
            return;
        if (!ReferenceEquals(_contacts, _server.Contacts))
            _links.UpdateMembers(_contacts = _server.Contacts);
        if (!ReferenceEquals(_list, _server.MemberList))
            _listeners.Follow((_list = _server.MemberList)!);
    }

    private void Receive(in QueuedInput input, ClockReading now)
    {
        switch (input.Kind)
        {
            case InputKind.ClientOpened:
                Deliver(input.Kind, now, _clients.Add(input.Client!).Value, input.Bytes);
                break;
            case InputKind.ClientFrame or InputKind.ClientFourLetterWord or InputKind.ClientClosed:
                Enqueue(input.Client!, in input);
                return;
            case InputKind.ClientSasl:
                SaslEvaluated(input.Client!, input.Bytes, now);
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
                Drained(client, now);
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

    /// <summary>Queues an input until the connection is served.</summary>
    private void Enqueue(ClientSocket client, in QueuedInput input)
    {
        _queues.Enqueue(client, in input);
        client.Queue.HasEnd |= input.Kind == InputKind.ClientClosed;
        Schedule(client);
    }

    /// <summary>Removes an input that was processed.</summary>
    private void Dequeue(ClientSocket client)
    {
        var input = _queues.Dequeue(client);
        client.Queue.Position = 0;
        if (input.Buffer is not null)
            ReceiveBuffers.Return(input.Buffer);
    }

    private void ReportStalled(ClockReading now)
    {
        foreach (var client in _stalled)
            Deliver(InputKind.ClientStalled, now, client.Queue.Id.Value, []);
        _stalled.Clear();
    }

    private void Drained(ClientSocket client, ClockReading now)
    {
        // If the connection has failed, its read loop must continue to the end. The client stays stalled, so that the kernel creates no
        // replies for it.
        var isOver = client.HungUp || client.Output.IsOver;
        client.Hold(isOver ? PauseReasons.All : PauseReasons.UnreadReplies, false);
        if (client.Queue.IsStalled && !isOver)
        {
            client.Queue.IsStalled = false;
            Deliver(InputKind.ClientDrained, now, client.Queue.Id.Value, []);
        }
        Schedule(client);
    }

    private void SaslEvaluated(ClientSocket client, ReadOnlySpan<byte> step, ClockReading now)
    {
        client.Queue.AwaitsSasl = false;
        if (client.Queue.Id != ConnectionId.None)
            Deliver(InputKind.ClientSasl, now, client.Queue.Id.Value, step);
        Schedule(client);
    }

    private void Schedule(ClientSocket client)
    {
        if (client.Queue.IsScheduled || client.Queue.Waiting.Count == 0)
            return;
        client.Queue.IsScheduled = true;
        _scheduled.Enqueue(client);
    }

    /// <summary>
    /// Serves each scheduled connection once, until the batch is full. Connections with further input are scheduled again.
    /// </summary>
    /// <returns>The number of turns.</returns>
    private int ServeScheduled(ClockReading now)
    {
        var (turns, frames) = (0, 0);
        for (var scheduled = _scheduled.Count; turns < scheduled && frames < FramesPerBatch; turns++)
        {
            var client = _scheduled.Dequeue();
            client.Queue.IsScheduled = false;
            if (!CanServe(client))
                continue;
            frames += Serve(client, now);
            Schedule(client);
        }
        return turns;
    }

    /// <summary>Whether a connection can be served. If not, it is scheduled again when the reason has ended.</summary>
    private static bool CanServe(ClientSocket client)
    {
        var queue = client.Queue;
        if (IsLost(client))
            return true;
        if (client.Output.Congested)
        {
            // Its inputs stay queued until it has read its replies. Pausing it prevents further ones.
            client.Hold(PauseReasons.UnreadReplies, true);
            return false;
        }
        return !queue.IsHeld && !queue.AwaitsSasl && (queue.HasReply || queue.HasEnd || !queue.HasDeliveredFirst);
    }

    /// <summary>
    /// Whether the inputs of a connection can be dropped: it is being closed, or it has ended and the client had not read its replies. If a
    /// client has read its replies before the connection ended, its last requests are still processed.
    /// </summary>
    private static bool IsLost(ClientSocket client) =>
        client.HungUp || (client.Queue.IsStalled && client.Output.IsOver)
        || (client.Queue.HasEnd && (client.Queue.IsStalled || client.Output.Congested));

    private int Serve(ClientSocket client, ClockReading now)
    {
        var queue = client.Queue;
        var frames = 0;
        var lost = IsLost(client);
        var isFirst = !queue.HasDeliveredFirst;
        var most = lost ? int.MaxValue : isFirst ? 1 : FramesPerClient;
        queue.HasDeliveredFirst = true;
        while (frames < most && (lost || !queue.AwaitsSasl) && queue.Waiting.TryPeek(out var input))
        {
            if (input.Kind == InputKind.ClientFrame)
                queue.Position = lost ? input.Length : DeliverFrame(client, in input, isFirst, now);
            else
                DeliverLast(client, in input, now);
            frames++;
            if (queue.Position == input.Length)
                Dequeue(client);
        }
        return frames;
    }

    /// <summary>Delivers the next frame of an input, and returns the position of the one after it.</summary>
    private int DeliverFrame(ClientSocket client, in QueuedInput input, bool isFirst, ClockReading now)
    {
        var start = client.Queue.Position + sizeof(int);
        var length = BinaryPrimitives.ReadInt32BigEndian(input.Bytes[client.Queue.Position..]);
        var frame = input.Bytes.Slice(start, length);
        _load.Count(client.Queue.Id);
        foreach (var counts in _queries.Counts)
            counts.Add(client.Remote, frame);
        // The first frame of a client is a ConnectRequest, even if its bytes look like an auth or sasl packet.
        if (isFirst || !AuthPackets.TryRemovePassword(frame, _settings, _authPacket))
            Deliver(input.Kind, now, client.Queue.Id.Value, frame);
        else
        {
            if (_sasl is null || !client.Queue.HasReply || !_sasl.TryBegin(client, frame))
                Deliver(InputKind.ClientAuth, now, client.Queue.Id.Value, _authPacket.Written);
            _authPacket.Clear();
        }
        return start + length;
    }

    /// <summary>Delivers a four-letter word or the end of the connection, after all earlier inputs.</summary>
    private void DeliverLast(ClientSocket client, in QueuedInput input, ClockReading now)
    {
        Deliver(input.Kind, now, client.Queue.Id.Value, input.Bytes);
        client.Queue.Position = input.Length;
        if (input.Kind == InputKind.ClientClosed)
            _closing.Add(client);
    }

    private void Flush()
    {
        // First send to the members: a write is answered only after a majority has stored it.
        _peers.Flush();
        _unflushed.Flush();
        foreach (var client in _unflushed.All)
            Replied(client);
        _unflushed.Clear();
        foreach (var client in _closing)
        {
            _clients.Remove(client);
            client.HangUp();
        }
        _closing.Clear();
    }

    /// <summary>Handles a reply to a client, or a request by the kernel to resume it.</summary>
    private void Replied(ClientSocket client)
    {
        Schedule(client);
        if (client.Queue.IsStalled || !client.Output.Congested)
            return;
        client.Queue.IsStalled = true;
        _stalled.Add(client);
    }

    private void Deliver(
        InputKind kind, ClockReading now, ulong subject, ReadOnlySpan<byte> bytes, DiskOutcome outcome = DiskOutcome.Done)
    {
        var input = new Input { Now = now, Kind = kind, Subject = subject, Outcome = outcome, Bytes = bytes };
        _recorder?.Add(in input);
        _driver.Deliver(in input);
    }
}
