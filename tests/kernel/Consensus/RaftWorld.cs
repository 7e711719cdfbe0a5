using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Consensus;

/// <summary>A frame in transit.</summary>
internal sealed record FrameInFlight(ServerId From, ServerId To, byte[] Frame);

/// <summary>
/// A test harness that runs several Raft members with a simulated network and clock. It continuously checks three safety properties: a term
/// has at most one leader, members commit the same entries, and a new leader has all committed entries (Raft thesis, figure 3.2).
/// </summary>
internal sealed class RaftWorld
{
    public const ulong Ensemble = 7;

    private readonly SortedDictionary<byte, RaftMember> _members = [];
    private readonly HashSet<(ServerId From, ServerId To)> _cut = [];
    private readonly HashSet<(ServerId From, ServerId To)> _held = [];
    private readonly Dictionary<Term, ServerId> _leaders = [];
    private readonly List<LogPosition> _committedEntries = [LogPosition.Start];
    private ulong _starts;

    public RaftWorld(int members, int observers = 0, Settings? settings = null, Limits? limits = null, ulong seed = 1)
    {
        Settings = settings ?? new();
        Limits = limits
            ?? new() { LogRingBytes = 64 << 10, LogRingEntries = 256, InflightFrames = 8, FrameBytes = 1024, IdentityBytes = 0 };
        Seed = seed;
        Founding = new(Members(1, members), Members(members + 1, observers));
        foreach (var member in Founding.Members)
            _members.Add(member.Id.Value, new(this, member.Id, Founding));
    }

    /// <summary>The settings of members that start from now on.</summary>
    public Settings Settings { get; set; }
    public Limits Limits { get; }
    public ulong Seed { get; }
    public Membership Founding { get; }
    public TimeSpan ElectionTimeout => Settings.ElectionTimeout;
    public Instant Now { get; private set; } = Instant.Origin + TimeSpan.FromHours(1);
    public Effects Effects { get; } = new();
    public List<FrameInFlight> Frames { get; } = [];
    public IEnumerable<RaftMember> All => _members.Values;
    public RaftMember this[int id] => _members[(byte)id];

    /// <summary>The running leader of the newest term.</summary>
    public RaftMember Leader => All.Where(member => member.Raft.Role == Role.Leader).MaxBy(member => member.Raft.Term)
        ?? throw new InvalidOperationException("there is no leader");

    public bool HasLeader => All.Any(member => member.Raft.Role == Role.Leader);

    /// <summary>All entries that any member has committed.</summary>
    public IReadOnlyList<LogPosition> CommittedEntries => _committedEntries;

    /// <summary>Whether the test has tampered with a disk. This turns off the safety checks on new leaders.</summary>
    public bool AllowsFalsifiedDisk { get; set; }

    /// <summary>
    /// A callback that receives a line of text for each event, such as a sent frame or a role change. Script tests use it to build their
    /// output.
    /// </summary>
    public Action<ServerId, string>? Observer { get; set; }

    public ulong NextStart() => _starts++;

    public static ulong DiskIdOf(ServerId id) => 1000ul + id.Value;

    public static Member NewMember(int id) => new(new((byte)id), DiskId: DiskIdOf(new((byte)id)));

    public static Member[] Members(int first, int count) => Enumerable.Range(first, count).Select(NewMember).ToArray();

    /// <summary>Starts the given member for the first time, or restarts it from its disk, discarding its in-memory state.</summary>
    public RaftMember Start(
        int id, SavedDisk? disk = null, Membership? founding = null, ulong diskId = 0, RepairTarget repairTarget = default)
    {
        var before = _members.GetValueOrDefault((byte)id);
        Frames.RemoveAll(flight => flight.To.Value == id);
        var member = new RaftMember(this, new((byte)id), founding ?? before?.Founding ?? Membership.Empty, disk ?? before?.Saved,
            diskId != 0 ? diskId : before?.DiskId ?? 0, repairTarget)
        {
            IsDiskSlow = before?.IsDiskSlow ?? false,
        };
        _members[(byte)id] = member;
        Tick();
        return member;
    }

