namespace Quorate.Kernel.Consensus;

/// <summary>Estimates whether a leader's own traffic is saturating its links. If so, a new leader would have the same delays.</summary>
/// <remarks>
/// The bandwidth of the links is unknown, so it is modeled as a leaky bucket: sent bytes fill the bucket, and a backlog means saturation.
/// The bucket drains at the highest rate that the links have carried without added latency, or at a fixed low rate if that is higher.
/// </remarks>
/// <param name="interval">The time between two probes.</param>
internal sealed class ReplicationLoad(TimeSpan interval)
{
    private const int HarmlessBytesPerSecond = 80_000;
    private const int ProofIntervals = 4, BacklogIntervalsMax = 30, StallIntervalsMax = 8;

    /// <summary>The number of probe intervals before sent traffic shows up in a measured round-trip time.</summary>
    private const int EchoIntervals = 2;

    private readonly long _harmlessBytes = HarmlessBytesPerSecond * interval.Ticks / TimeSpan.TicksPerSecond;
    private readonly long[] _bytesByFollower = new long[byte.MaxValue + 1];
    // The entry bytes sent in each recent probe interval, oldest first. Cleared whenever round trips are slow.
    private readonly long[] _quickBytes = new long[ProofIntervals + EchoIntervals];
    private long _entryBytes, _provenBytes, _entryBacklog, _catchUpBacklog;
    private int _busyIntervals;

    public bool IsBusy => _busyIntervals > 0;

    /// <summary>
    /// Records that entries from the in-memory log were sent to the given follower. An interval's load is the largest total sent to any one
    /// follower.
    /// </summary>
    public void RecordEntries(ServerId to, int bytes)
    {
        _bytesByFollower[to.Value] += bytes;
        _entryBytes = Math.Max(_entryBytes, _bytesByFollower[to.Value]);
    }

    /// <summary>
    /// Records bytes sent to a lagging follower from a snapshot or the journal. Such traffic takes all available bandwidth, so it is not
    /// used to estimate the rate that the links carry without added latency.
    /// </summary>
    public void RecordCatchUp(int bytes) => _catchUpBacklog += bytes;

    /// <param name="isQuick">Whether the latest round trips to a majority were close to their best.</param>
    public void EndInterval(bool isQuick)
    {
        UpdateProvenBytes(isQuick);
        var allowed = Math.Max(_harmlessBytes, _provenBytes);

        // Packet loss turns a steady load into stalls followed by bursts. Let a stall earn credit (a negative backlog), so that the burst
        // after it does not count as saturation.
        var creditMax = isQuick ? 0 : StallIntervalsMax * _provenBytes;
        _entryBacklog = Drain(_entryBacklog + _entryBytes, allowed, creditMax);
        _catchUpBacklog = Drain(_catchUpBacklog, _harmlessBytes, creditMax: 0);
        // Tolerate a small entry backlog, because even a steady load fluctuates.
        var hasBacklog = _entryBacklog > allowed / 2 || _catchUpBacklog > 0;
        _busyIntervals = hasBacklog ? 1 + EchoIntervals : Math.Max(0, _busyIntervals - 1);
        _entryBytes = 0;
        Array.Clear(_bytesByFollower);
    }

    private static long Drain(long backlog, long bytes, long creditMax) =>
        Math.Clamp(backlog - bytes, -creditMax, BacklogIntervalsMax * bytes);

    private void UpdateProvenBytes(bool isQuick)
    {
        if (!isQuick)
        {
            Array.Clear(_quickBytes);
            return;
        }
        _quickBytes.AsSpan(1).CopyTo(_quickBytes);
        _quickBytes[^1] = _entryBytes;
        var carried = 0L;
        foreach (var bytes in _quickBytes.AsSpan(0, ProofIntervals))
            carried += bytes;
        if (carried / ProofIntervals <= _provenBytes)
            return;
        _provenBytes = carried / ProofIntervals;
        _entryBacklog = 0;   // discard the backlog, which was computed with the old, lower drain rate
    }
}
