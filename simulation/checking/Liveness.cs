using Quorate.Kernel;
using Quorate.Kernel.Storage;
using Quorate.Simulation.Histories;
using Quorate.Simulation.Times;

namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of liveness. At the end of the calm phase one member of the healthy core leads, and the others follow it. All have applied
/// the same log to the same state, including every entry that was ever applied, and no client of the core waits for a reply.
/// </summary>
/// <remarks>
/// A core that does not reach this state is excused only with proof: injected damage must have destroyed a committed entry on each member
/// of the core that ever had it. <see cref="FaultAtlas"/> reports what was destroyed. This checker knows which members had which entries,
/// and what was committed.
/// </remarks>
internal sealed class Liveness : HistoryChecker
{
    /// <summary>The time within which a reply may be missing. A ping may wait for the next heartbeat.</summary>
    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(2);

    private sealed class Member
    {
        public (Role Role, Term Term, ServerId Leader) Status { get; set; }
        public LogIndex Index { get; set; }
        public Digest Digest { get; set; }
        public LogIndex Held { get; set; }   // the last entry that it ever applied or knew to be committed
    }

    private readonly SortedDictionary<byte, Member> _members = [];
    private readonly HashSet<Operation> _open = [];
    private readonly List<(LogIndex Index, ServerId Member)> _destroyed = [];
    private IReadOnlyList<ServerId> _core = [];
    private IReadOnlyCollection<int> _clients = [];
    private bool _othersMayLead;
    private LogIndex _applied;

    /// <summary>The last entry that is known to be committed.</summary>
    public LogPosition LastCommitted { get; private set; }

    /// <summary>The proof that damage destroyed an entry which the core must treat as committed, or null.</summary>
    public string? PossibleLoss { private get; set; }

    /// <summary>The proof that damage destroyed committed data, or null. It excuses a core that makes no progress.</summary>
    public string? ProofOfLoss
    {
        get
        {
            foreach (var (index, _) in _destroyed)
            {
                var holders = Candidates.Where(member => Of(member).Held >= index).ToList();
                if (index <= LastCommitted.Index && holders.TrueForAll(holder => _destroyed.Contains((index, holder))))
                {
                    var targets = _destroyed.Where(one => one.Index == index).Select(static one => one.Member);
                    return $"Entry {index} was committed, but no member of the core has it any more: "
                        + $"injected damage has destroyed it on {Text(targets)}.";
                }
            }
            return PossibleLoss;
        }
    }

    /// <summary>Sets the expectations at the beginning of the calm phase.</summary>
    /// <param name="core">The healthy members, which must agree in the end.</param>
    /// <param name="clients">The clients that must receive all replies.</param>
    /// <param name="othersMayLead">Whether the other members are healthy, too, so that one of them may lead.</param>
    public void BeginCalm(IReadOnlyList<ServerId> core, IReadOnlyCollection<int> clients, bool othersMayLead = false) =>
        (_core, _clients, _othersMayLead) = (core, clients, othersMayLead);

    /// <summary>Records that damage destroyed a member's copy of an entry, in its journal and in all snapshots that contained it.</summary>
    public void Destroyed(ServerId member, LogIndex index)
    {
        if (!_destroyed.Contains((index, member)))
            _destroyed.Add((index, member));
    }

    /// <summary>
    /// Records an entry that is flushed on a majority of the voters. It may have been acknowledged, even if no member knows that.
    /// </summary>
    public void Flushed(LogPosition entry) => LastCommitted = entry.Index > LastCommitted.Index ? entry : LastCommitted;

    /// <summary>
    /// Returns an operation that was issued before the given time and still has no reply, or null. Only clients of the core count.
    /// </summary>
    public Operation? Waiting(TrueTime since) =>
        _open.FirstOrDefault(operation => operation.Called < since && _clients.Contains(operation.Client));

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites) => (_applied, LastCommitted) = (start, default);

    /// <inheritdoc/>
    public override void Started(ServerId member) => Of(member).Status = default;

    /// <inheritdoc/>
    public override void Ended(ServerId member) => Of(member).Status = default;

    /// <inheritdoc/>
    public override void Wiped(ServerId member) => Of(member).Held = LogIndex.Zero;

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader) => Of(member).Status = (role, term, leader);

    /// <inheritdoc/>
    public override void Committed(ServerId member, LogIndex index, Term term, ulong chain)
    {
        LastCommitted = index >= LastCommitted.Index ? new(index, term, chain) : LastCommitted;
        Hold(Of(member), index);
    }

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry) => Reach(Of(member), entry.Index, entry.Digest);

    /// <inheritdoc/>
    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest) => Reach(Of(member), index, digest);

    /// <inheritdoc/>
    public override void Called(Operation operation) => _open.Add(operation);

    /// <inheritdoc/>
    public override void Returned(Operation operation) => _open.Remove(operation);

    /// <inheritdoc/>
    public override void RunEnding(TrueTime now)
    {
        if (_core.Count > 0 && Missing(now) is { } missing && ProofOfLoss is null)
            Report(missing);
    }

    /// <summary>
    /// The members that may lead and must have all committed entries: the core, or all members if the others are healthy, too.
    /// </summary>
    private IReadOnlyList<ServerId> Candidates =>
        _othersMayLead || _core.Count == 0 ? [.. _members.Keys.Select(static id => new ServerId(id))] : _core;

    private Member Of(ServerId member)
    {
        if (!_members.TryGetValue(member.Value, out var known))
            _members[member.Value] = known = new();
        return known;
    }

    private void Reach(Member member, LogIndex index, Digest digest)
    {
        (member.Index, member.Digest) = (index, digest);
        _applied = index > _applied ? index : _applied;
        Hold(member, index);
    }

    private static void Hold(Member member, LogIndex index) => member.Held = index > member.Held ? index : member.Held;

    private string? Missing(TrueTime now)
    {
        var leaders = Candidates.Where(member => Of(member).Status.Role == Role.Leader).ToList();
        if (leaders.Count != 1)
            return $"At the end of the calm {(leaders.Count == 0 ? "no member" : "more than one")} of the core {Text(_core)} leads.";
        var leader = leaders[0];
        foreach (var member in _core)
        {
            var (stand, lead) = (Of(member), Of(leader));
            if (member != leader && (stand.Status.Leader != leader || stand.Status.Term != lead.Status.Term))
                return $"Member {member} follows {stand.Status.Leader} of term {stand.Status.Term}; "
                    + $"{leader} leads term {lead.Status.Term}.";
            if (stand.Index != lead.Index)
                return $"Member {member} has applied up to {stand.Index}, leader {leader} up to {lead.Index}.";
            if (stand.Digest != lead.Digest)
                return $"At entry {lead.Index} member {member} has another state than leader {leader}.";
        }
        if (Of(leader).Index < _applied)
            return $"The core {Text(_core)} ends at entry {Of(leader).Index}; entry {_applied} had been applied.";
        return _open.FirstOrDefault(operation => MustBeAnswered(operation, now)) is { } waiting
            ? $"{waiting} still waits for its reply." : null;
    }

    /// <summary>
    /// Returns whether an operation must have a reply by now. A member outside the core may be reachable in only one direction. Its clients
    /// leave it only when they time out.
    /// </summary>
    private bool MustBeAnswered(Operation operation, TrueTime now) =>
        _clients.Contains(operation.Client) && now - operation.Called > AnswerTime
        && (_othersMayLead || !operation.WasSent || _core.Contains(operation.Server));

    private static string Text(IEnumerable<ServerId> members) => $"[{string.Join(' ', members)}]";
}
