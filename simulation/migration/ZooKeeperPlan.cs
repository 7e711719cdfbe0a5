namespace Quorate.Simulation;

/// <summary>The ZooKeeper ensemble that the members take over. What its transactions do follows from the seed.</summary>
internal sealed record ZooKeeperPlan
{
    /// <summary>The time at which all its servers end. Until then they log transactions at a steady rate.</summary>
    public TimeSpan End { get; init; } = TimeSpan.FromSeconds(1);

    public int Transactions { get; init; } = 40;

    /// <summary>The epoch of the first transaction.</summary>
    public int Epoch { get; init; } = 1;

    /// <summary>The number of later epochs.</summary>
    public int Elections { get; init; }

    /// <summary>The maximum number of acknowledged transactions that a lagging minority server is missing.</summary>
    public int Lag { get; init; }

    /// <summary>The number of ephemerals whose session ZooKeeper does not know. Bugs of ZooKeeper leave such znodes behind.</summary>
    public int Orphans { get; init; }

    /// <summary>The number of servers, lowest ids first, whose state has diverged from all others, as ZooKeeper bugs can cause.</summary>
    public int Diverged { get; init; }

    /// <summary>Whether the last voter's snapshot contains all transactions, even those that a majority lacks.</summary>
    public bool IsOneAhead { get; init; }

    /// <summary>Whether the servers have crashed once while they wrote a record, and have continued with a new log.</summary>
    public bool HasCrashes { get; init; }

    /// <summary>Whether the members may begin with states that differ.</summary>
    public bool HasDifferences => Diverged > 0 || IsOneAhead;

    /// <summary>Whether the values are in range, with enough transactions for the elections, orphans and unacknowledged tail.</summary>
    public bool IsValid => Epoch is >= 1 and <= 1 << 20 && Transactions <= 100_000 && Transactions >= 8L + Elections + Orphans;
}
