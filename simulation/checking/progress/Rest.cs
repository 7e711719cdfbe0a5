namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that the cluster converges. In the calm phase a healthy, connected majority must converge, whatever the other members do: it has
/// a leader, its clients have their replies, and its members have applied the same entries. In the healed phase all members must converge.
/// The check is waived if disk faults have provably destroyed committed data.
/// </summary>
internal sealed class Rest(World world) : Checker
{
    /// <inheritdoc/>
    public override void CalmEnding(TrueTime now) => RunEnding(now);

    /// <inheritdoc/>
    public override void RunEnding(TrueTime now)
    {
        if (world.Checkers.Violation is not null || world.Phase < Phase.Calm || world.FaultAtlas.Loss is not null)
            return;
        if (!world.IsAtRest)
            ReportUnrest();
        else if (world.Leader!.AppliedIndex < world.HistoryCheckers.CommittedHistory.Last)
            Report($"The core ends at entry {world.Leader.AppliedIndex}, but a later one had been applied.");
        else if (!world.AreOthersImpaired && world.Members.Count(static member => member.Leads) > 1)
            Report("At the end more than one healthy member leads.");
    }

    /// <summary>
    /// Reports a failure to converge, with everything that is still waiting. Members are listed before clients, because a stuck member is
    /// often why a client waits.
    /// </summary>
    private void ReportUnrest()
    {
        var members = world.Core.Select(member => Waits.Of(member, world)).OfType<Wait>();
        var clients = world.Scenario.Processes.Zip(world.Actors).Where(static it => !it.Second.IsFinished)
            .Select(it => Waits.Of(it.Second, it.First.Number, world));
        var requests = world.OverdueOperations.OrderBy(static it => it.Number).Select(Waits.Of);
        List<Wait> waits = [.. members.OrderBy(static it => it.Since), .. clients.Union(requests).OrderBy(static it => it.Since)];
        if (world.Orchestrator?.Unrest() is { } unrest)
            waits.Add(new($"the autopilot has not finished: {unrest.TrimEnd('.')}", world.Leader!.ProgressedAt));
        if (world.Export.IsUnderWay)
            waits.Add(new("an export waits for its backup", world.LastFault));
        if (waits.Count == 0)
            waits.Add(new($"{world.Leader!.Name} leads, although it is outside the core", world.QuorumHealth.ElectedAt));
        var group = world.Phase == Phase.Calm ? "core" : "healed cluster";
        Report(Waits.WithVotingState($"The {group} did not come to rest: {Waits.Text(waits)}.", world), waits[0]);
    }
}
