using System.Text;

namespace Quorate.Hosts.Memory;

/// <summary>
/// Represents a server in a <see cref="MemoryEnsemble"/>. It runs the production kernel and driver without real sockets or files.
/// </summary>
public sealed class MemoryMember
{
    private readonly SortedDictionary<ulong, ServerEnd> _connections = [];
    private readonly Queue<(DiskTicket Ticket, DiskOutcome Outcome, byte[] Found)> _completions = new();
    private readonly Queue<(Effect Request, byte[] Bytes)> _heldDiskRequests = new();
    private readonly Queue<(InputKind Kind, ulong Subject, byte[] Bytes)> _pausedInputs = new();
    private readonly MemoryEnsemble _ensemble;
    private readonly MemoryOptions _options;
    private readonly Settings _settings;
    private Driver<Ports> _driver;
    private ClientScheduler<Ports> _scheduler;
    private bool _diskHangs;
    private ulong _lastConnection;
    private ulong _starts;

    /// <summary>The member's end of a connection. Its buffers are unbounded, so it never applies backpressure.</summary>
    private sealed class ServerEnd(MemoryConnection client, int frameBytes) : ScheduledConnection(client.Id)
    {
        public FrameSplitter Splitter = new(frameBytes);
        public byte[] Incomplete = [];
        public bool IsClosedByServer;

        public MemoryConnection Client => client;

        public override bool IsCongested => false;

        public override bool IsClosing => IsClosedByServer;

        public override bool IsOutputOver => client.IsClosed;

        public override void Pause(bool pause)
        {
        }

        public override void Release(byte[] buffer)
        {
        }
    }

    internal MemoryMember(MemoryEnsemble ensemble, Settings settings, MemoryOptions options, MemoryDisk disk)
    {
        Id = settings.Id;
        _ensemble = ensemble;
        _settings = settings;
        _options = options;
        Disk = disk;
        (_driver, _scheduler) = NewProcess();
    }

    /// <summary>Gets the member ID. IDs start at 1.</summary>
    public ServerId Id { get; }

    /// <summary>Gets the state of the server.</summary>
    public ServerState State => _driver.Server.State;

    /// <summary>Gets the reason the server is in the <see cref="ServerState.Failed"/> state.</summary>
    public string? Failure => _driver.Server.Failure;

    /// <summary>Gets a value indicating whether the member considers itself the leader.</summary>
    public bool Leads => !IsDown && _driver.Server.Leads;

    /// <summary>Gets a value indicating whether the member was killed and not restarted.</summary>
    public bool IsDown { get; private set; }

    /// <summary>Gets a value indicating whether the member is paused.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>Whether any disk requests are blocked because <c>HangDisk</c> was called.</summary>
    internal bool DiskIsAsked => _ensemble.Settled(() => _heldDiskRequests.Count > 0);

    internal MemoryDisk Disk { get; }

    internal Server Server => _driver.Server;

    internal Instant NextDeadline => Runs ? _driver.Server.NextDeadline : Instant.Never;

    private bool Runs => !IsDown && !IsPaused;

    /// <summary>Opens a client connection to this member, as if from <paramref name="address"/>.</summary>
    /// <exception cref="InvalidOperationException">The member is down.</exception>
    internal MemoryConnection Connect(string address = "127.0.0.1") => _ensemble.Settled(() =>
    {
        if (IsDown)
            throw new InvalidOperationException($"Member {Id} is down. Call Restart() to start it again.");
        var connection = new MemoryConnection(this, new(++_lastConnection));
        _connections.Add(connection.Id.Value, new(connection, _options.Limits.FrameBytes));
        var origin = new Arena();
        var port = $"{address}:{connection.Id.Value}";
        ClientOrigin.Write(origin, Encoding.UTF8.GetBytes(port), Encoding.UTF8.GetBytes(address));
        Deliver(InputKind.ClientOpened, connection.Id.Value, origin.Written);
        return connection;
    }) ?? throw new ObjectDisposedException(nameof(MemoryEnsemble));

