namespace Quorate;

// The options of QuorateConnection.Registry, and of the disk cache that it shares with the settings.
public sealed partial record QuorateOptions
{
    /// <summary>Gets or sets the znode under which services are registered, or <c>/</c> for the root.</summary>
    public string ServicesRoot { get; set; } = ServiceRegistry.DefaultRoot;

    /// <summary>
    /// Gets or sets the path layout and data format of service instances. Choose the layout used by the applications that need to discover
    /// yours.
    /// </summary>
    public ServiceLayout ServicesLayout { get; set; }

    /// <summary>
    /// Gets or sets the application's zone, or <see langword="null"/> for none. <see cref="ServiceView.BeginCall"/> prefers instances in
    /// this zone. Under the generic host, the application also registers in it.
    /// </summary>
    public string? Zone { get; set; }

    /// <summary>
    /// Gets or sets the maximum time that an instance stays in <see cref="ServiceView.Suspects"/>, or zero to disable suspects.
    /// </summary>
    public TimeSpan SuspectTimeout { get; set; } = new DiscoverySettings().SuspectTimeout;

    /// <summary>
    /// Gets or sets the directory that caches the last known instances and settings, or <see langword="null"/> for none. The cache is used
    /// at the next startup if no majority responds, and only if the connection string has the same servers and chroot. Anyone with write
    /// access to the directory can redirect calls.
    /// </summary>
    public string? CacheDirectory { get; set; }

    /// <summary>
    /// Gets or sets how long instances and settings in <see cref="CacheDirectory"/> are used and retained after they were last known to
    /// be current.
    /// </summary>
    public TimeSpan CacheMaxAge { get; set; } = TimeSpan.FromDays(1);
}
