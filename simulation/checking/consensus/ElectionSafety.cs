namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks election safety: a term has at most one leader, and no running member returns to an older term. A restarted member may return to
/// an older term, but not to one before the last term in which it was leader.
/// </summary>
/// <remarks>A member that crashes before storing a new term has not acted in it, and may forget it. A leader has stored its term.</remarks>
internal sealed class ElectionSafety : Checker
{
    private readonly Dictionary<Term, ServerId> _leaders = [];
    private readonly Dictionary<ServerId, Term> _terms = [];   // the newest term of each member since its last start
    private readonly Dictionary<ServerId, Term> _led = [];

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader)
    {
        if (_terms.TryGetValue(member, out var before) && term < before)
            Report($"Member {member} is in term {term} after it was in term {before}.");
        _terms[member] = term;
        if (role != Role.Leader)
            return;
        _led[member] = term;
        if (!_leaders.TryAdd(term, member) && _leaders[term] != member)
            Report($"Members {_leaders[term]} and {member} both lead term {term}.");
    }

    /// <inheritdoc/>
    public override void Ended(ServerId member) => _terms[member] = _led.GetValueOrDefault(member);

    /// <inheritdoc/>
    public override void Wiped(ServerId member)
    {
        _terms.Remove(member);
        _led.Remove(member);
    }
}
