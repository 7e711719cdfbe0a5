namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of Raft's commit rule: a leader counts replicas only for entries of its own term, and earlier entries are committed with
/// them (thesis §3.6.2). An older entry on a majority can still be replaced by a leader with a newer entry that only one member has
/// (figure 3.7 there).
/// </summary>
/// <remarks>An actual loss would need three leaders that fail at the right moments. So the rule itself is checked.</remarks>
internal sealed class CommitRule : Checker
{
    private readonly Dictionary<ServerId, (Term Led, LogIndex Index, Term Term)> _leaders = [];   // with the last entry that each commits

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

    /// <summary>Checks the last committed entry. Several can be committed at once, and all are known before the first is applied.</summary>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (_leaders.TryGetValue(member, out var last) && last.Term < last.Led)
            Report($"Member {member}, which leads term {last.Led}, has committed up to entry {last.Index}, which is of term {last.Term}.");
    }
}
