namespace Quorate.Hosts.Tcp;

/// <summary>Limits for the memory of unsent replies, per client and for all clients together.</summary>
/// <remarks>Each limit can be exceeded by one reply, because a reply's size is not known in advance.</remarks>
/// <param name="congestion">Above this many unsent bytes, the client's further read requests are held back.</param>
/// <param name="each">Above this many unsent bytes, the client is disconnected.</param>
/// <param name="all">The initial limit for all clients together (<see cref="Max"/>).</param>
internal sealed class OutputBudget(long congestion, long each, long all)
{
    private long _unsentBytes, _overheadBytes;
    private long _connectionMax = each;

    /// <summary>
    /// The limit on <see cref="RetainedBytes"/>. Above it, the clients that have gone longest without reading their replies are
    /// disconnected. Kernel thread only.
    /// </summary>
    public long Max { get; set; } = all;

    /// <summary>
    /// The total of unsent bytes at which identical large replies start to be stored once for all clients. Below it, copying each reply
    /// into a pooled buffer is cheaper.
    /// </summary>
    public long SharesFrom { get; init; } = long.MaxValue;

    public SharedChunks Shared { get; } = new();

    /// <summary>The number of unsent bytes above which a client's read requests are held back.</summary>
    public long Congestion { get; } = congestion;

    /// <summary>The connections whose sends are blocked until the client reads, longest wait first.</summary>
    public EvictionQueue<SocketOutput> Waiting { get; } = new();

    public long UnsentBytes => Interlocked.Read(ref _unsentBytes);

    /// <summary>The memory held by unsent replies, including unused buffer space. A chunk shared by several clients counts once.</summary>
    public long RetainedBytes => UnsentBytes + Interlocked.Read(ref _overheadBytes) - Shared.SavedBytes;

    /// <summary>Whether the unsent bytes of all clients exceed the limit.</summary>
    public bool IsExhausted => RetainedBytes > Max;

    /// <summary>
    /// Charges <paramref name="bytes"/> of new output to the budget. Returns false if the client's backlog (<paramref name="already"/>)
    /// exceeds the per-client limit, in which case the client must be disconnected.
    /// </summary>
    public bool Take(long already, int bytes)
    {
        if (already > _connectionMax)
            return false;
        Interlocked.Add(ref _unsentBytes, bytes);
        return true;
    }

    /// <summary>Raises the limit on a connection's unsent bytes to at least the given value. Kernel thread only.</summary>
    public void RaiseConnectionMax(long bytes) => _connectionMax = Math.Max(_connectionMax, bytes);

    /// <summary>Releases the budget for bytes that have been sent or discarded.</summary>
    public void Give(int bytes) => Interlocked.Add(ref _unsentBytes, -bytes);

    /// <summary>
    /// Accounts for memory that a connection's output holds beyond its unsent bytes, such as unused buffer space. A negative value releases
    /// it.
    /// </summary>
    public void CountOverhead(int bytes)
    {
        if (bytes != 0)
            Interlocked.Add(ref _overheadBytes, bytes);
    }

    /// <summary>Disconnects the clients whose sockets have accepted no data for <paramref name="stallTimeout"/>.</summary>
    public void EvictStalled(TimeSpan stallTimeout)
    {
        while (Waiting.TakeOldest(stallTimeout) is { } output)
            output.Evict();
    }

    /// <summary>Disconnects the clients whose sends have been blocked longest, until the total memory is within the limit.</summary>
    public void MakeRoom()
    {
        while (IsExhausted && Waiting.TakeOldest() is { } output)
            output.Evict();
    }
}
