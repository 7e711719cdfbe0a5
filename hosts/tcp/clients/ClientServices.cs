namespace Quorate.Hosts.Tcp;

/// <summary>Services that all client connections of a server share.</summary>
/// <param name="Mailbox">The input queue of the kernel thread.</param>
/// <param name="Budget">The limit for unsent replies.</param>
/// <param name="FrameBytesMax">The largest frame that a client may send.</param>
/// <param name="Log">The log for refused connections, with a rate limit.</param>
internal sealed record ClientServices(Mailbox<QueuedInput> Mailbox, OutputBudget Budget, int FrameBytesMax, ILogger Log)
{
    /// <summary>The limit for the memory of incomplete requests.</summary>
    public RequestBudget Requests { get; init; } = new(long.MaxValue);

    /// <summary>The connections that were refused because of a limit.</summary>
    public RefusedConnections Refused { get; } = new(Mailbox);

    /// <summary>The number of file descriptors that client connections must not take; null for the default.</summary>
    public int? ReservedDescriptors { get; init; }

    /// <summary>Returns whether the operator has listed a digest id; null if there is no list.</summary>
    public Func<string, bool>? IsListedDigest { get; init; }
}
