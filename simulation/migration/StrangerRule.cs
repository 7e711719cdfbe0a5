namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that accidentally connected clusters do not mix. A member follows only a leader that its own cluster elected in that term, and
/// the other cluster's checkers find no violation either.
/// </summary>
/// <param name="other">The second cluster's checkers, or null if this instance checks the second cluster.</param>
internal sealed class StrangerRule(Checkers? other) : Checker
{
    private readonly HashSet<(Term Term, ServerId Leader)> _elected = [];

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader)
    {
        if (role == Role.Leader)
            _elected.Add((term, member));
        else if (leader != default && !_elected.Contains((term, leader)))
            Report($"Member {member} follows a member {leader} in term {term}, which its cluster has not elected.");
    }

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        if (other?.Violation is { } violation)
            Report($"The other cluster violated {violation.Checker} at {violation.At}: {violation.Text}");
    }

    /// <inheritdoc/>
    public override void RunEnding(TrueTime now) => Inspect(now);
}
