using System.Buffers.Binary;

namespace Quorate.Hosts.Memory;

/// <summary>
/// Represents an in-process server or cluster. It uses no ports or directories, so any number of tests can run in parallel. With
/// <see cref="ManualTime"/>, tests also avoid waiting in real time.
/// </summary>
/// <remarks>
/// This class is thread-safe; calls are serialized. Messages between members are delivered immediately and in order, except across a
/// <see cref="Partition"/>. Individual members can be paused, killed and restarted.
/// </remarks>
public sealed class MemoryEnsemble : IDisposable
{
    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ElectionStep = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan ClientTimeout = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new(), _advancing = new();
    private readonly List<MemoryTransport> _transports = [];
    private readonly Queue<(ServerId From, ServerId To, byte[] Frame)> _frames = new();
    private readonly List<MemoryMember> _members = [];
    private readonly SortedSet<(byte From, byte To)> _cut = [];
    private readonly MemoryOptions _options;
    private readonly Timer? _timer;
    private string? _domain;
    private bool _disposed;

    private MemoryEnsemble(MemoryOptions options, int members)
    {
        _options = options;
        for (byte id = 1; id <= members; id++)
            _members.Add(new(this, SettingsOf(options.Settings, id, members), options, DiskOf(options, id)));
        _timer = Time is ManualTime ? null : new(_ => Tick());
    }

    /// <summary>Starts a single server or a cluster, and returns once it is serving clients.</summary>
    /// <exception cref="InvalidOperationException">The data on a disk is unusable, or no leader was elected.</exception>
    public static MemoryEnsemble Start(MemoryOptions? options = null, int members = 1)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(members, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(members, 9);
        var ensemble = new MemoryEnsemble(options ?? new(), members);
        ensemble.Tick();
        if (members > 1)
            ensemble.ElectLeader();
        foreach (var member in ensemble._members)
            if (member.State != ServerState.Serving)
                throw new InvalidOperationException(member.Failure ?? "The server did not start.");
        return ensemble;
    }