    /// <summary>Stops a member for good.</summary>
    public void Stop(int id, bool linksClose = false)
    {
        var member = _members[(byte)id];
        _members.Remove((byte)id);
        Frames.RemoveAll(flight => flight.To == member.Id || (linksClose && flight.From == member.Id));
        if (linksClose)
            foreach (var other in All)
                other.Step(() => other.Raft.Linked(member.Id, up: false, other.Now));
    }

    /// <summary>Cuts the link between two members in both directions.</summary>
    public void Cut(int a, int b)
    {
        CutOneWay(a, b);
        CutOneWay(b, a);
    }

    public void CutOneWay(int from, int to)
    {
        _cut.Add((new((byte)from), new((byte)to)));
        Frames.RemoveAll(flight => flight.From.Value == from && flight.To.Value == to);
    }

    /// <summary>Cuts all links of a member.</summary>
    public void Isolate(int id)
    {
        foreach (var other in All.Where(other => other.Id.Value != id))
            Cut(id, other.Id.Value);
    }

    public void Heal()
    {
        _cut.Clear();
        _held.Clear();
    }

    /// <summary>Holds back the frames of one direction until <see cref="Heal"/>.</summary>
    public void Hold(int from, int to) => _held.Add((new((byte)from), new((byte)to)));

    /// <summary>Advances the time from deadline to deadline. Frames and disk writes have no latency.</summary>
    public void Run(TimeSpan span)
    {
        var end = Now + span;
        Tick();
        Settle();
        while (All.Select(member => member.Raft.NextDeadline).Append(end).Min() is var next && next < end)
        {
            Now = Instant.Later(Now, next);
            Tick();
            Settle();
        }
        Now = end;
        Tick();
        Settle();
    }

    /// <summary>Advances the time without running the members.</summary>
    public void Pass(TimeSpan span) => Now += span;

    /// <summary>Runs until there is a leader and all reachable members know it.</summary>
    public RaftMember Elect()
    {
        for (var rounds = 0; !(HasLeader && Leader.Raft.IsEstablishedLeader); rounds++)
        {
            Assert.True(rounds < 100, "no leader was elected");
            Run(Settings.HeartbeatInterval / 4);
        }
        Run(2 * Settings.HeartbeatInterval);
        return Leader;
    }

    /// <summary>Makes the given member the leader, by forcing it to campaign if another member wins first.</summary>
    public RaftMember Elect(int id)
    {
        for (var rounds = 0; !(HasLeader && Leader.Id.Value == id); rounds++)
        {
            Assert.True(rounds < 100, $"{id} is not elected");
            Elect();
            if (Leader.Id.Value == id)
                break;
            StartElection(id);
            Settle();
        }
        return Elect();
    }

    /// <summary>Makes a member campaign immediately, by sending it TimeoutNow.</summary>
    public void StartElection(int id)
    {
        var member = this[id];
        var by = member.Raft.Leader != default ? member.Raft.Leader : new((byte)(id == 1 ? 2 : 1));
        member.Receive(by, Frame(PeerKind.TimeoutNow, by, member.Raft.Term, []));
    }

    /// <summary>Encodes a peer frame as if the member <paramref name="from"/> had sent it.</summary>
    public static byte[] Frame(PeerKind kind, ServerId from, Term term, ReadOnlySpan<byte> body, ulong diskId = 0)
    {
        var effects = new Effects();
        var frame = PeerCodec.Write(effects, kind, new(Ensemble, diskId == 0 ? DiskIdOf(from) : diskId), term, body);
        return effects.Arena[frame].ToArray();
    }

    /// <summary>Notifies all members of the time.</summary>
    public void Tick()
    {
        foreach (var member in All.ToArray())
            Tick(member);
    }

    /// <summary>Delivers frames and completes disk requests until none is left. Time stands still.</summary>
    public void Settle()
    {
        for (var turns = 0; DeliverOne() || FinishOne(); turns++)
            Assert.True(turns < 100_000, "it does not come to rest");
    }

