namespace Quorate.Hosts.Tcp;

/// <summary>
/// The host's part of the client memory budget. Reports buffer usage to the server, and limits the buffers to the remaining budget
/// (kernel/docs/design/flow.md#the-budget-of-clients). Kernel thread only.
/// </summary>
internal sealed class ClientMemory(Settings settings, Limits limits, ClientServices services, ConnectionLimiter connections)
{
    /// <summary>The objects of a connection, and its usual buffers.</summary>
    public const int PlainConnectionBytes = 10 << 10;

    /// <summary>The same with TLS. The state of the TLS library is larger, but most of it lies outside of the heap.</summary>
    public const int TlsConnectionBytes = 22 << 10;

    /// <summary>A connection that waits at the gate has no buffers yet.</summary>
    private const int WaitingConnectionBytes = 3 << 10;

    private Instant _looksAt = Instant.Never;

    /// <summary>
    /// The memory in OS socket buffers. It is measured often enough that unmeasured growth fits in the headroom that large reads leave.
    /// </summary>
    public SocketMemory Sockets { get; } = new(limits.ClientBytes / 32);

    /// <summary>When the next batch must run at the latest.</summary>
    public Instant NextDeadline => Instant.Earlier(_looksAt, Sockets.NextDeadline);

    /// <summary>Returns the current size of the process and OS buffers, including the bytes that the scheduler has queued.</summary>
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
