using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// Tracks this member's repair target, and the repair requests that it serves for others (docs/design.md#corrupt-members).
/// </summary>
internal sealed class LogRepair(EntryLog log, SeededRandom random)
{
    private readonly bool[] _awaitsJournal = new bool[byte.MaxValue + 1];   // by the id of a member that has requested entries

    /// <summary>The last entry that this member may have acknowledged and lost.</summary>
    public RepairTarget Target { get; private set; }

    /// <summary>This member's <see cref="AppendResponse.RepairToken"/>.</summary>
    public ulong Token { get; private set; }

    /// <summary>Whether the target is known, and the log does not reach it yet.</summary>
    public bool LacksEntries => !Target.IsNone && !Target.IsUnknown && !Target.IsReachedAt(log.LastPosition);

    /// <summary>The position that a candidate's log is compared with: the target until the log reaches it, then the log's end.</summary>
    public LogPosition VotingPosition => Target.IsNone || Target.IsReachedAt(log.LastPosition) ? log.LastPosition : Target.Position;

    public void Restore(RepairTarget target)
    {
        Target = target;
        Token = target.IsUnknown ? random.Next() | 1 : 0;
    }

    /// <summary>Extends the target to the present end of the log, which is about to be lost.</summary>
    public void RequireWholeLog() => Target = Target.And(RepairTarget.Until(log.LastPosition));

    /// <summary>Ends the repair once the flushed log reaches the target, or holds what a later leader put in its place.</summary>
    public void OnFlushed(LogIndex flushed)
    {
        if (!Target.IsNone && Target.IsReachedAt(log.PositionAt(flushed)))
            Target = RepairTarget.None;
    }

    /// <summary>Ends the repair if the leader has returned this member's token.</summary>
    public void OnHeartbeat(ulong repairedToken)
    {
        if (repairedToken == 0 || repairedToken != Token)
            return;
        Target = RepairTarget.None;
        Token = 0;
    }

    /// <summary>Returns whether this member has the entries that another member has lost, and they continue that member's log.</summary>
    public bool CanServe(in RepairRequest request, LogIndex committed)
    {
        if (request.Last.Index >= request.Target.Index || request.Target.Index > log.Last)
            return false;
        var hasTarget = request.Target.Index <= committed || log.PositionAt(request.Target.Index) == request.Target;
        if (!hasTarget)
            return false;
        return !log.Knows(request.Last.Index) || log.PositionAt(request.Last.Index) == request.Last;
    }

    /// <summary>Returns whether the entries that the server reads from the journal for a member are for its repair.</summary>
    public bool AwaitsJournal(ServerId member) => _awaitsJournal[member.Value];

    public void SetAwaitsJournal(ServerId member, bool awaits) => _awaitsJournal[member.Value] = awaits;

    public void ForgetRequests() => Array.Clear(_awaitsJournal);
}
