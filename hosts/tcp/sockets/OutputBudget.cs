namespace Quorate.Hosts.Tcp;

/// <summary>Limits for the memory of unsent replies, per client and for all clients together.</summary>
/// <remarks>Each limit can be exceeded by one reply, since its size is not known before.</remarks>
/// <param name="congestion">Above this many unsent bytes, further reads of the client wait.</param>
/// <param name="each">Above this many unsent bytes, the client is disconnected.</param>
/// <param name="all">The first value of <see cref="Max"/>.</param>
internal sealed class OutputBudget(long congestion, long each, long all)
{
    private long _unsentBytes, _overheadBytes;

    /// <summary>
    /// Above this many <see cref="RetainedBytes"/>, the clients that have waited longest are evicted. Kernel thread only.
    /// </summary>
    public long Max { get; set; } = all;

    /// <summary>
    /// The total of unsent bytes at which large replies start to be shared. Below it, copying into a pooled buffer is cheaper.
    /// </summary>
    public long SharesFrom { get; init; } = long.MaxValue;

    public SharedChunks Shared { get; } = new();

    /// <summary>The number of unsent bytes above which a client's reads wait.</summary>
    public long Congestion { get; } = congestion;

    /// <summary>The outputs that wait for their clients to read.</summary>
    public EvictionQueue<SocketOutput> Waiting { get; } = new();

    public long UnsentBytes => Interlocked.Read(ref _unsentBytes);

    /// <summary>The memory of the unsent bytes, with the unused parts of their buffers. Shared bytes count once.</summary>
    public long RetainedBytes => UnsentBytes + Interlocked.Read(ref _overheadBytes) - Shared.SavedBytes;

    /// <summary>Whether the unsent bytes of all clients exceed the limit.</summary>
    public bool IsExhausted => RetainedBytes > Max;

    /// <summary>
    /// Adds <paramref name="bytes"/> for a client that has <paramref name="already"/> unsent bytes. Returns false if the client must be
    /// disconnected.
    /// </summary>
    public bool Take(long already, int bytes)
    {
        if (already > each)
            return false;
        Interlocked.Add(ref _unsentBytes, bytes);
        return true;
    }

    /// <summary>Removes bytes that were sent or dropped.</summary>
    public void Give(int bytes) => Interlocked.Add(ref _unsentBytes, -bytes);

    /// <summary>Adds memory that an output holds besides its unsent bytes, or removes it if the number is negative.</summary>
    public void CountOverhead(int bytes)
    {
        if (bytes != 0)
            Interlocked.Add(ref _overheadBytes, bytes);
    }

    /// <summary>Evicts the outputs whose sockets have taken nothing for some time.</summary>
    public void EvictStalled(TimeSpan stallTimeout)
    {
        while (Waiting.TakeOldest(stallTimeout) is { } output)
            output.Evict();
    }

    /// <summary>Evicts the outputs that have waited longest, until the others are within the limit.</summary>
    public void MakeRoom()
    {
        while (IsExhausted && Waiting.TakeOldest() is { } output)
            output.Evict();
    }
}
