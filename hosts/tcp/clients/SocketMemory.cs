namespace Quorate.Hosts.Tcp;

/// <summary>Tracks the memory in the OS socket buffers of all clients. Kernel thread only.</summary>
/// <remarks>
/// Measuring costs one system call per socket, so a socket is watched only if it could hold more than a few kilobytes: either that much
/// traffic has passed through it, or the server has stopped reading from it.
/// </remarks>
/// <param name="unmeasuredBytesMax">The bytes that may pass through all sockets before they are measured again.</param>
internal sealed class SocketMemory(long unmeasuredBytesMax)
{
    private const int NegligibleBytes = 4 << 10;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Added to the measurement interval for each watched socket, so that periodic measuring takes less than 10% of the kernel thread's
    /// time however many sockets there are.
    /// </summary>
    private static readonly TimeSpan IntervalPerSocket = TimeSpan.FromMicroseconds(20);

    private readonly List<ClientSocket> _watched = [];
    private long _unmeasuredBytes;
    private Instant _measuredAt = Instant.Origin;

    /// <summary>The bytes in OS send buffers: replies and watch events that the clients' TCP stacks have not yet acknowledged.</summary>
    public long SendBytes { get; private set; }

    /// <summary>The bytes in OS receive buffers: requests that the server has not yet read.</summary>
    public long ReceiveBytes { get; private set; }

    /// <summary>When <see cref="Update"/> must be called at the latest.</summary>
    public Instant NextDeadline => _watched.Count == 0 ? Instant.Never : _measuredAt + Interval + _watched.Count * IntervalPerSocket;

    /// <summary>
    /// Records traffic to or from the given client, and starts watching its socket buffers once they could hold a significant amount.
    /// </summary>
    public void Count(ClientSocket client, int bytes)
    {
        if (client.SystemBuffers is not { } buffers)
            return;
        buffers.UnmeasuredBytes += bytes;
        if (buffers.UnmeasuredBytes < NegligibleBytes)
            return;
        _unmeasuredBytes += bytes;
        Watch(client);
    }

    /// <summary>Includes a socket in the measurements, until it is nearly empty and not paused.</summary>
    public void Watch(ClientSocket client)
    {
        if (client.SystemBuffers is not { IsWatched: false } buffers)
            return;
        buffers.IsWatched = true;
        _watched.Add(client);
    }

    /// <summary>Measures the watched sockets' buffers, if enough time or traffic has passed since the last measurement.</summary>
    /// <returns>Whether the buffers were measured.</returns>
    public bool Update(Instant now)
    {
        if (_unmeasuredBytes < unmeasuredBytesMax && now < NextDeadline)
            return false;
        _unmeasuredBytes = 0;
        _measuredAt = now;
        SendBytes = 0;
        ReceiveBytes = 0;
        var kept = 0;
        for (var i = 0; i < _watched.Count; i++)
        {
            var client = _watched[i];
            var buffers = client.SystemBuffers!;
            buffers.Measure(now);
            var mayGrow = client.IsPaused || client.Output.UnsentBytes > 0;
            buffers.IsWatched = mayGrow || buffers.SendBytes + buffers.ReceiveBytes >= NegligibleBytes;
            if (!buffers.IsWatched)
                continue;
            SendBytes += buffers.SendBytes;
            ReceiveBytes += buffers.ReceiveBytes;
            _watched[kept++] = client;
        }
        _watched.RemoveRange(kept, _watched.Count - kept);
        return true;
    }

    /// <summary>Evicts the clients that have not read any of their buffered replies since the given time.</summary>
    /// <remarks>
    /// Clients that still have replies queued in this process are skipped. The server keeps refilling their sockets, which hides their
    /// progress, so <see cref="OutputBudget"/> decides whether they have stalled.
    /// </remarks>
    public void EvictStalled(Instant since)
    {
        foreach (var client in _watched)
        {
            var buffers = client.SystemBuffers!;
            if (buffers.SendBytes >= NegligibleBytes && buffers.ProgressAt < since && client.Output.UnsentBytes == 0)
                Evict(client);
        }
    }

    /// <summary>
    /// Evicts the clients with the fullest OS send buffers, until all socket buffers fit within <paramref name="limit"/>, or the send
    /// buffers use at most half of it.
    /// </summary>
    /// <remarks>
    /// No client is evicted for a full receive buffer. Requests pile up there because the server has paused reading, and the buffer's size
    /// already bounds them.
    /// </remarks>
    public void MakeRoom(long limit)
    {
        var sendBytesMax = Math.Max(limit - ReceiveBytes, limit / 2);
        if (SendBytes <= sendBytesMax)
            return;
        foreach (var client in _watched.OrderByDescending(static it => it.SystemBuffers!.SendBytes))
            if (SendBytes > sendBytesMax)
                Evict(client);
    }

    private void Evict(ClientSocket client)
    {
        var buffers = client.SystemBuffers!;
        SendBytes -= buffers.SendBytes;
        ReceiveBytes -= buffers.ReceiveBytes;
        client.EvictFromSystem();
        buffers.Measure(_measuredAt);
    }
}