    /// <summary>Delivers the frames that are currently in transit. Any frames sent in response stay queued.</summary>
    public void DeliverOnce()
    {
        var now = Frames.Where(CanMove).ToArray();
        Frames.RemoveAll(now.Contains);
        foreach (var flight in now)
            Deliver(flight);
    }

    public void Deliver(FrameInFlight flight)
    {
        Frames.Remove(flight);
        if (_members.TryGetValue(flight.To.Value, out var member))
            member.Receive(flight.From, flight.Frame);
    }

    public void Sent(ServerId from, ServerId to, byte[] frame)
    {
        if (!_cut.Contains((from, to)) && _members.ContainsKey(to.Value))
            Frames.Add(new(from, to, frame));
        Observer?.Invoke(from, $"-> {to} {FrameText.Of(frame)}");
    }

    public void Became(RaftMember member, Role role, Term term, ServerId leader)
    {
        Observer?.Invoke(
            member.Id, $"{role.ToString().ToLowerInvariant()} of term {term}{(leader == default ? "" : $", leader {leader}")}");
        if (role != Role.Leader || AllowsFalsifiedDisk)
            return;
        Assert.True(_leaders.TryAdd(term, member.Id) || _leaders[term] == member.Id,
            $"term {term} has two leaders, {_leaders[term]} and {member.Id}");
        for (var index = Math.Max(1, (int)member.Raft.Log.Base.Value); index < _committedEntries.Count; index++)
            Assert.True(_committedEntries[index].Term >= term
                || (member.Raft.Log.Knows(new((ulong)index)) && member.Raft.Log.PositionAt(new((ulong)index)) == _committedEntries[index]),
                $"{member.Id} leads term {term} without entry {index}, which is committed");
    }

    public void Committed(ServerId id, LogPosition position)
    {
        Observer?.Invoke(id, $"committed {position.Term}/{position.Index}");
        var index = (int)position.Index.Value;
        if (index == _committedEntries.Count)
            _committedEntries.Add(position);
        Assert.True(index < _committedEntries.Count && _committedEntries[index] == position,
            $"{id} committed {position}, which is another entry elsewhere");
    }

    public void Truncated(ServerId id, LogPosition keep) => Observer?.Invoke(id, $"cuts its log after {keep.Term}/{keep.Index}");

    public void Logged(ServerId id, string text) => Observer?.Invoke(id, "logs: " + text);

    /// <summary>Asserts that logs with an entry of the same index and term are equal up to that entry (log matching).</summary>
    public void ExpectLogsMatch()
    {
        foreach (var one in All)
            foreach (var other in All.Where(other => other.Id.Value > one.Id.Value))
            {
                var (a, b) = (one.Raft.Log, other.Raft.Log);
                for (var index = a.Base > b.Base ? a.Base : b.Base; index <= a.Last && index <= b.Last; index = index.Next)
                    Assert.True(a.TermAt(index) != b.TermAt(index) || a.ChainAt(index) == b.ChainAt(index),
                        $"{one.Id} and {other.Id} differ before {index}");
            }
    }

    /// <summary>Asserts that all running members have committed and applied the same entries.</summary>
    public void ExpectAgreement()
    {
        foreach (var member in All)
        {
            Assert.Equal(_committedEntries[^1].Index, member.Raft.Committed);
            Assert.Equal(member.Raft.Committed, member.Raft.Applied);
        }
    }

    private void Tick(RaftMember member)
    {
        // A test may have advanced this member's clock beyond the shared clock, and it must not go backward.
        var now = Instant.Later(Now, member.Now.Instant);
        member.Now = new(now, new((now - Instant.Origin).Ticks / TimeSpan.TicksPerMillisecond));
        member.Step(() => { });
    }

    private bool CanMove(FrameInFlight flight) => !_held.Contains((flight.From, flight.To));

    private bool DeliverOne()
    {
        if (Frames.Find(CanMove) is not { } flight)
            return false;
        Deliver(flight);
        return true;
    }

    private bool FinishOne()
    {
        if (All.FirstOrDefault(member => member.DiskWaiting > 0 && !member.IsDiskSlow) is not { } member)
            return false;
        member.FinishDisk();
        return true;
    }
}
