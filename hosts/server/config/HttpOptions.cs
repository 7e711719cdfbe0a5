namespace Quorate.Hosts.Embedded;

/// <summary>The options of the admin and metrics HTTP ports. Only the quorate executable opens these ports (see hosts/http).</summary>
internal sealed record HttpOptions
{
    /// <summary>The address for commands, metrics and health; null for none.</summary>
    public ListenAddress? Admin { get; init; }

    /// <summary>The address for metrics and health only; null for none.</summary>
    public ListenAddress? Metrics { get; init; }

    /// <summary>Whether to serve the web console on a free loopback port by default, when no admin port is configured.</summary>
    public bool HasDefaultConsole { get; init; }

    public string CommandPath { get; init; } = "/commands";

    /// <summary>Additional DNS names under which the web console and the admin commands may be requested.</summary>
    public IReadOnlyList<string> HostNames { get; init; } = [];

    /// <summary>How long a connection may be idle.</summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The OTLP endpoint to which metrics are exported; null disables the export.</summary>
    public Uri? Otlp { get; init; }

    /// <summary>Whether <see cref="Otlp"/> is the complete URL for metrics. Otherwise it is the collector's base URL.</summary>
    public bool IsOtlpMetricsUrl { get; init; }
}
