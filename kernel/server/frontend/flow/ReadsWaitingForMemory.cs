namespace Quorate.Kernel.Frontend;

/// <summary>The connections whose next read waits, in arrival order, until there is memory for its large reply.</summary>
/// <remarks>
/// A new read bypasses a queue only if it leaves enough memory for the queue's first read. Replies that are longer than any request have
/// their own queue: such a reply can need most of the budget, and would block large getData requests while it waits.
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
    /// Whether the waiting reads need another batch. If the sockets accepted all replies, their memory is free again, but the host has no
    /// change to report.
    /// </summary>
    public bool NeedsBatch => !IsEmpty && (_resumedBytes > 0 || budget.UnreadBytes != _unreadAtBegin);

    /// <summary>
    /// Whether enough reply data is buffered that waiting for it to drain would free memory. If not, reply sizes need not be estimated in
    /// advance.
    /// </summary>
    public bool IsWaitingUseful => budget.Host.Replies > Math.Min(limits.ClientBytes / 64, 4 << 20);

    /// <summary>Postpones the next read of a connection, whose reply has this size. Returns false if the read need not wait.</summary>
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

    /// <summary>A sixteenth of the budget stays free for traffic that cannot wait: pongs, events, small replies and requests.</summary>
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
