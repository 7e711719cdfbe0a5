namespace Quorate.Hosts.Tcp;

/// <summary>Limits for the memory of unsent replies, per client and for all clients together.</summary>
/// <remarks>Each limit can be exceeded by one reply, since its size is not known before.</remarks>
/// <param name="congestion">Above this many unsent bytes, further reads of the client wait.</param>
/// <param name="each">Above this many unsent bytes, the client is disconnected.</param>
/// <param name="all">Above this many unsent bytes of all clients together, those that have waited longest are disconnected.</param>
internal sealed class OutputBudget(long congestion, long each, long all)
{
    private long _unsentBytes;

    /// <summary>The number of unsent bytes above which a client's reads wait.</summary>
    public long Congestion { get; } = congestion;

    /// <summary>The outputs that wait for their clients to read.</summary>
    public EvictionQueue<SocketOutput> Waiting { get; } = new();

    public long UnsentBytes => Interlocked.Read(ref _unsentBytes);

    /// <summary>Whether the unsent bytes of all clients exceed the limit.</summary>
    public bool IsExhausted => UnsentBytes > all;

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

    /// <summary>Evicts the outputs that have waited longest, until the others are within the limit.</summary>
    public void MakeRoom()
    {
        while (IsExhausted && Waiting.TakeOldest() is { } output)
            output.Evict();
    }
}
