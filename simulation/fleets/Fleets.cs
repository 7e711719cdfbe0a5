namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks scenarios with fleets of <c>FleetClient</c> processes, in addition to the usual checkers. No healthy session may expire, and a
/// lock release may wake at most one waiter. In the calm phase each process must come to own one znode, each consumer must have the current
/// provider list, the first waiter must hold the lock, and the load must return to normal.
/// </summary>
/// <remarks>A session is healthy if one of its requests was confirmed, and no fault has occurred since that request was sent.</remarks>
internal sealed class Fleets(World world) : Checker
{
    private readonly Dictionary<SessionId, TrueTime> _confirmed = [];
    private TrueTime _disturbed;
    private (long Messages, int Operations) _before;
    private string? _overload;

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader) => _disturbed = world.Now;

    /// <inheritdoc/>
    public override void Ended(ServerId member) => _disturbed = world.Now;

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        if (world.QuorumHealth.Since == TrueTime.Never || world.AreOthersImpaired
            || world.Members.Any(member => !member.IsHealthy || member.IsFarBehind || member.KnownLeader != world.Leader?.Id))
            _disturbed = now;
        foreach (var computer in world.Actors)
            if (computer is ActorComputer { Actor: FleetClient client })
                _confirmed[client.Session] = now + (client.Confirmed - computer.Clock.Read(now).Instant);
        if (world.Phase >= Phase.Calm && world.Scenario.Clients.All(FleetClient.Runs))
            InspectLoad();
        _before = (world.Load.Messages, world.HistoryCheckers.History.Operations.Count);
    }

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (entry.Command.Kind == CommandKind.ExpireSession && _confirmed.TryGetValue(entry.Command.Session, out var sent)
            && sent > TrueTime.Later(_disturbed, world.LastFault))
            Report($"Session {entry.Command.Session} has expired, although its client and the cluster have been healthy since {sent}.");
    }

    /// <inheritdoc/>
    public override void CalmEnding(TrueTime now) => RunEnding(now);

    /// <inheritdoc/>
    public override void RunEnding(TrueTime now)
    {
        var (queue, woken) = (FleetClient.HomeOf(FleetClient.Waiter) + "/", new HashSet<string>());
        foreach (var seen in world.HistoryCheckers.History.Watches)
            if (seen.Path.StartsWith(queue, StringComparison.Ordinal) && !woken.Add(seen.Path))
                Report($"A release has woken a second waiter: {seen}.");
        if (world.Phase >= Phase.Calm && world.FaultAtlas.Loss is null && Unrest() is { } text)
            Report($"At the end {text}.");
    }

    /// <summary>
    /// Describes why the fleets have not converged: a client's view differs from the committed tree, or the load is too high. Returns null
    /// if they have.
    /// </summary>
    public string? Unrest()
    {
        var model = world.HistoryCheckers.CommittedHistory.Model;
        var clients = world.Actors.Select(static computer => (computer as ActorComputer)?.Actor).OfType<FleetClient>();
        foreach (var fleet in clients.GroupBy(static client => client.Workload))
        {
            var home = FleetClient.HomeOf(fleet.Key);
            var names = model.Find(home, model.Zxid)?.Children ?? Znode.NoNames;
            if (names.Count != fleet.Count())
                return $"{fleet.Count()} {fleet.Key}s run, but {home} has {names.Count} children";
            var first = fleet.Key == FleetClient.Waiter ? $"{home}/{names.MinBy(FleetClient.NumberOf)}" : null;
            // ZxidReplay checked each child list on arrival, so a consumer's list is correct unless the children have changed since.
            var changed = model.Find(FleetClient.HomeOf(FleetClient.Provider), model.Zxid)?.Pzxid;
            foreach (var client in fleet)
                if (client.Znode is null || model.Find(client.Znode, model.Zxid)?.Owner != client.Session)
                    return $"the {fleet.Key} with session {client.Session} is not registered";
                else if (fleet.Key == FleetClient.Consumer && !(client.ListedAt >= changed))
                    return $"session {client.Session} has the list of zxid {client.ListedAt}, not that of {changed}";
                else if (client.Holds != (client.Znode == first))
                    return $"{first} is first in the queue, but {client.Znode} {(client.Holds ? "holds the lock" : "waits")}";
        }
        return _overload;
    }

    /// <summary>
    /// Compares the last second's message count with the normal load: heartbeats, plus a pong, a touch report and a confirmation round per
    /// ping. Other requests get no allowance, because repeated reconnects and reads are what sustains an outage.
    /// </summary>
    private void InspectLoad()
    {
        var pings = world.HistoryCheckers.History.Operations.Skip(_before.Operations).Count(static it => it.Request.Op == OpCode.Ping);
        var heartbeats = world.Members.Max(static member => TimeSpan.FromSeconds(1) / member.Settings.HeartbeatInterval);
        var (messages, servers) = (world.Load.Messages - _before.Messages, world.Members.Length);
        _overload = messages <= 4 * servers * heartbeats + (4 + 2 * servers) * pings ? null
            : $"the load has not returned to normal: {messages} messages in a second with {pings} pings";
    }
}
