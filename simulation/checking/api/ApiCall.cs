namespace Quorate.Simulation.Checking;

/// <summary>A call that a test program makes to the .NET client's API, with the state of the simulation when the call began.</summary>
/// <param name="Client">The number of the client.</param>
/// <param name="Name">A description of the requested operation.</param>
/// <param name="At">When the call began.</param>
/// <param name="FirstOperation">The history index of the first operation that the call can have sent.</param>
/// <param name="Seen">The newest zxid in a reply to the program's session. The call must not return an older state.</param>
/// <param name="Committed">The newest committed zxid. A call that a majority confirms must not return an older state.</param>
internal sealed record ApiCall(int Client, string Name, TrueTime At, int FirstOperation, Zxid Seen, Zxid Committed)
{
    /// <summary>The single request that the call sends, or null for a recipe call, which may send several.</summary>
    public Request? Request { get; init; }

    /// <summary>Whether the call is a write that <see cref="ApiResults"/> matches with a log entry, using the call's name.</summary>
    public bool IsCounted { get; init; }

    /// <summary>
    /// Whether the request is a transaction made through a lease. The client prepends a guard, which checks the lease's znode, and hides
    /// the guard's result from the caller.
    /// </summary>
    public bool IsGuarded { get; init; }

    /// <summary>Whether the API may report an unknown outcome.</summary>
    public bool MayBeUnknown { get; init; }

    /// <summary>Whether the API promises that a cancelled call has no effect.</summary>
    public bool CancelsCleanly { get; init; }

    /// <inheritdoc/>
    public override string ToString() => $"{Name}, which client {Client} called at {At},";
}