    /// <summary>
    /// Gets a connection string that any client in this process can use without its own <see cref="MemoryTransport"/>. Pass it to the
    /// application under test instead of the real connection string.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The cluster has been disposed.</exception>
    public string ConnectionString
    {
        get
        {
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_disposed, this);
                _domain ??= InProcessServers.Add(new MemoryTransport(this));
                return string.Join(',', _members.Select(member => $"member-{member.Id.Value}.{_domain}"));
            }
        }
    }

    /// <summary>Gets the members, sorted by ID.</summary>
    public IReadOnlyList<MemoryMember> Members => _members;

    /// <summary>
    /// Gets the current leader, or <see langword="null"/> if there is none. If two members claim leadership, the one with the higher term
    /// is returned.
    /// </summary>
    public MemoryMember? Leader
    {
        get
        {
            lock (_gate)
                return _members.FindAll(static member => member.Leads).MaxBy(static member => member.Server.Term);
        }
    }

    internal ServerState State => _members[0].State;

    /// <summary>Gets the clock shared by the members and their clients.</summary>
    public MemoryTime Time => _options.Time;

    internal ClockReading Now => Time.Now;

    /// <summary>Raised for each peer frame, with its sender and receiver, before it is delivered.</summary>
    internal event Action<ServerId, ServerId, byte[]>? FrameArrives;

    /// <summary>
    /// Starts an additional server with an empty disk. It follows the cluster as a non-member until a reconfiguration adds it.
    /// If <see cref="Settings.ReconfigEnabled"/> is set, it serves clients like an observer in the meantime.
    /// </summary>
    /// <exception cref="InvalidOperationException">The cluster has a single member, which does not accept peer connections.</exception>
    public MemoryMember Join()
    {
        if (_members.Count == 1)
            throw new InvalidOperationException("A single-member cluster does not listen for peers. Start it with several members.");
        return Settled(() =>
        {
            var id = (byte)(_members.Count + 1);
            var joiner = new MemoryMember(this, SettingsOf(_options.Settings, id, id), _options, DiskOf(_options, id));
            _members.Add(joiner);
            joiner.Deliver(InputKind.Tick, 0, default);
            Link(joiner);
            return joiner;
        }) ?? throw new ObjectDisposedException(nameof(MemoryEnsemble));
    }

    /// <summary>Partitions the specified members from the rest. Messages across the partition are silently dropped.</summary>
    public void Partition(params ReadOnlySpan<int> side)
    {
        var inside = side.ToArray();
        Settled(() =>
        {
            foreach (var one in _members)
                foreach (var other in _members)
                    if (inside.Contains(one.Id.Value) != inside.Contains(other.Id.Value))
                        _cut.Add((one.Id.Value, other.Id.Value));
        });
    }

    /// <summary>Heals all partitions and restores the affected links.</summary>
    public void Heal() => Settled(() =>
    {
        foreach (var (from, to) in _cut)
            if (!Member(from).IsDown)
            {
                Member(to).Deliver(InputKind.PeerDisconnected, from, default);
                Member(to).Deliver(InputKind.PeerConnected, from, default);
            }
        _cut.Clear();
    });

    /// <summary>
    /// Expires a session as if it had timed out. The client finds out on its next request. Until then, it may still consider the session
    /// valid based on its own clock; this method does not wait for the client. When running in real time, the call waits for any election
    /// in progress.
    /// </summary>
    /// <exception cref="InvalidOperationException">There is no leader.</exception>
    public void ExpireSession(SessionId session)
    {
        var id = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(id, session.Value);
        if (Time is not ManualTime)
            SpinWait.SpinUntil(() => Leader is not null, ElectionTimeout);
        var leader = Leader ?? throw new InvalidOperationException("There is no leader, and only a leader can close a session.");
        leader.Ask(OperatorRequest.ExpireSession, id);
    }

    /// <summary>
    /// Advances the clock, stepping through every deadline and <see cref="MemoryTime.Provider"/> timer along the way. Before each step, it
    /// waits for clients to process all server messages. Timers fire on the calling thread. This method does not wait for your own code
    /// running on other threads.
    /// </summary>
    /// <exception cref="InvalidOperationException">The cluster runs in real time.</exception>
    /// <exception cref="TimeoutException">A client did not process its messages within 30 seconds of real time.</exception>
    public void Advance(TimeSpan span)
    {
        if (Time is not ManualTime manual)
            throw new InvalidOperationException("Advance requires a ManualTime; this cluster uses real time.");
        ArgumentOutOfRangeException.ThrowIfLessThan(span, TimeSpan.Zero);
        lock (_advancing)
        {
            var end = manual.Now.Instant + span;
            do
            {
                AwaitClients();
                lock (_gate)
                {
                    var next = Instant.Earlier(NextDeadline(), manual.Clock.NextDue);
                    manual.MoveTo(Instant.Later(manual.Now.Instant, Instant.Earlier(next, end)));
                    TickOnce();
                }
                manual.Clock.Fire();
            }
            while (manual.Now.Instant < end);
            AwaitClients();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _disposed = true;
            if (_domain is not null)
                InProcessServers.Remove(_domain);
            _timer?.Dispose();
            foreach (var member in _members)
                member.End();
        }
    }

    /// <summary>Applies a change under the lock, then processes all resulting messages and disk requests without advancing time.</summary>
    internal T? Settled<T>(Func<T> change)
    {
        lock (_gate)
        {
            if (_disposed)
                return default;
            var result = change();
            Settle();
            return result;
        }
    }

    internal void Settled(Action change) => Settled(() =>
    {
        change();
        return true;
    });

    /// <summary>Adds a transport through which clients connect to the members.</summary>
    internal void Add(MemoryTransport transport)
    {
        lock (_gate)
            _transports.Add(transport);
    }

    internal void SendFrame(ServerId from, ServerId to, ReadOnlySpan<byte> frame)
    {
        if (!_cut.Contains((from.Value, to.Value)))
            _frames.Enqueue((from, to, frame.ToArray()));
    }

    /// <summary>Opens peer connections between the given member and every running member that is not partitioned from it.</summary>
    internal void Link(MemoryMember member)
    {
        foreach (var other in _members)
            if (other != member && !other.IsDown && !_cut.Contains((member.Id.Value, other.Id.Value)))
            {
                member.Deliver(InputKind.PeerConnected, other.Id.Value, default);
                other.Deliver(InputKind.PeerConnected, member.Id.Value, default);
            }
    }

    /// <summary>Disconnects a stopped member from its peers, and drops its in-flight frames.</summary>
    internal void Unlink(MemoryMember member)
    {
        foreach (var other in _members)
            if (other != member && !_cut.Contains((member.Id.Value, other.Id.Value)))
                other.Deliver(InputKind.PeerDisconnected, member.Id.Value, default);
        for (var waiting = _frames.Count; waiting > 0; waiting--)
        {
            var frame = _frames.Dequeue();
            if (frame.From != member.Id && frame.To != member.Id)
                _frames.Enqueue(frame);
        }
    }

    /// <summary>Links all members with each other, and waits for a leader.</summary>
    private void ElectLeader()
    {
        Settled(() =>
        {
            foreach (var member in _members)
                foreach (var other in _members)
                    if (other != member)
                        member.Deliver(InputKind.PeerConnected, other.Id.Value, default);
        });
        if (Time is not ManualTime)
            SpinWait.SpinUntil(HasServingLeader, ElectionTimeout);
        else
            for (var waited = TimeSpan.Zero; !HasServingLeader() && waited < ElectionTimeout; waited += ElectionStep)
                Advance(ElectionStep);
    }

    /// <summary>Waits until all clients have processed their messages on their own threads. Call it before advancing time.</summary>
    private void AwaitClients()
    {
        MemoryTransport[] transports;
        lock (_gate)
            transports = [.. _transports];
        foreach (var transport in transports)
            if (!SpinWait.SpinUntil(() => transport.IsIdle, ClientTimeout))
                throw new TimeoutException(
                    $"A client has not read its input for {ClientTimeout.TotalSeconds:0} s, so time cannot advance.");
    }

    private MemoryMember Member(byte id) => _members[id - 1];

    private bool HasServingLeader()
    {
        lock (_gate)
            return _members.TrueForAll(static member => member.State is ServerState.Serving or ServerState.Failed);
    }

    private void Tick()
    {
        lock (_gate)
            if (!_disposed)
                TickOnce();
    }

    private void TickOnce()
    {
        foreach (var member in _members)
            member.Deliver(InputKind.Tick, 0, default);
        Settle();
    }

    /// <summary>Runs all members until no disk completions, peer frames or other work remain at the current time.</summary>
    private void Settle()
    {
        bool more;
        do
        {
            more = false;
            foreach (var member in _members)
                more |= member.Settle();
            more |= _frames.Count > 0;
            for (var waiting = _frames.Count; waiting > 0; waiting--)
            {
                var (from, to, frame) = _frames.Dequeue();
                FrameArrives?.Invoke(from, to, frame);
                if (to.Value <= _members.Count)   // A reconfiguration can add a member that Join has not started yet. Drop frames to it.
                    Member(to.Value).Deliver(InputKind.PeerFrame, from.Value, frame);
            }
        }
        while (more);
        var next = NextDeadline();
        if (next != Instant.Never)
            _timer?.Change(Math.Max(0, (long)Math.Ceiling((next - Now.Instant).TotalMilliseconds)), Timeout.Infinite);
    }

    private Instant NextDeadline() => _members.Aggregate(Instant.Never, static (next, it) => Instant.Earlier(next, it.NextDeadline));

    private static Settings SettingsOf(Settings settings, byte id, int members)
    {
        if (members == 1)
            return settings;
        var all = Enumerable.Range(1, members).Select(static other => new EnsembleMember(new((byte)other), $"member-{other}:2888:3888"));
        return settings with { Id = new(id), Ensemble = all.ToArray() };
    }

    private static MemoryDisk DiskOf(MemoryOptions options, byte id) =>
        id <= options.Disks.Count ? options.Disks[id - 1] : id == 1 ? options.Disk : new();
}
