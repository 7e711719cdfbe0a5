namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks the proposals that members make themselves, to create and attach sessions. Each must take effect once and in sequence order, even
/// if the log contains duplicates (kernel/docs/design/proposals.md#member-proposals).
/// </summary>
/// <remarks>The checker inspects the log, because no client would notice a session being created twice.</remarks>
internal sealed class OwnProposals : Checker
{
    private readonly Dictionary<(ServerId Member, Incarnation Life), List<ulong>> _tickets = [];
    private LogIndex _reached;

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites) => _reached = start;

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (entry.Index <= _reached)
            return;   // this entry was already checked when another member applied it
        _reached = entry.Index;
        if (entry.Command.Kind is not (CommandKind.CreateSession or CommandKind.Attach))
            return;
        var life = (entry.Command.Origin, entry.Command.Incarnation);
        if (!_tickets.TryGetValue(life, out var applied))
            _tickets[life] = applied = [];
        var number = (int)entry.Command.Sequence;
        if (entry.Answer is not null)
        {
            if (number != applied.Count + 1)
                Report($"Entry {entry.Index} ({entry.Command.Kind}) was applied as number {number} "
                    + $"of member {entry.Command.Origin}, whose previous one was number {applied.Count}.");
            applied.Add(entry.Command.Ticket);
        }
        else if (number <= applied.Count && applied[number - 1] != entry.Command.Ticket)
            Report($"Entry {entry.Index} ({entry.Command.Kind}) was skipped as a duplicate, "
                + $"but member {entry.Command.Origin} has used number {number} for another proposal.");
    }
}
