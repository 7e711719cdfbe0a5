namespace Quorate.Hosts.Tcp;

/// <summary>
/// Enforces the client memory budget for network buffers, which the kernel cannot see. Measures the buffers for the kernel, and limits them
/// to the part of the budget that the kernel has not used (kernel/docs/design/flow.md#the-budget-of-clients). Kernel thread only.
/// </summary>
internal sealed class ClientMemory(Settings settings, Limits limits, ClientServices services, ConnectionLimiter connections)
{
    /// <summary>The estimated memory cost of a plaintext connection: its objects and its default-size buffers.</summary>
    public const int PlainConnectionBytes = 10 << 10;

    /// <summary>
    /// The estimated heap cost of a TLS connection. The TLS library uses more memory than this, but mostly outside the managed heap.
    /// </summary>
    public const int TlsConnectionBytes = 22 << 10;

    /// <summary>The estimated memory cost of a connection that is waiting for admission, and so has no buffers yet.</summary>
    private const int WaitingConnectionBytes = 3 << 10;

    private Instant _looksAt = Instant.Never;

    /// <summary>
    /// Tracks the memory in OS socket buffers. They are measured again whenever traffic reaches 1/32 of the client budget, so that
    /// unmeasured growth fits in the part of the budget that large reads must leave free.
    /// </summary>
    public SocketMemory Sockets { get; } = new(limits.ClientBytes / 32);

    /// <summary>The time by which the kernel thread must call <c>Enforce</c> again, even if no input arrives.</summary>
    public Instant NextDeadline => Instant.Earlier(_looksAt, Sockets.NextDeadline);

    /// <summary>
    /// Returns the memory that client buffers currently use on the heap and in OS sockets, including the <paramref name="queuedBytes"/> of
    /// requests that wait in the scheduler.
    /// </summary>
    public HostBuffers Measure(Server server, long queuedBytes)
    {
        var own = MeasureHeap(server, queuedBytes);
        return HostBuffers.Rounded(own.Replies + Sockets.SendBytes, own.PartialRequests, own.Other + Sockets.ReceiveBytes);
    }

    /// <summary>Updates the buffer limits, and evicts clients that exceed them. Call it after flushing a batch.</summary>
    public void Enforce(Server server, long queuedBytes, Instant now)
    {
        _looksAt = Instant.Never;
        var hasMeasuredSockets = Sockets.Update(now);
        if (server.ClientBudget is not { } budget)
            return;
        var buffers = MeasureHeap(server, queuedBytes);
        var room = budget.HostRoom;
        connections.Affordable = budget.ConnectionsMax;
        services.Budget.Max = buffers.RepliesMax(limits, room);
        services.Requests.Max = buffers.PartialRequestsMax(limits, room);
        Sockets.MakeRoom(buffers.SocketsMax(limits, room));
        if (!server.ReadsAwaitMemory && !Measure(server, queuedBytes).AreScarce(room))
            return;
        var stallTimeout = HostBuffers.StallTimeout(settings);
        if (hasMeasuredSockets)
            Sockets.EvictStalled(since: now + -stallTimeout);
        services.Budget.EvictStalled(stallTimeout);
        services.Requests.EvictStalled(stallTimeout);
        services.Requests.MakeRoom(services.Requests.Max);
        services.Budget.Max = MeasureHeap(server, queuedBytes).RepliesMax(limits, room);
        services.Budget.MakeRoom();
        _looksAt = now + HostBuffers.LookInterval;
    }

    private HostBuffers MeasureHeap(Server server, long queuedBytes)
    {
        long waiting = Math.Max(0, connections.Count - server.ConnectionCount);
        var logins = HostBuffers.RequestWeight * (services.Logins?.TakenBytes ?? 0);
        var other = queuedBytes + services.Requests.AllReadAheadBytes + waiting * WaitingConnectionBytes + logins;
        return new(services.Budget.RetainedBytes, services.Requests.TakenBytes, other);
    }
}
