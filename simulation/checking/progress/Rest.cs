namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of convergence. In the calm phase a healthy connected majority comes to rest, whatever the other members do: it has a
/// leader, its clients have their replies, and its members have applied the same entries. Only proven damage to committed data excuses it.
/// </summary>
internal sealed class Rest(World world) : Checker
{
    /// <inheritdoc/>
    public override void RunEnding(TrueTime now)
    {
        if (world.Checkers.Violation is not null || world.Phase != Phase.Calm || world.FaultAtlas.Loss is not null)
            return;
        if (!world.IsAtRest)
            Report(Unrest(now));
        else if (world.Leader!.AppliedIndex < world.HistoryCheckers.CommittedHistory.Last)
            Report($"The core ends at entry {world.Leader.AppliedIndex}, but a later one had been applied.");
        else if (world.Scenario.Others == OthersState.Well && world.Members.Count(static member => member.Leads) > 1)
            Report("At the end of the calm more than one healthy member leads.");
    }

    private string Unrest(TrueTime now)
    {
        var core = world.Scenario.Core.Select(id => world.Members[world.NodeOf(id)]).Select(static member => string.Create(
            CultureInfo.InvariantCulture,
            $"member {member.Id} is {(member.IsUp ? member.Server!.State.ToString() : "down")}, {member.Role} of term {member.Term}, "
            + $"has applied {member.AppliedIndex}"
            + $"{(member.Failure is { } failure ? $" and failed once: {failure}" : "")}"));
        var waiting = world.Actors.Where(static actor => !actor.IsFinished).Take(10).Select(static actor =>
            $"{actor.Name} ({(actor.Server is { } server ? $"connected to member {server.Id}" : "without a connection")})");
        return $"The core did not come to rest: {string.Join("; ", core)}. Not finished: {string.Join(", ", waiting)}."
            + $" {world.Orchestrator?.Unrest()}".TrimEnd()
            + $"{(world.Waiting(now) is { } operation ? $" {operation} waits since {operation.Called}." : "")}";
    }
}
