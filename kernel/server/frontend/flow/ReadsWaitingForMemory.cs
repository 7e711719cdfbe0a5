namespace Quorate.Kernel.Frontend;

/// <summary>Queues connections, in arrival order, whose next read must wait until there is enough memory for its large reply.</summary>
/// <remarks>
/// A new read may skip the queue only if it leaves enough memory for the read at the head. Replies that exceed the maximum request size
/// have a separate queue: one of them can need most of the budget, and would block ordinary large getData requests while it waits.
/// </remarks>
internal sealed partial class ReadsWaitingForMemory(Limits limits, ClientBudget budget, Connections connections)
{
    /// <summary>Replies up to this size never wait. They fit in the socket buffer, unless the client has stopped reading.</summary>
    private const int SmallBytes = 16 << 10;

    /// <summary>The maximum reply bytes of the reads resumed in one batch, so that the batch can answer them all.</summary>
    private const int ResumedBytesMax = 2 << 20;

    private readonly Ring<(Connection Connection, long Bytes)> _usual = new(int.MaxValue), _long = new(int.MaxValue);
    private long _resumedBytes;
    private long _unreadAtBegin;

    public bool IsEmpty => _usual.Count == 0 && _long.Count == 0;

    /// <summary>
    /// Whether another batch must run to retry the waiting reads. A retry normally follows the host's report that its send buffers have
    /// changed. But replies that a socket accepts immediately never enter those buffers, so their memory is freed without a report.
    /// </summary>
    public bool NeedsBatch => !IsEmpty && (_resumedBytes > 0 || budget.UnreadBytes != _unreadAtBegin);

    /// <summary>
    /// Whether the host has buffered enough replies that waiting for clients to read them would free significant memory. If not, reads
    /// never wait, and their reply sizes need not be estimated.
    /// </summary>
    public bool IsWaitingUseful => budget.Host.Replies > Math.Min(limits.ClientBytes / 64, 4 << 20);

    /// <summary>
    /// Postpones the given connection's next read if its reply of <paramref name="bytes"/> bytes must wait for memory. Returns false if the
    /// read can be answered now.
    /// </summary>
    public bool TryPostpone(Connection connection, long bytes)
    {
        if (bytes <= SmallBytes)
            return false;
        if (connection.Traffic.IsStalled)
            return true;   // the read resumes when the client drains its replies
        var queue = bytes > limits.FrameBytes ? _long : _usual;
        var isFirst = queue.Count == 0 || connection.MemoryWait.HasTurn;
        var promised = isFirst ? 0 : queue[0].Bytes;
        if (HasRoomFor(bytes + promised))
            return false;
        if (queue.Count > 2 * connections.Count)
            RemoveClosed(queue);
        connection.MemoryWait.Begin();
        queue.Enqueue((connection, bytes));
        return true;
    }

    public void BeginBatch()
    {
        _resumedBytes = 0;
        _unreadAtBegin = budget.UnreadBytes;
    }

    /// <summary>Takes the connection that has waited longest, if its reply now fits in memory.</summary>
    public bool TryTake(out Connection connection) => TryTake(_long, out connection) || TryTake(_usual, out connection);

    private bool TryTake(Ring<(Connection Connection, long Bytes)> queue, out Connection connection)
    {
        connection = null!;
        while (queue.Count > 0 && queue[0].Connection.IsGone)
            queue.Dequeue();
        if (queue.Count == 0 || _resumedBytes >= ResumedBytesMax)
            return false;
        if (IsWaitingUseful && !HasRoomFor(_resumedBytes + queue[0].Bytes))
            return false;
        (connection, var bytes) = queue.Dequeue();
        _resumedBytes += bytes;
        connection.MemoryWait.GiveTurn();
        return true;
    }

    /// <summary>
    /// Returns whether a reply of the given size fits while leaving a sixteenth of the budget free for traffic that cannot wait: pongs,
    /// watch events, small replies and requests.
    /// </summary>
    private bool HasRoomFor(long bytes) => bytes <= budget.Free - limits.ClientBytes / 16;

    private static void RemoveClosed(Ring<(Connection Connection, long Bytes)> queue)
    {
        for (var left = queue.Count; left > 0; left--)
        {
            var waiting = queue.Dequeue();
            if (!waiting.Connection.IsGone)
                queue.Enqueue(waiting);
        }
    }
}
