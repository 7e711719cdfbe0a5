using System.Text;
using Quorate.Kernel;
using Quorate.Tests.Storage;

namespace Quorate.Tests.Kits;

/// <summary>
/// One server of a <see cref="ServerWorld"/>. Its simulated disk survives restarts, and completes a request only when the test harness
/// tells it to.
/// </summary>
internal sealed class ServerMember(ServerWorld world, Settings settings) : TestHost, ITrace
{
    private readonly SortedDictionary<ulong, ServerClient> _clients = [];
    private readonly Queue<ServerClient> _closed = new();
    private readonly Queue<(Effect Request, byte[] Bytes)> _hung = new();
    private ulong _starts;
    private ulong _lastConnection;

    public ServerId Id => Settings.Id;
    public CrashingDisk Disk { get; set; } = new();
    public Role Role { get; private set; }
    public ServerId Leader { get; private set; }
    public bool SeesRequests { get; set; }

    /// <summary>Whether disk requests stay pending until the test calls <see cref="FinishDisk"/>.</summary>
    public bool IsDiskSlow { get; set; }

    /// <summary>Disk requests for these kinds of files hang until the test calls <see cref="ResumeHung"/>.</summary>
    public DiskFileKind[] HungFiles { get; set; } = [];

    /// <summary>The settings that the server uses the next time it starts.</summary>
    public Settings Settings { get; set; } = settings;

    /// <summary>A callback that runs after the server has processed each input.</summary>
    public Action? Stepped { get; set; }

    /// <summary>The limits that the server uses the next time it starts, or null to use the cluster-wide limits.</summary>
    public Limits? Limits { get; set; }

    /// <summary>The newest format version that the server supports after its next start; null to use the value in its settings.</summary>
    public uint? NewestFormat { get; set; }

    /// <summary>How far this member's clock is ahead of the test cluster's shared clock.</summary>
    public TimeSpan Ahead { get; set; }

    /// <summary>Whether the machine is suspended. It then receives no frames and no ticks.</summary>
    public bool IsSuspended { get; set; }

    /// <summary>The server's next deadline, converted from its own clock to the test cluster's shared clock.</summary>
    public Instant NextDeadline => IsUp && !IsSuspended && Server.NextDeadline != Instant.Never
        ? Server.NextDeadline + -Ahead
        : Instant.Never;

    public override ClockReading Now =>
        new(world.Now + Ahead, new((world.Now + Ahead - Instant.Origin).Ticks / TimeSpan.TicksPerMillisecond));

    bool ITrace.SeesCommits => true;

    public void Start()
    {
        Assert.False(IsUp, $"member {Id} is up");
        (Role, Leader) = (Role.Follower, default);
        var current = Settings with { NewestFormat = NewestFormat ?? Settings.NewestFormat };
        StartProcess(new(current, Limits ?? world.Limits, Id.Value + 1000 * ++_starts, this));
        Step(InputKind.Tick, 0, default);
    }

    /// <summary>
    /// Kills the server process. If <paramref name="keeps"/> is not null, simulates a power failure instead, and calls it for each
    /// unflushed sector to decide whether that sector survives.
    /// </summary>
    public void End(Func<bool>? keeps)
    {
        EndProcess();
        _clients.Clear();
        _hung.Clear();
        if (keeps is null)
            Disk.Kill();
        else
            Disk.Crash(keeps);
    }

    /// <summary>Delivers the given input as one batch, then any connection closes and ticks that are due immediately.</summary>
    public void Step(InputKind kind, ulong subject, ReadOnlySpan<byte> bytes, DiskOutcome outcome = DiskOutcome.Done)
    {
        if (!IsUp)
            return;
        RunBatch(kind, subject, bytes, outcome);
        Stepped?.Invoke();
        for (var turns = 0; _closed.Count > 0 || Server.NextDeadline == Now.Instant; turns++)
        {
            Assert.True(turns < 1000, "the server asks for ticks without end");
            if (_closed.TryDequeue(out var client))
                RunBatch(InputKind.ClientClosed, client.Id.Value, default);
            else
                RunBatch(InputKind.Tick, 0, default);
        }
    }

    /// <summary>Completes the oldest disk request.</summary>
    public Effect FinishDisk()
    {
        var request = Disk.Next;
        var (ticket, outcome, bytes) = Disk.Perform();
        Step(InputKind.DiskDone, ticket.Value, bytes, outcome);
        return request;
    }

    /// <summary>Passes up to the given number of hung disk requests on to the disk, oldest first.</summary>
    public void ResumeHung(int requests = int.MaxValue)
    {
        for (; requests > 0 && _hung.TryDequeue(out var hung); requests--)
            Disk.Take(hung.Request, hung.Bytes);
    }

    /// <summary>Simulates bit rot by flipping one bit in the journal record that contains the given text.</summary>
    public void Rot(string text)
    {
        foreach (var (kind, number) in Disk.Files.Where(file => file.Kind == DiskFileKind.Journal))
        {
            var bytes = Disk[kind, number];
            var at = bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text));
            if (at < 0)
                continue;
            bytes[at] ^= 1;
            Disk[kind, number] = bytes;
            return;
        }
        Assert.Fail($"the journal of member {Id} holds no {text}");
    }

    /// <summary>Registers the given client, and returns the id of its new connection.</summary>
    public ConnectionId Open(ServerClient client)
    {
        var id = new ConnectionId(++_lastConnection);
        _clients.Add(id.Value, client);
        return id;
    }

    void ITrace.Log(LogSeverity level, ulong subject, string text) => world.Report(Id, "logs: " + text);

    void ITrace.RoleChanged(Role role, Term term, ServerId leader)
    {
        (Role, Leader) = (role, leader);
        world.Report(Id, $"{role.ToString().ToLowerInvariant()} of term {term}{(leader == default ? "" : $", leader {leader}")}");
    }

    void ITrace.Committed(LogIndex index, Term term, ulong chain) => world.Report(Id, $"committed {term}/{index}");

    void ITrace.Truncated(LogIndex keep) => world.Report(Id, $"cuts its log after {keep}");

    protected override void Send(ServerId to, ReadOnlySpan<byte> frame) => world.Sent(Id, to, frame.ToArray());

    protected override void Reply(ConnectionId to, ReadOnlySpan<byte> frames) => _clients.GetValueOrDefault(to.Value)?.Receive(frames);

    /// <summary>
    /// Ignores requests to throttle a connection. The server must cope with that anyway, because a real host still delivers the frames that
    /// it read before throttling began.
    /// </summary>
    protected override void Throttle(ConnectionId connection, bool isThrottled) { }

    protected override void RequestDisk(in Effect request, ReadOnlySpan<byte> bytes)
    {
        if (HungFiles.Contains(request.Place.File.Kind))
            _hung.Enqueue((request, bytes.ToArray()));
        else
            Disk.Take(request, bytes);
    }

    protected override void CloseConnection(ConnectionId connection)
    {
        if (!_clients.Remove(connection.Value, out var client))
            return;
        client.ClosedByServer();
        _closed.Enqueue(client);
    }
}
