namespace Quorate.Simulation.Disks;

/// <summary>The speed of the members' disks.</summary>
internal sealed record DiskPlan
{
    /// <summary>The minimum time of a read or write.</summary>
    public TimeSpan Access { get; init; } = TimeSpan.FromMicroseconds(20);

    /// <summary>The minimum time of a flush.</summary>
    public TimeSpan Flush { get; init; } = TimeSpan.FromMicroseconds(200);

    /// <summary>The mean of the random, exponentially distributed latency that is added to each request.</summary>
    public TimeSpan Tail { get; init; } = TimeSpan.FromMicroseconds(100);

    /// <summary>The rate of requests that stall, per million.</summary>
    public int Stalls { get; init; } = 200;

    /// <summary>The mean duration of a stall.</summary>
    public TimeSpan Stall { get; init; } = TimeSpan.FromMilliseconds(50);

    public long BytesPerSecond { get; init; } = 200_000_000;
}
