namespace Quorate.Kernel;

/// <summary>A summary of a latency histogram.</summary>
internal readonly record struct LatencySummary(
    long Count, TimeSpan Total, TimeSpan Min, TimeSpan Max, TimeSpan P50, TimeSpan P90, TimeSpan P95, TimeSpan P99, TimeSpan P999)
{
    /// <summary>The average; zero if there are no values.</summary>
    public TimeSpan Average => Count == 0 ? TimeSpan.Zero : new(Total.Ticks / Count);
}
