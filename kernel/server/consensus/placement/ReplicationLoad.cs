namespace Quorate.Kernel.Consensus;

/// <summary>Estimates whether a leader's own traffic is saturating its links. If so, a new leader would have the same delays.</summary>
/// <remarks>
/// The capacity of the links is unknown. So the traffic passes through a leaky bucket, which drains at a low rate, or at the highest rate
/// that the links have carried without delay.
/// </remarks>
/// <param name="interval">The time between two probes.</param>
internal sealed class ReplicationLoad(TimeSpan interval)
{
    private const int HarmlessBytesPerSecond = 80_000;
    private const int ProofIntervals = 4, BacklogIntervalsMax = 30, StallIntervalsMax = 8;

    /// <summary>The number of intervals until the effect of traffic shows in a round trip.</summary>
    private const int EchoIntervals = 2;

    private readonly long _harmlessBytes = HarmlessBytesPerSecond * interval.Ticks / TimeSpan.TicksPerSecond;
    private readonly long[] _bytesByFollower = new long[byte.MaxValue + 1];
    private readonly long[] _quickBytes = new long[ProofIntervals + EchoIntervals];   // since the last delay, oldest first
    private long _entryBytes, _provenBytes, _entryBacklog, _catchUpBacklog;
    private int _busyIntervals;

    public bool IsBusy => _busyIntervals > 0;

    /// <summary>Records entries from memory. Only the follower that gets the most counts.</summary>
    public void RecordEntries(ServerId to, int bytes)
    {
        _bytesByFollower[to.Value] += bytes;
        _entryBytes = Math.Max(_entryBytes, _bytesByFollower[to.Value]);
    }

    /// <summary>
    /// Records catch-up traffic (snapshot or journal). It uses all available bandwidth, so it never raises the proven rate.
    /// </summary>
    public void RecordCatchUp(int bytes) => _catchUpBacklog += bytes;

    /// <param name="isQuick">Whether the latest round trips to a majority were close to their best.</param>
    public void EndInterval(bool isQuick)
    {
        UpdateProvenBytes(isQuick);
        var allowed = Math.Max(_harmlessBytes, _provenBytes);

        // Packet loss turns a steady load into stalls and bursts. A burst that only makes up for a stall is not new load.
        var creditMax = isQuick ? 0 : StallIntervalsMax * _provenBytes;
        _entryBacklog = Drain(_entryBacklog + _entryBytes, allowed, creditMax);
        _catchUpBacklog = Drain(_catchUpBacklog, _harmlessBytes, creditMax: 0);
        var hasBacklog = _entryBacklog > allowed / 2 || _catchUpBacklog > 0;   // even a steady load varies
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
        _entryBacklog = 0;   // it was estimated with too low a rate
    }
}
