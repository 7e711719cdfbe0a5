namespace Quorate.Simulation.Actors;

/// <summary>The current activity of a simulated server or client process.</summary>
internal enum Activity
{
    /// <summary>The process does not run.</summary>
    Down,
    /// <summary>The process is suspended.</summary>
    Paused,
    /// <summary>A member believes that it leads.</summary>
    Leading,
    /// <summary>A member knows a leader.</summary>
    Following,
    /// <summary>A member knows no leader.</summary>
    Leaderless,
    /// <summary>A client looks for a member that answers.</summary>
    Connecting,
    /// <summary>A client does its work.</summary>
    Working,
    /// <summary>A client's writes are not being acknowledged.</summary>
    Stalled,
    /// <summary>An instance of a service believes that it is registered.</summary>
    Registered,
    /// <summary>A client has no znode in its lock queue yet.</summary>
    Joining,
    /// <summary>A client waits for a lock or for leadership.</summary>
    Waiting,
    /// <summary>A client believes that it holds a lock or leads.</summary>
    Holding,
    /// <summary>A lock holder has stopped working, because its lease ran out.</summary>
    Fenced,
}

/// <summary>A client program's own view of its state, which can differ from the state that the cluster has committed.</summary>
internal sealed record ActorStatus(Activity Activity)
{
    /// <summary>The sequence number of the client's znode in a lock or election queue.</summary>
    public int? Place { get; init; }

    /// <summary>The time left on a lock holder's lease, by the holder's own clock.</summary>
    public TimeSpan? Lease { get; init; }

    /// <summary>The fencing token of a holder.</summary>
    public Zxid? Token { get; init; }

    /// <summary>For the writer workload, how many of its writes have been acknowledged.</summary>
    public int? Confirmed { get; init; }

    /// <summary>For a client that calls a service, the instances that it has discovered, identified by their client numbers.</summary>
    public IReadOnlyList<int>? Instances { get; init; }

    /// <summary>
    /// For a client that calls a service, the instances that it has ejected from load balancing, identified by their client numbers.
    /// </summary>
    public IReadOnlyList<int>? Ejected { get; init; }

    /// <summary>For a client that calls a service, all calls that it has made since it started, oldest first.</summary>
    public IReadOnlyList<PastCall>? Calls { get; init; }
}
