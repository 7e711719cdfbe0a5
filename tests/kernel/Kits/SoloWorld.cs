using System.Security.Cryptography;
using System.Text;
using Quorate.Kernel;
using Quorate.Tests.Storage;

namespace Quorate.Tests.Kits;

/// <summary>
/// A test harness that runs a standalone server and its clients. The test controls the clock, the disk and the inputs of each batch, and
/// can kill the server or cut its power and then restart it.
/// </summary>
internal sealed class SoloWorld : TestHost, ITrace
{
    private readonly Queue<ConnectionId> _closed = new();
    private readonly IncrementalHash? _effectHash;
    private Dictionary<ulong, WorldClient> _clients = [];
    private ClockReading _now = new(Instant.Origin + TimeSpan.FromHours(1), new(1_700_000_000_000));
    private ulong _nextConnection;
    private ulong _starts;
    private bool _batching;

    public SoloWorld(
        Settings? settings = null, Limits? limits = null, ulong seed = 1, CrashingDisk? disk = null, bool hashesEffects = false)
    {
        Settings = settings ?? new();
        Limits = limits ?? new() { LogRingBytes = 8 << 20, LogRingEntries = 1 << 12 };
        Seed = seed;
        Disk = disk ?? new();
        _effectHash = hashesEffects ? IncrementalHash.CreateHash(HashAlgorithmName.SHA256) : null;
    }

    public Settings Settings { get; set; }
    public Limits Limits { get; set; }
    public ulong Seed { get; }
    public CrashingDisk Disk { get; }
    public override ClockReading Now => _now;

    /// <summary>Every message that the server has logged, across restarts. Each line begins with its severity.</summary>
    public List<string> Log { get; } = [];

    /// <summary>The index, zxid and resulting state digest of each log entry applied since the server last started.</summary>
    public List<(LogIndex Index, Zxid Zxid, Digest Digest)> Applied { get; } = [];

    /// <summary>The operation, path and result of each audited request, or null if audit logging is disabled.</summary>
    public List<string>? Audit { get; init; }

    /// <summary>The session connects and disconnects that the server has reported, or null if they are not recorded.</summary>
    public List<string>? SessionLog { get; init; }

    /// <summary>Whether disk requests stay pending until the test calls <see cref="Finish"/>.</summary>
    public bool SlowDisk { get; set; }

    /// <summary>A callback that runs for each disk request that the server issues.</summary>
    public Action<Effect>? DiskRequested { get; set; }

    /// <summary>A callback that runs just before each reply is delivered, with the id of the receiving connection.</summary>
    public Action<ConnectionId>? Replied { get; set; }

    /// <summary>The number of times that a connection was throttled.</summary>
    public int ThrottleCount { get; private set; }

    /// <summary>The peak size of the pending effects, in bytes.</summary>
    public int LargestEffects { get; private set; }

    /// <summary>A hash of all the effects that the server has produced, in order, for checking that two runs are identical.</summary>
    public string EffectHash => Convert.ToHexString(_effectHash!.GetCurrentHash());

    bool ITrace.SeesEntries => true;

    bool ITrace.SeesRequests => Audit is not null;

    void ITrace.Requested(in AuditedRequest request) =>
        Audit!.Add($"{request.Operation} '{Encoding.UTF8.GetString(request.Path)}' {request.Error}");

    void ITrace.SessionConnected(SessionId session, ReadOnlySpan<byte> endpoint, int timeoutMilliseconds) =>
        SessionLog?.Add($"{session.Value} connected from {Encoding.UTF8.GetString(endpoint)}");

    void ITrace.SessionDisconnected(SessionId session, ReadOnlySpan<byte> endpoint, bool hasWritten) =>
        SessionLog?.Add($"{session.Value} disconnected from {Encoding.UTF8.GetString(endpoint)}");

    void ITrace.Log(LogSeverity level, ulong subject, string text) => Log.Add($"{level}: {text}");

