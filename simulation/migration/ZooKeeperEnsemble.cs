namespace Quorate.Simulation;

/// <summary>
/// The simulated ZooKeeper cluster that the members take over from. It has a single transaction history. Each member's machine runs a
/// ZooKeeper server that has logged a prefix of that history.
/// </summary>
internal sealed class ZooKeeperEnsemble
{
    private readonly ZooKeeperPlan _plan;
    private readonly List<ZooKeeperServer> _servers = [];
    private readonly int _loggedAtStart;

    public ZooKeeperEnsemble(Scenario scenario, ZooKeeperPlan plan)
    {
        (_plan, History) = (plan, new(plan, scenario.Choice("zookeeper history")));
        var chance = scenario.Choice("zookeeper servers");
        var (all, majority) = (History.Transactions.Count, scenario.Members / 2 + 1);
        // Sometimes make the last epoch newer than that of the last transaction. This models a ZooKeeper leader that was elected but logged
        // nothing, whose clients have nevertheless seen zxids of its epoch.
        LastEpoch = new(History.Transactions[^1].Zxid.Epoch.Value + (uint)Swarm.Pick(ref chance, 0, 0, 1, 3));
        // Keep snapshots early enough that an import applies only transactions that every majority has. An import applies the fuzzy
        // snapshot and also the transaction after it. The server chosen by IsOneAhead is the deliberate exception.
        var latestSnapshot = all - ZooKeeperHistory.Unacknowledged - ZooKeeperServer.FuzzyMax - 1;
        var firstOfMajority = chance.Below(scenario.Members);
        for (var node = 0; node < scenario.Members + scenario.Observers; node++)
        {
            var isOfMajority = node < scenario.Members && (node + scenario.Members - firstOfMajority) % scenario.Members < majority;
            var lacks = chance.Below(ZooKeeperHistory.Unacknowledged + (isOfMajority ? 0 : plan.Lag) + 1);
            var isAhead = plan.IsOneAhead && node == scenario.Members - 1;
            var length = isAhead ? all : Math.Max(1, all - lacks);
            var snapshotAt = isAhead ? all : chance.Below(Math.Min(length, latestSnapshot) + 1);
            var epoch = isOfMajority ? LastEpoch : History.Transactions[length - 1].Zxid.Epoch;
            byte[] rootData = node < plan.Diverged ? [(byte)node] : [];
            _servers.Add(new(History, length, snapshotAt, epoch.Value, rootData, scenario.Choice($"zookeeper server {node}"))
            {
                // Place the crash within the acknowledged part of the history, because a restarted ZooKeeper server logs new transactions
                // only after a leader has confirmed its log.
                CrashedAt = plan.HasCrashes ? chance.Below(Math.Min(length, all - ZooKeeperHistory.Unacknowledged)) : 0,
            });
        }
        _loggedAtStart = chance.Below(all);
        var lengths = _servers.Take(scenario.Members).Select(static server => server.Length).OrderDescending();
        Acknowledged = History.Transactions[lengths.ElementAt(majority - 1) - 1].Zxid;
    }

    public ZooKeeperHistory History { get; }

    public IReadOnlyList<ZooKeeperServer> Servers => _servers;

    /// <summary>The last transaction that a majority has logged.</summary>
    public Zxid Acknowledged { get; }

    /// <summary>The last epoch that a majority has accepted.</summary>
    public Term LastEpoch { get; }

    /// <inheritdoc cref="ZooKeeperPlan.HasDifferences"/>
    public bool HasDifferences => _plan.HasDifferences;

    /// <summary>Returns the ZooKeeper server on the given member's machine, or null for a spare member, which has none.</summary>
    public ZooKeeperServer? ServerAt(int node) => _servers.ElementAtOrDefault(node);

    /// <summary>
    /// Returns whether the given zxid falls within any server's fuzzy snapshot, so that an import up to that zxid may yield a state that
    /// never existed.
    /// </summary>
    public bool IsFuzzyAt(Zxid zxid) => _servers.Exists(server => server.IsFuzzyAt(zxid));

    public bool HasEnded(TrueTime now) => now >= TrueTime.Start + _plan.End;

    /// <summary>Returns how many transactions ZooKeeper's leader has logged by the given time.</summary>
    public int LoggedBy(TrueTime now)
    {
        var all = History.Transactions.Count;
        return HasEnded(now) ? all : _loggedAtStart + (int)((all - _loggedAtStart) * (now - TrueTime.Start).Ticks / _plan.End.Ticks);
    }
}
