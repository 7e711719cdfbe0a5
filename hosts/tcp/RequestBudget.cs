namespace Quorate.Hosts.Tcp;

/// <summary>The limit for the memory of large requests that are not complete yet. Thread-safe.</summary>
internal sealed class RequestBudget(long max)
{
    private readonly WaitingConnections<Share> _waiting = new();
    private long _taken;

    /// <summary>
    /// Sets the memory that a connection uses while it waits for more bytes. Above the limit, evicts the other connections that have waited
    /// longest.
    /// </summary>
    public void Set(Share share, int bytes)
    {
        _waiting.Remove(share.Node);
        Interlocked.Add(ref _taken, bytes - share.Exchange(bytes));
        if (bytes == 0)
            return;
        while (Interlocked.Read(ref _taken) > max && _waiting.TakeOldest() is { } other)
        {
            // Its buffer is released a moment later. Counting it until then would evict further connections.
            Interlocked.Add(ref _taken, -other.Exchange(0));
            other.Evicted();
        }
        _waiting.Add(share.Node);
    }

    /// <summary>The memory of one connection.</summary>
    internal sealed class Share
    {
        private int _bytes;

        public Share() => Node = new(this);

        /// <summary>Closes the connection.</summary>
        public required Action Evicted { get; init; }

        /// <summary>The place among the waiting connections.</summary>
        public LinkedListNode<Share> Node { get; }

        /// <summary>Sets the number of bytes, and returns the previous number.</summary>
        public int Exchange(int bytes) => Interlocked.Exchange(ref _bytes, bytes);
    }
}