    /// <summary>Asks the server to stop, write a snapshot, or transfer leadership.</summary>
    public void Ask(OperatorRequest request) => Ask(request, ReadOnlyMemory<byte>.Empty);

    /// <summary>Pauses the process, like SIGSTOP. Incoming messages are queued.</summary>
    public void Pause() => _ensemble.Settled(() => IsPaused = true);

    /// <summary>Resumes a paused process and delivers its queued messages.</summary>
    public void Resume() => _ensemble.Settled(() =>
    {
        IsPaused = false;
        while (!IsDown && _pausedInputs.TryDequeue(out var mail))
            Deliver(mail.Kind, mail.Subject, mail.Bytes);
    });

    /// <summary>
    /// Kills the process, like <c>kill -9</c>. If <paramref name="power"/> is <see langword="true"/>, simulates a power failure, which also
    /// discards all unflushed data. Connections are dropped, but sessions survive.
    /// </summary>
    public void Kill(bool power = false) => _ensemble.Settled(() =>
    {
        End();
        if (power)
            Disk.LoseUnflushed();
        _ensemble.Unlink(this);
    });

    /// <summary>Restarts a killed or stopped member with its existing disk.</summary>
    public void Restart() => _ensemble.Settled(() =>
    {
        if (!IsDown)
        {
            End();
            _ensemble.Unlink(this);
        }
        IsDown = false;
        (_driver, _scheduler) = NewProcess();
        Deliver(InputKind.Tick, 0, default);
        _ensemble.Link(this);
    });

    /// <summary>Replaces the member's disk with an empty one. The member must be down.</summary>
    /// <exception cref="InvalidOperationException">The member is running.</exception>
    public void Wipe()
    {
        if (!IsDown)
            throw new InvalidOperationException($"Member {Id} is running. Call Kill() before you replace its disk.");
        Disk.Wipe();
    }

    /// <summary>Simulates a hung disk. Requests are queued until <see cref="ReleaseDisk"/> is called.</summary>
    public void HangDisk() => _ensemble.Settled(() => _diskHangs = true);

    /// <summary>Resumes a hung disk and executes the queued requests in order.</summary>
    public void ReleaseDisk() => _ensemble.Settled(() =>
    {
        _diskHangs = false;
        while (_heldDiskRequests.TryDequeue(out var waiting))
            BeginDiskRequest(waiting.Request, waiting.Bytes);
    });

    internal void Ask(OperatorRequest request, ReadOnlyMemory<byte> bytes) =>
        _ensemble.Settled(() => Deliver(InputKind.Operator, (ulong)request, bytes.Span));

    private void BeginDiskRequest(in Effect request, ReadOnlySpan<byte> bytes)
    {
        if (_diskHangs)
        {
            _heldDiskRequests.Enqueue((request, bytes.ToArray()));
            return;
        }
        var (outcome, found) = Disk.Perform(request, bytes);
        _completions.Enqueue((request.Ticket, outcome, found));
    }

    internal void Receive(MemoryConnection connection, byte[] bytes) => _ensemble.Settled(() =>
    {
        if (!connection.IsClosed)
            Split(_connections[connection.Id.Value], bytes);
    });

    internal void Close(MemoryConnection connection) => _ensemble.Settled(() =>
    {
        if (!connection.IsClosed)
            Close(_connections[connection.Id.Value]);
    });

    internal void Deliver(InputKind kind, ulong subject, ReadOnlySpan<byte> bytes, DiskOutcome outcome = default)
    {
        if (IsPaused && kind != InputKind.Tick)
            _pausedInputs.Enqueue((kind, subject, bytes.ToArray()));
        if (Runs)
            _driver.Deliver(new() { Now = _ensemble.Now, Kind = kind, Subject = subject, Bytes = bytes, Outcome = outcome });
    }