    void ITrace.RoleChanged(Role role, Term term, ServerId leader) { }

    void ITrace.Applied(in AppliedEntry entry) => Applied.Add((entry.Index, entry.Zxid, entry.Digest));

    /// <summary>Creates a harness and starts its server, which is ready for clients on return.</summary>
    public static SoloWorld Serving(Settings? settings = null, Limits? limits = null, ulong seed = 1)
    {
        var world = new SoloWorld(settings, limits, seed);
        world.Start();
        Assert.Equal(ServerState.Serving, world.Server.State);
        return world;
    }

    /// <summary>Starts a new server process that recovers from the current contents of the disk.</summary>
    public SoloWorld Start()
    {
        Applied.Clear();
        _closed.Clear();
        _clients = [];
        StartProcess(new(Settings, Limits, Seed + 1000 * _starts++, this));
        Tick();
        return this;
    }

    /// <summary>Kills and restarts the server process. Completed disk writes survive, and pending disk requests are lost.</summary>
    public SoloWorld KillAndRestart()
    {
        Disk.Kill();
        return Restart();
    }

    /// <summary>Cuts the power and restarts the server. <paramref name="keeps"/> decides which unflushed sectors survive.</summary>
    public SoloWorld CrashAndRestart(Func<bool> keeps)
    {
        Disk.Crash(keeps);
        return Restart();
    }

    /// <summary>Opens a client connection without sending a handshake.</summary>
    public WorldClient Open(string address = "10.0.0.1", Action<Kernel.Wire.JuteWriter>? verifiedIdentities = null)
    {
        var client = new WorldClient(this, new(++_nextConnection));
        _clients.Add(client.Id.Value, client);
        Deliver(InputKind.ClientOpened, client.Id.Value, RequestFrames.Origin(address, verified: verifiedIdentities));
        Settle();
        return client;
    }

    /// <summary>Creates a client with an open session. <see cref="SlowDisk"/> is turned off during the handshake.</summary>
    public WorldClient Client(int timeout = 8000)
    {
        var slow = SlowDisk;
        SlowDisk = false;
        var client = Open().Connect(timeout);
        SlowDisk = slow;
        return client;
    }

    /// <summary>
    /// Delivers all the inputs that the given action produces as a single batch, and then runs the server until it is idle.
    /// </summary>
    public void Batch(Action inputs)
    {
        Assert.False(_batching);
        _batching = true;
        inputs();
        _batching = false;
        Settle();
    }

    /// <summary>Ends the current batch, and runs the server until it is idle, without advancing the clock.</summary>
    public void Settle()
    {
        if (_batching)
            return;
        do
        {
            EndBatch();
            while (_closed.TryDequeue(out var id))
                Leave(id);
            foreach (var client in _clients.Values.ToArray())
                client.Feed();
            while (!SlowDisk && Disk.Waiting > 0)
                Complete();
            EndBatch();
        }
        while (_closed.Count > 0 || (!SlowDisk && Disk.Waiting > 0) || _clients.Values.Any(client => client.CanFeed) || TickIfDue());
    }

    /// <summary>Delivers a tick if the server has deferred work to the next batch. Returns whether a tick was delivered.</summary>
    private bool TickIfDue()
    {
        if (Server.NextDeadline != Now.Instant)
            return false;
        Deliver(InputKind.Tick, 0, default);
        return true;
    }

    /// <summary>Completes up to the given number of pending disk requests, oldest first, in one batch.</summary>
    public void Finish(int requests = int.MaxValue)
    {
        for (; requests > 0 && Disk.Waiting > 0; requests--)
            Complete();
        Settle();
    }

