namespace Quorate.Hosts.Tcp;

/// <summary>
/// The host's part of the budget for clients: it tells the server what the buffers hold, and limits them to the room that the server leaves
/// (kernel/docs/design.md#the-budget-of-clients). Kernel thread only.
/// </summary>
internal sealed class ClientMemory(Settings settings, Limits limits, ClientServices services, ConnectionLimiter connections)
{
    /// <summary>The objects of a connection, and its usual buffers.</summary>
    public const int PlainConnectionBytes = 10 << 10;

    /// <summary>The same with TLS. The state of the TLS library is larger, but most of it lies outside of the heap.</summary>
    public const int TlsConnectionBytes = 22 << 10;

    /// <summary>A connection that waits at the gate has no buffers yet.</summary>
    private const int WaitingConnectionBytes = 3 << 10;

    /// <summary>The unit of reports, so that not each batch has one.</summary>
    private const long UnitBytes = 64 << 10;

    /// <summary>Sockets take bytes without an input for the server. So the host looks this often while memory is scarce.</summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>When the next batch must run at the latest.</summary>
    public Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>How long a client may make no progress while others need its memory.</summary>
    private TimeSpan Patience => settings.MaxSessionTimeout / 4;

    /// <summary>Returns what the buffers hold now, if the scheduler has queued so many bytes.</summary>
    public HostBuffers Measure(Server server, long queuedBytes)
    {
        long waiting = Math.Max(0, connections.Count - server.ConnectionCount);
        var other = queuedBytes + services.Requests.AllReadAheadBytes + waiting * WaitingConnectionBytes;
        return new(Rounded(services.Budget.HeldBytes), Rounded(services.Requests.TakenBytes), Rounded(other));
    }

    /// <summary>Sets the limits of the buffers, and evicts the clients beyond them. Call it after the flush of a batch.</summary>
    public void Enforce(Server server, long queuedBytes, Instant now)
    {
        NextDeadline = Instant.Never;
        if (server.ClientBudget is not { } budget)
            return;
        var buffers = Measure(server, queuedBytes);
        var room = budget.HostRoom;
        connections.Affordable = budget.ConnectionsMax;
        services.Budget.Max = buffers.RepliesMax(limits, room);
        services.Requests.Max = buffers.PartialRequestsMax(limits, room);
        if (!server.ReadsAwaitMemory && !buffers.AreScarce(room))
            return;
        services.Budget.EvictStalled(Patience);
        services.Requests.EvictStalled(Patience);
        services.Requests.MakeRoom(services.Requests.Max);
        services.Budget.Max = Measure(server, queuedBytes).RepliesMax(limits, room);
        services.Budget.MakeRoom();
        NextDeadline = now + LookInterval;
    }

    private static long Rounded(long bytes) => bytes / UnitBytes * UnitBytes;
}
