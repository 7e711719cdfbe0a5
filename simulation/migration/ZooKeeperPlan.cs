namespace Quorate.Simulation;

/// <summary>
/// The parameters of the simulated ZooKeeper cluster that the members take over from. Its transactions are generated from the seed.
/// </summary>
internal sealed record ZooKeeperPlan
{
    /// <summary>The time at which all ZooKeeper servers stop. Until then they log transactions at a steady rate.</summary>
    public TimeSpan End { get; init; } = TimeSpan.FromSeconds(1);

    public int Transactions { get; init; } = 40;

    /// <summary>The epoch of the first transaction.</summary>
    public int Epoch { get; init; } = 1;

    /// <summary>The number of leader elections in ZooKeeper's history, each of which starts a new epoch.</summary>
    public int Elections { get; init; }

    /// <summary>The maximum number of acknowledged transactions that a lagging minority server is missing.</summary>
    public int Lag { get; init; }

    /// <summary>
    /// The number of orphaned ephemeral znodes, whose session no longer exists. ZooKeeper bugs can leave such znodes behind.
    /// </summary>
    public int Orphans { get; init; }

    /// <summary>
    /// The number of ZooKeeper servers whose state differs from that of every other server, as ZooKeeper bugs can cause. The servers with
    /// the lowest ids are the ones that diverge.
    /// </summary>
    public int Diverged { get; init; }

    /// <summary>
    /// Whether the ZooKeeper voter with the highest id has a snapshot of all transactions, including those that no majority has logged.
    /// </summary>
    public bool IsOneAhead { get; init; }

    /// <summary>
    /// Whether each ZooKeeper server crashed once while writing a log record, which leaves a torn record followed by a new log file.
    /// </summary>
    public bool HasCrashes { get; init; }

    /// <summary>Whether the members may import different states from their ZooKeeper servers.</summary>
    public bool HasDifferences => Diverged > 0 || IsOneAhead;

    /// <summary>Whether the values are in range, with enough transactions for the elections, orphans and unacknowledged tail.</summary>
    public bool IsValid => Epoch is >= 1 and <= 1 << 20 && Transactions <= 100_000 && Transactions >= 8L + Elections + Orphans;
}
