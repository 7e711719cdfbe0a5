using System.Text;
using Quorate.Kernel;
using Quorate.Tests.Storage;

namespace Quorate.Tests.Kits;

/// <summary>A member of a <see cref="ServerWorld"/>. Its disk survives the process, and completes requests only on command.</summary>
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

    /// <summary>The kinds of files whose requests wait for <see cref="ResumeHung"/>.</summary>
    public DiskFileKind[] HungFiles { get; set; } = [];

    /// <summary>The settings for the next start.</summary>
    public Settings Settings { get; set; } = settings;

    /// <summary>Called after each input.</summary>
    public Action? Stepped { get; set; }

    /// <summary>The limits for the next start; null to use the world's limits.</summary>
    public Limits? Limits { get; set; }

    /// <summary>The newest format version that the server supports after its next start; null to use the value in its settings.</summary>
    public uint? NewestFormat { get; set; }

    /// <summary>The difference between this member's clock and the others'.</summary>
    public TimeSpan Ahead { get; set; }

    /// <summary>Whether the machine is suspended. It then receives no frames and no ticks.</summary>
    public bool IsSuspended { get; set; }

    /// <summary>The server's next deadline, converted to the world's clock.</summary>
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
    /// Kills the process. With <paramref name="keeps"/>, the power fails instead, and the function decides which unflushed sectors remain.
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

    /// <summary>Runs a batch with one input and everything that is due.</summary>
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

    /// <summary>Releases the oldest hung requests to the disk.</summary>
    public void ResumeHung(int requests = int.MaxValue)
    {
        for (; requests > 0 && _hung.TryDequeue(out var hung); requests--)
            Disk.Take(hung.Request, hung.Bytes);
    }

    /// <summary>Flips a bit in the journal record of the entry that contains a text.</summary>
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

    /// <summary>Accepts the connection of a client.</summary>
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

    /// <summary>Ignores throttling. That is valid, because a server must still process frames that its host had already read.</summary>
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
