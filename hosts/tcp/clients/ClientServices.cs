namespace Quorate.Hosts.Tcp;

/// <summary>Services that all client connections of a server share.</summary>
/// <param name="Mailbox">The input queue of the kernel thread.</param>
/// <param name="Budget">The limit for unsent replies.</param>
/// <param name="FrameBytesMax">The largest frame that a client may send.</param>
/// <param name="Log">The log for refused connections, with a rate limit.</param>
internal sealed record ClientServices(Mailbox<QueuedInput> Mailbox, OutputBudget Budget, int FrameBytesMax, ILogger Log)
{
    /// <summary>The memory budget for partially received requests.</summary>
    public RequestBudget Requests { get; init; } = new(long.MaxValue);

    /// <summary>
    /// A separate memory budget for the partially received requests of clients that have not authenticated yet; null if the server does not
    /// require authentication.
    /// </summary>
    public RequestBudget? Logins { get; init; }

    /// <summary>Limits how many client sockets may have a large OS receive buffer.</summary>
    public LargeReceiveBuffers LargeReceiveBuffers { get; init; } = new(int.MaxValue);

    /// <summary>The admission gate that paces new connections, shared by all client ports.</summary>
    public SocketGate Gate { get; init; } = CreateGate(new(), new(), Mailbox);

    /// <summary>Counts the connections that were rejected because a limit was reached.</summary>
    public RefusedConnections Refused { get; } = new(Mailbox);

    /// <summary>The number of file descriptors that client connections must not take; null for the default.</summary>
    public int? ReservedDescriptors { get; init; }

    /// <summary>
    /// A function that returns whether a digest identity is listed in quorate.digestFile; null if that file is not configured.
    /// </summary>
    public Func<string, bool>? IsListedDigest { get; init; }

    /// <summary>
    /// Creates the <see cref="Logins"/> budget if authentication is required. It is at least 512 KiB, so that a few maximum-size Kerberos
    /// tickets fit even if the client memory budget is small.
    /// </summary>
    public static RequestBudget? CreateLogins(Settings settings, Limits limits) =>
        settings.RequiresVerifiedIdentity || settings.RequiredSchemes.Count > 0 ? new(Math.Max(limits.ClientBytes / 16, 512 << 10)) : null;

    /// <summary>
    /// Creates <see cref="LargeReceiveBuffers"/>, allowing as many large buffers as fit in half of the client memory budget.
    /// </summary>
    public static LargeReceiveBuffers CreateLargeReceiveBuffers(Limits limits) =>
        new((int)Math.Clamp(limits.ClientBytes / 2 / SystemBuffers.LargeReceiveBytes, 1, int.MaxValue));

    /// <summary>
    /// Creates the admission gate for client connections. Its workers leave one CPU free for established clients, and it wakes the kernel
    /// thread whenever its load report changes.
    /// </summary>
    public static SocketGate CreateGate(Settings settings, Limits limits, Mailbox<QueuedInput> mailbox) =>
        new("quorate gate", AdmissionLimits.ForClients(settings, limits, workers: Math.Max(1, Environment.ProcessorCount - 1)))
        {
            Reported = () => mailbox.PutUrgent(QueuedInput.WakeUp with { Kind = InputKind.Admission }),
        };
}
