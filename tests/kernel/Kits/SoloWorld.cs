using System.Security.Cryptography;
using System.Text;
using Quorate.Kernel;
using Quorate.Tests.Storage;

namespace Quorate.Tests.Kits;

/// <summary>
/// A single server with its clients. The test controls the time, the disk, and the inputs of each batch. It can stop the server,
/// cut the power, and start it again.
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

    /// <summary>The log of all servers so far. Each line begins with its severity.</summary>
    public List<string> Log { get; } = [];

    /// <summary>The digest of the state after each entry that was applied since the last start.</summary>
    public List<(LogIndex Index, Zxid Zxid, Digest Digest)> Applied { get; } = [];

    /// <summary>The operation, path and result of each line of the audit log; null for a server without one.</summary>
    public List<string>? Audit { get; init; }

    /// <summary>Whether disk requests complete only with <see cref="Finish"/>.</summary>
    public bool SlowDisk { get; set; }

    /// <summary>Receives each new disk request.</summary>
    public Action<Effect>? DiskRequested { get; set; }

    /// <summary>Receives the connection of each reply before it is delivered.</summary>
    public Action<ConnectionId>? Replied { get; set; }

    /// <summary>The number of times that a connection was throttled.</summary>
    public int ThrottleCount { get; private set; }

    /// <summary>The peak size of the pending effects, in bytes.</summary>
    public int LargestEffects { get; private set; }

    /// <summary>A hash of all effects so far, in order.</summary>
    public string EffectHash => Convert.ToHexString(_effectHash!.GetCurrentHash());

    bool ITrace.SeesEntries => true;

    bool ITrace.SeesRequests => Audit is not null;

    void ITrace.Requested(in AuditedRequest request) =>
        Audit!.Add($"{request.Operation} '{Encoding.UTF8.GetString(request.Path)}' {request.Error}");

    void ITrace.Log(LogSeverity level, ulong subject, string text) => Log.Add($"{level}: {text}");

    void ITrace.RoleChanged(Role role, Term term, ServerId leader) { }

    void ITrace.Applied(in AppliedEntry entry) => Applied.Add((entry.Index, entry.Zxid, entry.Digest));

    /// <summary>Creates a world with a server that serves clients.</summary>
    public static SoloWorld Serving(Settings? settings = null, Limits? limits = null, ulong seed = 1)
    {
        var world = new SoloWorld(settings, limits, seed);
        world.Start();
        Assert.Equal(ServerState.Serving, world.Server.State);
        return world;
    }

    /// <summary>Starts a server with the existing disk.</summary>
    public SoloWorld Start()
    {
        Applied.Clear();
        _closed.Clear();
        _clients = [];
        StartProcess(new(Settings, Limits, Seed + 1000 * _starts++, this));
        Tick();
        return this;
    }

    /// <summary>Kills the process and restarts it. Written data remain, and pending requests are lost.</summary>
    public SoloWorld KillAndRestart()
    {
        Disk.Kill();
        return Restart();
    }

    /// <summary>Cuts the power and restarts the server. The function decides which unflushed sectors remain.</summary>
    public SoloWorld CrashAndRestart(Func<bool> keeps)
    {
        Disk.Crash(keeps);
        return Restart();
    }

    /// <summary>Opens a connection.</summary>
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

    /// <summary>Runs all inputs of the action in one batch, whose effects are performed at its end.</summary>
    public void Batch(Action inputs)
    {
        Assert.False(_batching);
        _batching = true;
        inputs();
        _batching = false;
        Settle();
    }

    /// <summary>Ends the batch, and continues until disk and connections have nothing left to do.</summary>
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

    /// <summary>Delivers a tick if the server has left work for the next batch. Returns whether it has.</summary>
    private bool TickIfDue()
    {
        if (Server.NextDeadline != Now.Instant)
            return false;
        Deliver(InputKind.Tick, 0, default);
        return true;
    }

    /// <summary>Completes the oldest requests of the slow disk in one batch.</summary>
    public void Finish(int requests = int.MaxValue)
    {
        for (; requests > 0 && Disk.Waiting > 0; requests--)
            Complete();
        Settle();
    }

    /// <summary>Advances the time. The host ticks at each deadline and is never late.</summary>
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

    /// <summary>Closes the connection of a client.</summary>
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
