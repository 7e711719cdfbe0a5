namespace Quorate.Simulation.Actors;

/// <summary>What a process is doing.</summary>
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
    /// <summary>A holder has stopped, because its lease ran out.</summary>
    Fenced,
}

/// <summary>What a client program believes. This can differ from what the ensemble has decided.</summary>
internal sealed record ActorStatus(Activity Activity)
{
    /// <summary>The sequence number of the client's znode in a queue.</summary>
    public int? Place { get; init; }

    /// <summary>The time until a holder's fence, by its own clock.</summary>
    public TimeSpan? Lease { get; init; }

    /// <summary>The fencing token of a holder.</summary>
    public Zxid? Token { get; init; }

    /// <summary>The number of confirmed writes of a writer.</summary>
    public int? Confirmed { get; init; }

    /// <summary>The numbers of the clients in a caller's list.</summary>
    public IReadOnlyList<int>? Instances { get; init; }

    /// <summary>The numbers of the clients that a caller has ejected.</summary>
    public IReadOnlyList<int>? Ejected { get; init; }

    /// <summary>All calls of a caller since its start, oldest first.</summary>
    public IReadOnlyList<PastCall>? Calls { get; init; }
}
