using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// Tracks the repair of logs that lost entries to corruption: how far this member's own log must be restored, and which other members have
/// asked it for entries (docs/design.md#corrupt-members).
/// </summary>
internal sealed class LogRepair(EntryLog log, SeededRandom random)
{
    /// <summary>The rate of the slowest link that repair entries cross only once: 1 Mbit/s, less a margin for other traffic.</summary>
    private const int SlowLinkBytesPerMillisecond = 100;

    /// <summary>The longest delay before lost repair entries are resent. A frame of the default size crosses a slow link sooner.</summary>
    private static readonly TimeSpan TransitMax = TimeSpan.FromSeconds(20);

    // Both are indexed by the id of the member that requested a repair.
    private readonly bool[] _awaitsJournal = new bool[byte.MaxValue + 1];
    private readonly (LogIndex First, Instant ArrivesBy)[] _sent = new (LogIndex, Instant)[byte.MaxValue + 1];

    /// <summary>The last entry that this member may have acknowledged and lost.</summary>
    public RepairTarget Target { get; private set; }

    /// <summary>This member's <see cref="AppendResponse.RepairToken"/>.</summary>
    public ulong Token { get; private set; }

    /// <summary>Whether this member knows up to which entry its log must be restored, and the log does not reach that entry yet.</summary>
    public bool LacksEntries => !Target.IsNone && !Target.IsUnknown && !Target.IsReachedAt(log.LastPosition);

    /// <summary>
    /// The position that a candidate's log must reach to get this member's vote: the repair target while lost entries are still missing,
    /// and otherwise the end of the log.
    /// </summary>
    public LogPosition VotingPosition => Target.IsNone || Target.IsReachedAt(log.LastPosition) ? log.LastPosition : Target.Position;

    public void Restore(RepairTarget target)
    {
        Target = target;
        Token = target.IsUnknown ? random.Next() | 1 : 0;
    }

    /// <summary>Raises the repair target to the current end of the log, because the whole log is about to be discarded.</summary>
    public void RequireWholeLog() => Target = Target.And(RepairTarget.Until(log.LastPosition));

    /// <summary>
    /// Ends the repair once the flushed log reaches the repair target, or holds entries with which a newer leader replaced the lost ones.
    /// </summary>
    public void OnFlushed(LogIndex flushed)
    {
        if (!Target.IsNone && Target.IsReachedAt(log.PositionAt(flushed)))
            Target = RepairTarget.None;
    }

    /// <summary>
    /// Ends the repair if the leader's heartbeat echoes this member's repair token, which means that this member has caught up.
    /// </summary>
    public void OnHeartbeat(ulong repairedToken)
    {
        if (repairedToken == 0 || repairedToken != Token)
            return;
        Target = RepairTarget.None;
        Token = 0;
    }

    /// <summary>
    /// Returns whether this member can serve the given repair request: it has the entries that the requester lost, and its log does not
    /// conflict with the requester's last entry.
    /// </summary>
    public bool CanServe(in RepairRequest request, LogIndex committed)
    {
        if (request.Last.Index >= request.Target.Index || request.Target.Index > log.Last)
            return false;
        var hasTarget = request.Target.Index <= committed || log.PositionAt(request.Target.Index) == request.Target;
        if (!hasTarget)
            return false;
        return !log.Knows(request.Last.Index) || log.PositionAt(request.Last.Index) == request.Last;
    }

    /// <summary>
    /// Returns whether the pending journal read for the given member serves a repair request rather than normal replication.
    /// </summary>
    public bool AwaitsJournal(ServerId member) => _awaitsJournal[member.Value];

    public void SetAwaitsJournal(ServerId member, bool awaits) => _awaitsJournal[member.Value] = awaits;

    /// <summary>
    /// Returns whether the entries from <paramref name="first"/> on may still be on their way to the given member. That member repeats its
    /// request after each election timeout, and answering every copy would flood a slow link.
    /// </summary>
    public bool MayBeInTransit(ServerId member, LogIndex first, Instant now) =>
        first == _sent[member.Value].First && now < _sent[member.Value].ArrivesBy;

    public void RecordSent(ServerId member, LogIndex first, int bytes, Instant now)
    {
        var transit = TimeSpan.FromMilliseconds(bytes / SlowLinkBytesPerMillisecond);
        _sent[member.Value] = (first, now + (transit < TransitMax ? transit : TransitMax));
    }

    /// <summary>Forgets the entries sent to the given member, because a link loses its frames when it closes.</summary>
    public void ForgetSent(ServerId member) => _sent[member.Value] = default;

    public void ForgetRequests() => Array.Clear(_awaitsJournal);
}
