namespace Quorate.Simulation.Checking;

/// <summary>A call of the .NET client, with the state of the world at its beginning.</summary>
/// <param name="Client">The number of the client.</param>
/// <param name="Name">What the program asks for.</param>
/// <param name="At">A description of the requested operation.</param>
/// <param name="FirstOperation">The number of the next operation on any connection.</param>
/// <param name="Seen">The newest zxid in a reply to the program's session. No result may be older.</param>
/// <param name="Committed">The newest committed zxid. No result that a majority has confirmed may be older.</param>
internal sealed record ApiCall(int Client, string Name, TrueTime At, int FirstOperation, Zxid Seen, Zxid Committed)
{
    /// <summary>The only request that the call sends; null for a call of a recipe.</summary>
    public Request? Request { get; init; }

    /// <summary>Whether the call has a lasting effect, which <see cref="ApiResults"/> finds in the log under the call's name.</summary>
    public bool IsCounted { get; init; }

    /// <summary>Whether the request is a lease's transaction. It begins with a guard, for which the caller gets no result.</summary>
    public bool IsGuarded { get; init; }

    /// <summary>Whether the API may report an unknown outcome.</summary>
    public bool MayBeUnknown { get; init; }

    /// <summary>Whether the API promises that a cancelled call has no effect.</summary>
    public bool CancelsCleanly { get; init; }

    /// <inheritdoc/>
    public override string ToString() => $"{Name}, which client {Client} called at {At},";
}
