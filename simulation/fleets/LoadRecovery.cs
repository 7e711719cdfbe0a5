namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks for metastable failures: a load that the cluster sustained before a disturbance must be sustained again, within a time bound
/// derived from the recovery work (docs/fleets.md#overload). Only clients whose plan sets a <see cref="Promise"/> count as that load.
/// </summary>
/// <remarks>
/// A client counts as "carried" if it is connected and has no overdue request. The warm-up measures the CPU time needed to connect all
/// clients.
/// </remarks>
internal sealed class LoadRecovery(World world) : Checker
{
    /// <summary>How long a request may stay unanswered before it counts as overdue, and a client's longest reconnect backoff.</summary>
    private static readonly TimeSpan OverdueAfter = TimeSpan.FromSeconds(2), Backoff = TimeSpan.FromSeconds(2);

    private readonly Dictionary<int, ClientPlan> _load =
        world.Scenario.Processes.Where(static plan => plan.Promise != Promise.None).ToDictionary(static plan => plan.Number);
    private readonly HashSet<int> _connected = [];
    private int _changesRead;
    private bool _hasLostConnections;
    private TrueTime _carriedAt = TrueTime.Never;
    private TimeSpan _work;   // the busiest member's CPU time until all clients were first served

    /// <summary>The busiest member's CPU utilization under the steady load. Valid after the warm-up.</summary>
    public double Utilization { get; private set; }

    private History History => world.HistoryCheckers.History;

    private TimeSpan Busy => world.Members.Max(static member => member.Processor.Busy);

    /// <summary>
    /// The time allowed for recovery after the last fault. Disconnected clients must time out and back off, and members may have to elect a
    /// leader. The bound then allows twice the time that reconnecting all clients takes with the CPU capacity that the steady load leaves
    /// free.
    /// </summary>
    private TimeSpan Bound
    {
        get
        {
            if (!_hasLostConnections)
                return OverdueAfter;
            var waiting = _load.Values.Max(static plan => plan.SessionTimeout) + Backoff + world.Scenario.Settings.ElectionTimeoutMax;
            return waiting + 2 * _work / (1 - Utilization);
        }
    }

    /// <inheritdoc/>
    public override void Entered(Phase phase, TrueTime now)
    {
        if (phase != Phase.Storm || _load.Count == 0)
            return;
        ReadSessionChanges();
        _hasLostConnections = false;
        Utilization = _carriedAt < now ? (Busy - _work) / (now - _carriedAt) : 1;
        if (Utilization >= 1)
            Report("The load was not carried in the warm-up, so the run cannot show that it is carried again.");
    }

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        if (_load.Count == 0)
            return;
        ReadSessionChanges();
        var uncarried = FindUncarried(now);
        if (world.Phase == Phase.WarmUp)
        {
            if (uncarried is not null)
                _carriedAt = TrueTime.Never;
            else if (_carriedAt == TrueTime.Never)
                (_carriedAt, _work) = (now, Busy);
            return;
        }
        if (Overdue(now).FirstOrDefault(it => it.Request.Op == OpCode.Ping && MustStay(_load[it.Client])) is { } ping)
            Report($"A pong needs no log, but {ping} has waited since {ping.Called}.");
        if (uncarried is not null && now > world.LastFault + Bound)
            Report($"The load was carried before, and no fault has been active for {ScenarioValueText.Span(Bound)}, but {uncarried}.");
    }

    private void ReadSessionChanges()
    {
        for (; _changesRead < History.Sessions.Count; _changesRead++)
        {
            var change = History.Sessions[_changesRead];
            if (!_load.TryGetValue(change.Client, out var plan))
                continue;
            if (change.What == SessionChange.Connected)
                _connected.Add(change.Client);
            else if (_connected.Remove(change.Client))
                Disconnected(plan, change);
        }
    }

    private void Disconnected(ClientPlan plan, ObservedSession change)
    {
        _hasLostConnections = true;
        if (MustStay(plan) && change.At > _carriedAt)
            Report($"The disturbance should have cost no connection, but at {change.At}: {change}.");
    }

    /// <summary>Returns whether a client must stay connected. The healed phase is exempt, because it injects its own partition.</summary>
    private bool MustStay(ClientPlan plan) => plan.Promise == Promise.Stays && world.Phase != Phase.Healed;

    /// <summary>Describes disconnected clients or an overdue request; null if the whole load is being served.</summary>
    private string? FindUncarried(TrueTime now)
    {
        if (_connected.Count < _load.Count)
            return $"only {_connected.Count} of {_load.Count} clients are connected";
        return Overdue(now).FirstOrDefault() is { } late ? $"{late} has waited since {late.Called}" : null;
    }

    private IEnumerable<Operation> Overdue(TrueTime now) =>
        History.Open.Where(it => it.Called + OverdueAfter < now && _load.ContainsKey(it.Client)).OrderBy(static it => it.Number);
}