    /// <summary>Advances the clock by the given duration, delivering a tick exactly at each of the server's deadlines.</summary>
    public void Wait(TimeSpan span)
    {
        var end = Now.Instant + span;
        for (var ticks = 0; Server.NextDeadline <= end; ticks++)
        {
            Assert.True(ticks < 1_000_000, "the server asks for ticks without end");
            MoveTo(Instant.Later(Now.Instant, Server.NextDeadline));
            Tick();
        }
        MoveTo(end);
        Tick();
    }

    public void Wait(double seconds) => Wait(TimeSpan.FromSeconds(seconds));

    /// <summary>Advances the time without a tick, as if the host were suspended.</summary>
    public void Sleep(double seconds) => MoveTo(Now.Instant + TimeSpan.FromSeconds(seconds));

    /// <summary>Changes the wall clock, but not the monotonic clock.</summary>
    public void SetWallClock(TimeSpan by) => _now = Now with { Wall = new(Now.Wall.Milliseconds + (long)by.TotalMilliseconds) };

    public void Tick()
    {
        Deliver(InputKind.Tick, 0, default);
        Settle();
    }

    public void Execute(OperatorRequest request, params ReadOnlySpan<byte> bytes)
    {
        Deliver(InputKind.Operator, (ulong)request, bytes);
        Settle();
    }

    /// <summary>Closes the given client's connection from the client side.</summary>
    public void Close(WorldClient client)
    {
        _closed.Enqueue(client.Id);
        Settle();
    }

    /// <summary>Checks that the state is consistent, and that its incremental digest equals one computed from scratch.</summary>
    public void CheckInvariants() => Server.CheckContent();

    protected override void Reply(ConnectionId to, ReadOnlySpan<byte> frames)
    {
        Record('R', to.Value, frames);
        Replied?.Invoke(to);
        if (_clients.TryGetValue(to.Value, out var client))
            client.Receive(frames);
    }

    protected override void CloseConnection(ConnectionId connection)
    {
        Record('C', connection.Value, default);
        if (_clients.TryGetValue(connection.Value, out var client))
            client.IsClosedByServer = true;
        _closed.Enqueue(connection);
    }

    protected override void Throttle(ConnectionId connection, bool isThrottled)
    {
        Record(isThrottled ? 'T' : 'U', connection.Value, default);
        ThrottleCount += isThrottled ? 1 : 0;
        if (!_clients.TryGetValue(connection.Value, out var client))
            return;
        Assert.NotEqual(isThrottled, client.IsThrottled);
        client.IsThrottled = isThrottled;
    }

    protected override void RequestDisk(in Effect request, ReadOnlySpan<byte> bytes)
    {
        Record((char)('0' + (int)request.Kind), request.Ticket.Value, bytes);
        DiskRequested?.Invoke(request);
        Disk.Take(request, bytes);
    }

    private SoloWorld Restart()
    {
        foreach (var client in _clients.Values)
            client.IsGone = true;
        return Start();
    }

    private void MoveTo(Instant instant)
    {
        var passed = (instant - Now.Instant).Ticks / TimeSpan.TicksPerMillisecond;
        _now = new(instant, new(Now.Wall.Milliseconds + passed));
    }

    private void Complete()
    {
        var (ticket, outcome, bytes) = Disk.Perform();
        Deliver(InputKind.DiskDone, ticket.Value, bytes, outcome);
    }

    private void Leave(ConnectionId id)
    {
        if (!_clients.Remove(id.Value, out var client))
            return;
        client.IsGone = true;
        Deliver(InputKind.ClientClosed, id.Value, default);
    }

    private void Record(char kind, ulong subject, ReadOnlySpan<byte> bytes)
    {
        LargestEffects = Math.Max(LargestEffects, EffectBytes);
        if (_effectHash is null)
            return;
        Span<byte> head = stackalloc byte[13];
        head[0] = (byte)kind;
        BitConverter.TryWriteBytes(head[1..], subject);
        BitConverter.TryWriteBytes(head[9..], bytes.Length);
        _effectHash.AppendData(head);
        _effectHash.AppendData(bytes);
    }
}
