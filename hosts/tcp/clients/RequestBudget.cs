namespace Quorate.Hosts.Tcp;

/// <summary>The limit for the memory of large requests that are not complete yet. Thread-safe.</summary>
/// <param name="max">The whole budget of clients, which is the first value of <see cref="Max"/>.</param>
internal sealed class RequestBudget(long max)
{
    /// <summary>The buffer of a connection that sends many requests at a time.</summary>
    public const int ReadAheadBytes = 32 << 10;

    private readonly long _readAheadMax = max / 32;
    private readonly EvictionQueue<Share> _waiting = new();
    private long _max = max, _taken, _readAhead;

    /// <summary>The limit of <see cref="TakenBytes"/>.</summary>
    public long Max { get => Volatile.Read(ref _max); set => Volatile.Write(ref _max, value); }

    public long TakenBytes => Interlocked.Read(ref _taken);

    /// <summary>
    /// The total size of all read-ahead buffers, in bytes. Their connections are not waiting for data, so they are not evicted.
    /// </summary>
    public long AllReadAheadBytes => Interlocked.Read(ref _readAhead);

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
        MakeRoom(Math.Max(Max, bytes));
    }

    /// <summary>Evicts the connections that have waited longest, until the others are within a limit.</summary>
    public void MakeRoom(long limit)
    {
        while (TakenBytes > limit && _waiting.TakeOldest() is { } oldest)
            Evict(oldest);
    }

    /// <summary>Evicts the connections that have sent nothing for some time.</summary>
    public void EvictStalled(TimeSpan stallTimeout)
    {
        while (_waiting.TakeOldest(stallTimeout) is { } oldest)
            Evict(oldest);
    }

    /// <summary>Lets a connection keep <see cref="ReadAheadBytes"/> between its requests, unless too many do.</summary>
    public bool TryBeginReadAhead()
    {
        if (Interlocked.Add(ref _readAhead, ReadAheadBytes) <= _readAheadMax)
            return true;
        EndReadAhead();
        return false;
    }

    public void EndReadAhead() => Interlocked.Add(ref _readAhead, -ReadAheadBytes);

    /// <summary>Protects a connection from eviction until its next <see cref="Set"/>, because it waits for the server.</summary>
    public void Protect(Share share) => _waiting.Remove(share.Node);

    private void Evict(Share share)
    {
        // Its buffer is released a moment later. Counting it until then would evict further connections.
        Interlocked.Add(ref _taken, -share.Exchange(0));
        share.Evicted();
    }

    /// <summary>The memory of one connection.</summary>
    internal sealed class Share : IEvictable
    {
        private int _bytes;

        public Share() => Node = new(this);

        long IEvictable.WaitsSince { get; set; }

        /// <summary>Closes the connection.</summary>
        public required Action Evicted { get; init; }

        /// <summary>The place among the waiting connections.</summary>
        public LinkedListNode<Share> Node { get; }

        /// <summary>Sets the number of bytes, and returns the previous number.</summary>
        public int Exchange(int bytes) => Interlocked.Exchange(ref _bytes, bytes);
    }
}
