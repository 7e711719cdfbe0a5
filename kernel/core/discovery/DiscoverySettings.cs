namespace Quorate.Kernel.Discovery;

/// <summary>The client-side settings for service discovery and load balancing.</summary>
internal sealed record DiscoverySettings
{
    /// <summary>The caller's zone. Instances in the same zone are preferred; null means no preference.</summary>
    public string? Zone { get; init; }

    /// <summary>The maximum time for which an instance may still receive calls after it has disappeared from the registry.</summary>
    public TimeSpan SuspectTimeout { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Instances that disappear from the registry within this window count as one mass disappearance. A window is needed because the
    /// sessions of instances that are partitioned from the cluster simultaneously still expire at different times.
    /// </summary>
    public TimeSpan VanishWindow { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How long a failing instance is excluded from load balancing the first time. Repeated ejections last longer.</summary>
    public TimeSpan EjectionTime { get; init; } = TimeSpan.FromSeconds(10);
}
