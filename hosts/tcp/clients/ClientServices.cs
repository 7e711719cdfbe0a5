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

    /// <summary>The same for the connections that still have to log in; null if the server requires no login.</summary>
    public RequestBudget? Logins { get; init; }

    /// <summary>The large receive buffers that sockets may have.</summary>
    public LargeReceiveBuffers LargeReceiveBuffers { get; init; } = new(int.MaxValue);

    /// <summary>The admission gate of all ports for clients.</summary>
    public SocketGate Gate { get; init; } = CreateGate(new(), new(), Mailbox);

    /// <summary>The connections that were refused because of a limit.</summary>
    public RefusedConnections Refused { get; } = new(Mailbox);

    /// <summary>The number of file descriptors that client connections must not take; null for the default.</summary>
    public int? ReservedDescriptors { get; init; }

    /// <summary>Returns whether the operator has listed a digest id; null if there is no list.</summary>
    public Func<string, bool>? IsListedDigest { get; init; }

    /// <summary>Creates <see cref="Logins"/>. It holds a few of the largest Kerberos tickets, however small the budget is.</summary>
    public static RequestBudget? CreateLogins(Settings settings, Limits limits) =>
        settings.RequiresVerifiedIdentity || settings.RequiredSchemes.Count > 0 ? new(Math.Max(limits.ClientBytes / 16, 512 << 10)) : null;

    /// <summary>Creates <see cref="LargeReceiveBuffers"/>. Together they have half the size of the budget.</summary>
    public static LargeReceiveBuffers CreateLargeReceiveBuffers(Limits limits) =>
        new((int)Math.Clamp(limits.ClientBytes / 2 / SystemBuffers.LargeReceiveBytes, 1, int.MaxValue));

    /// <summary>Creates a gate that leaves one CPU for established clients, and wakes the kernel when its report changes.</summary>
    public static SocketGate CreateGate(Settings settings, Limits limits, Mailbox<QueuedInput> mailbox) =>
        new("quorate gate", AdmissionLimits.ForClients(settings, limits, workers: Math.Max(1, Environment.ProcessorCount - 1)))
        {
            Reported = () => mailbox.PutUrgent(QueuedInput.WakeUp with { Kind = InputKind.Admission }),
        };
}
