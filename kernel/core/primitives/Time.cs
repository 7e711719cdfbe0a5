namespace Quorate.Kernel;

/// <summary>
/// Represents a wall-clock time in milliseconds since 1970-01-01 UTC. It is for display and for Stat; safety never depends on it.
/// </summary>
public readonly record struct WallTime(long Milliseconds);

/// <summary>
/// Represents a monotonic instant and a wall-clock time, read together once per batch, after its inputs were received
/// (docs/design.md#clock-readings).
/// </summary>
public readonly record struct ClockReading(Instant Instant, WallTime Wall);
