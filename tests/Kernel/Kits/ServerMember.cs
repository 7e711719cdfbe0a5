using System.Text;
using Quorate.Kernel;
using Quorate.Tests.Storage;

namespace Quorate.Tests.Kits;

/// <summary>
/// A complete member in a script: the real server and driver, and a disk that survives them and completes requests only on command.
/// </summary>
internal sealed class ServerMember : ITrace
{
    private readonly ServerWorld _world;
    private readonly Settings _settings;
    private readonly SortedDictionary<ulong, ServerClient> _clients = [];
    private readonly Queue<ServerClient> _gone = new();
    private readonly Queue<(Effect Request, byte[] Bytes)> _hung = new();
    private Driver<Ports>? _driver;
    private ulong _starts;
    private ulong _lastConnection;

    private readonly struct Ports(ServerMember member) : IPorts
    {
        public void Send(ServerId to, ReadOnlySpan<byte> frame) => member._world.Sent(member.Id, to, frame.ToArray());
        public void Reply(ConnectionId to, ReadOnlySpan<byte> frames) => member._clients.GetValueOrDefault(to.Value)?.Receive(frames);
        public void Close(ConnectionId connection) => member.ClosedByServer(connection);
        public void Throttle(ConnectionId connection, bool isThrottled) { }   // frames that a host received before are still processed
        public void Disk(in Effect request, ReadOnlySpan<byte> bytes) => member.Take(request, bytes);
    }

    public ServerMember(ServerWorld world, Settings settings) => (_world, _settings) = (world, settings);

    public ServerId Id => _settings.Id;
    public MemoryDisk Disk { get; set; } = new();
    public bool IsUp => _driver is not null;
    public Server Server => _driver?.Server ?? throw new InvalidOperationException($"member {Id} is down");
    public Role Role { get; private set; }
    public ServerId Leader { get; private set; }
    public bool SeesRequests { get; set; }

    /// <summary>Whether the disk completes nothing by itself.</summary>
    public bool IsDiskSlow { get; set; }

    /// <summary>The kinds of files whose requests wait for <see cref="ResumeHung"/>.</summary>
    public DiskFileKind[] HungFiles { get; set; } = [];

    /// <summary>The limits from the next start on; null for those of the world.</summary>
    public Limits? Limits { get; set; }

    /// <summary>The newest format version that the program supports from the next start on; null for that of the world.</summary>
    public uint? NewestFormat { get; set; }

    /// <summary>The difference between this member's clock and the others'.</summary>
    public TimeSpan Ahead { get; set; }

    /// <summary>Whether the computer is suspended. It receives nothing and does not notice the time.</summary>
    public bool IsSuspended { get; set; }

    /// <summary>The next deadline of the server, by the clock of the world.</summary>
    public Instant NextDeadline => !IsSuspended && _driver is { } driver && driver.Server.NextDeadline is var next && next != Instant.Never
        ? next + -Ahead
        : Instant.Never;

    bool ITrace.SeesEntries => false;
    bool ITrace.SeesCommits => true;

    private ClockReading Now => new(_world.Now + Ahead, new((_world.Now + Ahead - Instant.Origin).Ticks / TimeSpan.TicksPerMillisecond));

    public void Start()
    {
        Assert.False(IsUp, $"member {Id} is up");
        (Role, Leader) = (Role.Follower, default);
        var settings = _settings with { NewestFormat = NewestFormat ?? _settings.NewestFormat };
        _driver = new(new(settings, Limits ?? _world.Limits, Id.Value + 1000 * ++_starts, this), new(this));
        Step(InputKind.Tick, 0, default);
    }

    /// <summary>
    /// Kills the process. With <paramref name="keeps"/>, the power fails instead, and the function decides which unflushed sectors remain.
    /// </summary>
    public void End(Func<bool>? keeps)
    {
        _driver = null;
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
        if (_driver is not { } driver)
            return;
        driver.Deliver(new() { Now = Now, Kind = kind, Subject = subject, Bytes = bytes, Outcome = outcome });
        driver.EndBatch();
        for (var turns = 0; _gone.Count > 0 || driver.Server.NextDeadline == Now.Instant; turns++)
        {
            Assert.True(turns < 1000, "the server has never done");
            if (_gone.TryDequeue(out var client))
                driver.Deliver(new() { Now = Now, Kind = InputKind.ClientClosed, Subject = client.Id.Value });
            else
                driver.Deliver(new() { Now = Now, Kind = InputKind.Tick });
            driver.EndBatch();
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

    /// <summary>Passes the oldest requests that hang on to the disk.</summary>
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

    void ITrace.Log(LogSeverity level, ulong subject, string text) => _world.Report(Id, "notes: " + text);

    void ITrace.RoleChanged(Role role, Term term, ServerId leader)
    {
        (Role, Leader) = (role, leader);
        _world.Report(Id, $"{role.ToString().ToLowerInvariant()} of term {term}{(leader == default ? "" : $", leader {leader}")}");
    }

    void ITrace.Committed(LogIndex index, Term term, ulong chain) => _world.Report(Id, $"committed {term}/{index}");

    void ITrace.Truncated(LogIndex keep) => _world.Report(Id, $"cuts its log after {keep}");

    void ITrace.Installed(LogIndex index, Zxid zxid, Digest digest) { }

    void ITrace.Applied(in AppliedEntry entry) { }

    private void Take(in Effect request, ReadOnlySpan<byte> bytes)
    {
        if (HungFiles.Contains(request.Place.File.Kind))
            _hung.Enqueue((request, bytes.ToArray()));
        else
            Disk.Take(request, bytes);
    }

    private void ClosedByServer(ConnectionId connection)
    {
        if (!_clients.Remove(connection.Value, out var client))
            return;
        client.ClosedByServer();
        _gone.Enqueue(client);
    }
}
