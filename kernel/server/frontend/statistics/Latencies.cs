using System.Numerics;

namespace Quorate.Kernel.Frontend;

/// <summary>A latency histogram of fixed size, with minimum, maximum, average and percentiles.</summary>
/// <remarks>
/// It has log-linear buckets in microseconds, 32 for each power of two. So a percentile is at most 1/32 too high, and exact below 64
/// microseconds. It uses only integers, and allocates only when the first value is added. Percentiles cover the current
/// and the previous window. The count, the sum, the minimum and the maximum are cumulative.
/// </remarks>
internal sealed partial class Latencies
{
    private const int LinearBits = 5;
    private const int Linear = 1 << LinearBits;

    /// <summary>The maximum value; longer times are counted as this. 2^40 microseconds are about twelve days.</summary>
    private const long MicrosecondsMax = (1L << 40) - 1;

    private static readonly int BucketCount = BucketOf(MicrosecondsMax) + 1;

    private long[] _current = [], _previous = [];   // empty until the first value is added
    private long _currentCount, _previousCount;
    private long _min, _max;

    public long Count { get; private set; }

    /// <summary>The sum of all values, in microseconds.</summary>
    public long Sum { get; private set; }

    /// <summary>The minimum; zero if there are no values.</summary>
    public TimeSpan Min => TimeSpan.FromMicroseconds(_min);

    /// <summary>The maximum; zero if there are no values.</summary>
    public TimeSpan Max => TimeSpan.FromMicroseconds(_max);

    public void Add(TimeSpan elapsed)
    {
        var microseconds = Math.Clamp(elapsed.Ticks / TimeSpan.TicksPerMicrosecond, 0, MicrosecondsMax);
        _min = Count == 0 ? microseconds : Math.Min(_min, microseconds);
        _max = Math.Max(_max, microseconds);
        Count++;
        Sum += microseconds;
        if (_current.Length == 0)
        {
            _current = new long[BucketCount];
            _previous = new long[BucketCount];
        }
        _current[BucketOf(microseconds)]++;
        _currentCount++;
    }

    /// <summary>Starts a new time window for percentiles, and discards the older of the two existing windows.</summary>
    public void Rotate()
    {
        (_current, _previous) = (_previous, _current);
        Array.Clear(_current);
        _previousCount = _currentCount;
        _currentCount = 0;
    }

    /// <summary>Returns a percentile of the recent values, given in thousandths (990 for p99); zero if there are none.</summary>
    public TimeSpan Percentile(int thousandths)
    {
        Invariant.Holds(thousandths is > 0 and <= 1000);
        var recent = _currentCount + _previousCount;
        if (recent == 0)
            return TimeSpan.Zero;
        var rank = (long)(((Int128)recent * thousandths + 999) / 1000);
        var bucket = 0;
        for (var passed = _current[0] + _previous[0]; passed < rank; passed += _current[bucket] + _previous[bucket])
            bucket++;
        return TimeSpan.FromMicroseconds(Math.Min(LastOf(bucket), _max));
    }

    /// <summary>Returns the count, sum, extremes and percentiles as an immutable value for monitoring.</summary>
    public LatencySummary Summary() => new(
        Count, TimeSpan.FromMicroseconds(Sum), Min, Max,
        Percentile(500), Percentile(900), Percentile(950), Percentile(990), Percentile(999));

    /// <summary>Removes all values.</summary>
    public void Reset()
    {
        Array.Clear(_current);
        Array.Clear(_previous);
        Count = Sum = _currentCount = _previousCount = _min = _max = 0;
    }

    /// <summary>Returns the bucket of a value. Values below 64 have a bucket each; above, the six leading bits select the bucket.</summary>
    private static int BucketOf(long value)
    {
        var shift = Math.Max(0, BitOperations.Log2((ulong)value) - LinearBits);
        return shift * Linear + (int)(value >> shift);
    }

    /// <summary>Returns the greatest value of a bucket.</summary>
    private static long LastOf(int bucket)
    {
        var shift = Math.Max(0, bucket / Linear - 1);
        return ((long)(bucket - shift * Linear + 1) << shift) - 1;
    }
}