    /// <summary>Runs one round of the server on its queued disk completions and client requests.</summary>
    /// <returns>Whether there is more to do at the current time.</returns>
    internal bool Settle()
    {
        if (!Runs)
            return false;
        EndBatch();
        while (_completions.TryDequeue(out var done))
            Deliver(InputKind.DiskDone, done.Ticket.Value, done.Found, done.Outcome);
        EndBatch();
        return _completions.Count > 0 || _scheduler.HasWork || IsDue();
    }

    /// <summary>Marks the member as down, closes its connections, and discards its queued inputs.</summary>
    internal void End()
    {
        foreach (var connection in _connections.Values)
            if (!connection.Client.IsClosed)
                connection.Client.MarkClosed();
        _connections.Clear();
        _completions.Clear();
        _heldDiskRequests.Clear();
        _pausedInputs.Clear();
        IsDown = true;
        IsPaused = false;
    }

    private (Driver<Ports>, ClientScheduler<Ports>) NewProcess() => (
        new(new(_settings, _options.Limits, _options.Seed + _settings.Id.Value - 1 + (_starts++ << 8), _options.Trace), new(this)),
        new(_settings, _options.Limits, new(this)));

    private void EndBatch()
    {
        _scheduler.BeginBatch(_ensemble.Now);
        _scheduler.Serve(taken: 0, queued: 0);
        _driver.EndBatch();
    }

    /// <summary>
    /// Splits the received bytes into frames for the scheduler, and buffers any trailing partial frame until more bytes arrive.
    /// </summary>
    private void Split(ServerEnd connection, byte[] received)
    {
        ReadOnlySpan<byte> rest = (byte[])[.. connection.Incomplete, .. received];
        FrameKind kind;
        while ((kind = connection.Splitter.Next(rest, out _, out _, out var length)) is FrameKind.Frame or FrameKind.FourLetterWord)
        {
            var input = kind == FrameKind.Frame ? InputKind.ClientFrame : InputKind.ClientFourLetterWord;
            _scheduler.Received(connection, input, rest[..length].ToArray(), length);
            rest = rest[length..];
        }
        connection.Incomplete = rest.ToArray();
        if (kind == FrameKind.Bad)
            Close(connection);
    }

    private void Close(ServerEnd connection)
    {
        if (connection.Client.IsClosed)
            return;
        connection.Client.MarkClosed();
        _scheduler.Received(connection, InputKind.ClientClosed, null, 0);
    }

    private bool IsDue()
    {
        if (NextDeadline > _ensemble.Now.Instant)
            return false;
        Deliver(InputKind.Tick, 0, default);
        return true;
    }

    /// <summary>
    /// The in-memory implementation of the kernel's I/O interfaces. Client replies and peer frames are queued. Disk requests execute
    /// immediately, and their results are queued as kernel inputs.
    /// </summary>
    private readonly struct Ports(MemoryMember member) : IPorts, IClientPorts
    {
        public void Send(ServerId to, ReadOnlySpan<byte> frame) => member._ensemble.SendFrame(member.Id, to, frame);

        public void Reply(ConnectionId to, ReadOnlySpan<byte> frames)
        {
            if (!member._connections.TryGetValue(to.Value, out var end))
                return;
            end.Client.Deliver(frames);
            member._scheduler.Replied(end);
        }

        public void Close(ConnectionId connection)
        {
            if (!member._connections.TryGetValue(connection.Value, out var end))
                return;
            end.IsClosedByServer = true;
            member._scheduler.ClosedByServer(end);
            member.Close(end);
        }

        public void Throttle(ConnectionId connection, bool isThrottled)
        {
            if (member._connections.TryGetValue(connection.Value, out var end))
                member._scheduler.Throttle(end, isThrottled);
        }

        public void Disk(in Effect request, ReadOnlySpan<byte> bytes) => member.BeginDiskRequest(request, bytes);

        public void Deliver(ScheduledConnection? connection, in Input input)
        {
            if (input.Kind == InputKind.ClientClosed)
                member._connections.Remove(input.Subject);
            member._driver.Deliver(in input);
        }
    }
}
