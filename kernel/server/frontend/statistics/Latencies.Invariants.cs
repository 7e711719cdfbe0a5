namespace Quorate.Kernel.Frontend;

internal sealed partial class Latencies
{
    /// <summary>Checks the cached counts against the histogram buckets. This is slow: it scans more than a thousand buckets.</summary>
    public void CheckInvariants()
    {
        Invariant.Holds(Total(_current) == _currentCount && Total(_previous) == _previousCount);
        Invariant.Holds(_currentCount + _previousCount <= Count);
        Invariant.Holds(Count * _min <= Sum && Sum <= Count * _max && _max <= Sum);
        if (Count > 0 && _currentCount + _previousCount == Count)
            Invariant.Holds(Min <= Percentile(1) && Percentile(1) <= Percentile(500) && Percentile(1000) == Max);
    }

    private static long Total(long[] buckets)
    {
        var total = 0L;
        foreach (var count in buckets)
            total += count;
        return total;
    }
}
