namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks Raft's commit rule: a leader counts replicas only for entries of its own term, and earlier entries are committed with them
/// (thesis §3.6.2). An entry of an older term can still be overwritten by a later leader, even if a majority stores it (thesis figure 3.7).
/// </summary>
/// <remarks>Breaking the rule loses data only if three leaders fail at the right moments, so the rule is checked directly.</remarks>
internal sealed class CommitRule : Checker
{
    // For each current leader: the term that it leads, and the index and term of the last entry that it has committed.
    private readonly Dictionary<ServerId, (Term Led, LogIndex Index, Term Term)> _leaders = [];

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader)
    {
        if (role == Role.Leader)
            _leaders[member] = (term, default, term);
        else
            _leaders.Remove(member);
    }

    /// <inheritdoc/>
    public override void Ended(ServerId member) => _leaders.Remove(member);

    /// <inheritdoc/>
    public override void Committed(ServerId member, LogIndex index, Term term, ulong chain)
    {
        if (_leaders.TryGetValue(member, out var last))
            _leaders[member] = (last.Led, index, term);
    }

    /// <summary>
    /// Checks that a leader's last committed entry is of its own term. The check waits until an entry is applied, because entries that
    /// commit together are reported one by one, and all of them are reported before the first is applied.
    /// </summary>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (_leaders.TryGetValue(member, out var last) && last.Term < last.Led)
            Report($"Member {member}, which leads term {last.Led}, has committed up to entry {last.Index}, which is of term {last.Term}.");
    }
}
