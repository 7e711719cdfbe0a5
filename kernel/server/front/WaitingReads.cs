namespace Quorate.Kernel.Fronts;

/// <summary>The connections whose next read waits, in arrival order, until there is memory for its large reply.</summary>
/// <remarks>A new read passes them only if it leaves room for the first, so small replies cannot starve a long list.</remarks>
internal sealed class WaitingReads(Limits limits, ClientBudget budget, Connections connections)
{
    /// <summary>The bytes of a reply that never waits. Sockets take it at once, unless their client has stopped reading.</summary>
    private const int SmallBytes = 16 << 10;

    /// <summary>The bytes of the reads that continue in one batch: no more than that batch answers.</summary>
    private const int ResumedBytesMax = 2 << 20;

    private readonly Ring<(Connection Connection, long Bytes)> _waiting = new(int.MaxValue);
    private long _resumedBytes;
    private long _unreadAtBegin;

    public bool IsEmpty => _waiting.Count == 0;

    /// <summary>Whether the next batch may find room although the host reports nothing new, since sockets took all replies.</summary>
    public bool NeedsBatch => !IsEmpty && (_resumedBytes > 0 || budget.UnreadBytes != _unreadAtBegin);

    /// <summary>Whether so much is unread that waiting can free memory. Until then, nobody needs the size of a reply beforehand.</summary>
    public bool IsWaitingUseful => budget.Host.Replies > Math.Min(limits.ClientBytes / 64, 4 << 20);

    /// <summary>Returns whether the next read of a connection must wait with a reply of this size, and queues it then.</summary>
    public bool MustWait(Connection connection, long bytes)
    {
        var isFirst = IsEmpty || connection.HasAwaitedMemory;
        var promised = isFirst ? 0 : _waiting[0].Bytes;
        if (bytes <= SmallBytes || (!connection.IsStalled && HasRoomFor(bytes + promised)))
            return false;
        if (connection.IsStalled)
            return true;   // it continues when its client has read
        if (_waiting.Count > 2 * connections.Count)
            RemoveClosed();
        connection.AwaitsMemory = true;
        _waiting.Enqueue((connection, bytes));
        return true;
    }

    public void BeginBatch()
    {
        _resumedBytes = 0;
        _unreadAtBegin = budget.UnreadBytes;
    }

    /// <summary>Takes the connection that has waited longest, if its reply has room now.</summary>
    public bool TryTake(out Connection connection)
    {
        connection = null!;
        while (!IsEmpty && _waiting[0].Connection.IsGone)
            _waiting.Dequeue();
        if (IsEmpty || _resumedBytes >= ResumedBytesMax)
            return false;
        if (IsWaitingUseful && !HasRoomFor(_resumedBytes + _waiting[0].Bytes))
            return false;
        (connection, var bytes) = _waiting.Dequeue();
        _resumedBytes += bytes;
        connection.AwaitsMemory = false;
        connection.HasAwaitedMemory = true;
        return true;
    }

    /// <summary>A sixteenth of the budget stays free for what cannot wait: pongs, events, small replies and requests.</summary>
    private bool HasRoomFor(long bytes) => bytes <= budget.Free - limits.ClientBytes / 16;

    private void RemoveClosed()
    {
        for (var left = _waiting.Count; left > 0; left--)
        {
            var waiting = _waiting.Dequeue();
            if (!waiting.Connection.IsGone)
                _waiting.Enqueue(waiting);
        }
    }
}
