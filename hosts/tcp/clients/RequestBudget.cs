namespace Quorate.Hosts.Tcp;

/// <summary>Limits the total memory held by partially received large requests, by evicting connections. Thread-safe.</summary>
/// <param name="max">The initial value of <see cref="Max"/>, in bytes.</param>
internal sealed class RequestBudget(long max)
{
    /// <summary>The size of a read-ahead buffer: the larger receive buffer of a connection that pipelines many requests.</summary>
    public const int ReadAheadBytes = 32 << 10;

    private readonly long _readAheadMax = max / 32;
    private readonly EvictionQueue<Share> _waiting = new();
    private long _max = max, _taken, _readAhead;

    /// <summary>The limit of <see cref="TakenBytes"/>.</summary>
    public long Max { get => Volatile.Read(ref _max); set => Volatile.Write(ref _max, value); }

    public long TakenBytes => Interlocked.Read(ref _taken);

    /// <summary>
    /// The total size of all read-ahead buffers, in bytes. They are counted separately from partial requests, and holding one never gets a
    /// connection evicted.
    /// </summary>
    public long AllReadAheadBytes => Interlocked.Read(ref _readAhead);

    /// <summary>
    /// Records that the connection that owns <paramref name="share"/> holds <paramref name="bytes"/> of memory while it waits for the rest
    /// of a request. If the total exceeds the limit, evicts the connections that have waited longest, and this one last. A single request
    /// may exceed the limit.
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

    /// <summary>
    /// Evicts the connections that have waited longest for the rest of a request, until partial requests use at most
    /// <paramref name="limit"/> bytes.
    /// </summary>
    public void MakeRoom(long limit)
    {
        while (TakenBytes > limit && _waiting.TakeOldest() is { } oldest)
            Evict(oldest);
    }

    /// <summary>Evicts the connections that have stopped sending in the middle of a request for <paramref name="stallTimeout"/>.</summary>
    public void EvictStalled(TimeSpan stallTimeout)
    {
        while (_waiting.TakeOldest(stallTimeout) is { } oldest)
            Evict(oldest);
    }

    /// <summary>
    /// Reserves a read-ahead buffer of <see cref="ReadAheadBytes"/> for a connection. Returns false if too many connections already have
    /// one.
    /// </summary>
    public bool TryBeginReadAhead()
    {
        if (Interlocked.Add(ref _readAhead, ReadAheadBytes) <= _readAheadMax)
            return true;
        EndReadAhead();
        return false;
    }

    public void EndReadAhead() => Interlocked.Add(ref _readAhead, -ReadAheadBytes);

    /// <summary>
    /// Protects a connection from eviction until its next <see cref="Set"/>. Use it while the server, rather than the client, is what
    /// delays the request.
    /// </summary>
    public void Protect(Share share) => _waiting.Remove(share.Node);

    private void Evict(Share share)
    {
        // Subtract the evicted connection's bytes now, although its buffer is freed slightly later. Otherwise MakeRoom would evict more
        // connections than necessary.
        Interlocked.Add(ref _taken, -share.Exchange(0));
        share.Evicted();
    }

    /// <summary>The memory that one connection has charged to the budget for its partially received request.</summary>
    internal sealed class Share : IEvictable
    {
        private int _bytes;

        public Share() => Node = new(this);

        long IEvictable.WaitsSince { get; set; }

        /// <summary>The callback that closes the connection when it is evicted.</summary>
        public required Action Evicted { get; init; }

        /// <summary>This connection's node in the eviction queue.</summary>
        public LinkedListNode<Share> Node { get; }

        /// <summary>Sets the number of bytes, and returns the previous number.</summary>
        public int Exchange(int bytes) => Interlocked.Exchange(ref _bytes, bytes);
    }
}
