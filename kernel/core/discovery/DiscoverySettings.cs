namespace Quorate.Kernel.Discovery;

/// <summary>The settings of a caller.</summary>
internal sealed record DiscoverySettings
{
    /// <summary>The zone of the caller; null if it prefers none.</summary>
    public string? Zone { get; init; }

    /// <summary>The longest time for which an instance is used after it has vanished.</summary>
    public TimeSpan SuspectTimeout { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The window in which vanished instances are counted together. Sessions that lose the cluster simultaneously still expire at different
    /// times.
    /// </summary>
    public TimeSpan VanishWindow { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The length of a first ejection.</summary>
    public TimeSpan EjectionTime { get; init; } = TimeSpan.FromSeconds(10);
}
