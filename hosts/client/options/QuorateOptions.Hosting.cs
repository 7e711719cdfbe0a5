namespace Quorate;

// The options that only Quorate.Client.Extensions reads. They are here so that an application configures one type.
public sealed partial record QuorateOptions
{
    /// <summary>
    /// Gets or sets the URI that <c>AddQuorateServiceInstance</c> advertises, such as <c>http://10.0.0.7:8080</c>. If
    /// <see langword="null"/>, all of the web server's ports are registered.
    /// </summary>
    public Uri? ServiceEndpoint { get; set; }

    /// <summary>
    /// Gets or sets how long an application that uses <c>AddQuorateServiceInstance</c> keeps serving calls after it deregisters during
    /// shutdown.
    /// </summary>
    public TimeSpan DrainTime { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Gets or sets the services that <c>AddQuorateServiceDiscovery</c> tracks from startup. A name that contains a dot is resolved only if
    /// it is listed here.
    /// </summary>
    public IList<string> Services { get; set; } = [];

    /// <summary>
    /// Gets or sets a value indicating whether <c>AddQuorateServiceDiscovery</c> connects to suspects when TLS does not verify the service
    /// name. Another process may have taken over a suspect's address.
    /// </summary>
    public bool ConnectToSuspects { get; set; }

    /// <summary>
    /// Gets or sets a value indicating whether <c>AddQuorateServiceDiscovery</c> expects instance certificates to be issued for the
    /// registered host name or IP address rather than the service name.
    /// </summary>
    public bool CertificatesNameInstances { get; set; }

    /// <summary>Gets or sets how often the host runs the health checks that a registration or leader service depends on.</summary>
    public TimeSpan HealthCheckPeriod { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Gets or sets a value indicating whether to exclude the connection and its leader services from the host's health checks.
    /// </summary>
    public bool DisableHealthChecks { get; set; }

    /// <summary>
    /// Gets or sets a value indicating whether <c>AddQuorateClient</c> excludes the client's spans from OpenTelemetry. Tracing is shared,
    /// so set this on every connection.
    /// </summary>
    public bool DisableTracing { get; set; }

    /// <summary>
    /// Gets or sets a value indicating whether <c>AddQuorateClient</c> excludes the client's metrics from OpenTelemetry. Metrics are
    /// shared, so set this on every connection.
    /// </summary>
    public bool DisableMetrics { get; set; }

    /// <summary>The name of the connection string with which the options were bound, for messages and cache files.</summary>
    internal string ConnectionName { get; set; } = "";
}
