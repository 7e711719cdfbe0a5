namespace Quorate.Hosts.Tcp;

/// <summary>The limit for the memory of large requests that are not complete yet. Thread-safe.</summary>
internal sealed class RequestBudget(long max)
{
    private readonly EvictionQueue<Share> _waiting = new();
    private long _taken;

    /// <summary>
    /// Sets the memory that a connection uses while it waits for more bytes. Above the limit, evicts the connections that have waited
    /// longest, and this connection last. A single request may exceed the limit.
    /// </summary>
    public void Set(Share share, int bytes)
    {
        Interlocked.Add(ref _taken, bytes - share.Exchange(bytes));
        if (bytes == 0)
        {
            _waiting.Remove(share.Node);
            return;
        }
        _waiting.Add(share.Node);
        while (Interlocked.Read(ref _taken) > Math.Max(max, bytes) && _waiting.TakeOldest() is { } oldest)
        {
            // Its buffer is released a moment later. Counting it until then would evict further connections.
            Interlocked.Add(ref _taken, -oldest.Exchange(0));
            oldest.Evicted();
        }
    }

    /// <summary>Protects a connection from eviction until its next <see cref="Set"/>, because it waits for the server.</summary>
    public void Protect(Share share) => _waiting.Remove(share.Node);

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
