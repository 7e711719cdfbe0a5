namespace Quorate.Hosts.Embedded;

/// <summary>Builds the options of the HTTP ports from ZooKeeper's keys. Without any of them the ports stay closed.</summary>
internal sealed class HttpOptionsBuilder
{
    private const int AdminPortDefault = 8080;
    private const int MetricsPortDefault = 7000;
    private const string Loopback = "127.0.0.1";

    /// <summary>
    /// The options that configuration keys set directly. <c>Build</c> adds the listen addresses, which depend on several keys.
    /// </summary>
    public HttpOptions Options { get; set; } = new();

    public bool? EnableServer { get; set; }
    public int? ServerPort { get; set; }
    public string? ServerAddress { get; set; }
    public ConfigValue? ForceHttps { get; set; }
    public ConfigValue? Provider { get; set; }
    public int? MetricsPort { get; set; }
    public string? MetricsHost { get; set; }

    /// <summary>Whether the admin port is enabled. Setting only its address or port number also enables it.</summary>
    public bool IsAdminWanted => EnableServer ?? (ServerPort is not null || ServerAddress is not null);

    /// <summary>Builds the HTTP options; null if neither an HTTP port nor an OTLP endpoint is configured.</summary>
    public HttpOptions? Build(Action<LogLevel, string> addNote)
    {
        if (IsAdminWanted && ForceHttps is { } https)
            addNote(LogLevel.Warning, $"{https.Origin}: {https.Key}=true: admin.serverPort stays closed, because it does not support TLS.");
        var admin = IsAdminWanted && ForceHttps is null
            ? Address(ServerPort ?? AdminPortDefault, ServerAddress, "admin.serverPort", "admin.serverAddress", addNote)
            : null;
        var metrics = IsPrometheus(addNote)
            ? Address(MetricsPort ?? MetricsPortDefault, MetricsHost, "metricsProvider.httpPort", "metricsProvider.httpHost", addNote)
            : null;
        if (metrics is not null && metrics.IsSameAs(admin))
            metrics = null;   // No separate listener is needed, because the admin port also serves metrics.
        return admin is null && metrics is null && Options.Otlp is null ? null : Options with { Admin = admin, Metrics = metrics };
    }

    private static ListenAddress? Address(int port, string? host, string key, string hostKey, Action<LogLevel, string> addNote)
    {
        if (port == 0)
            return null;
        if (host is null)
            addNote(LogLevel.Information,
                $"{key}={port} without an address: only this machine can connect. ZooKeeper would listen on all addresses; to do the same, "
                + $"set {hostKey}=0.0.0.0. The port has neither TLS nor authentication.");
        return new(host ?? Loopback, port, key) { HostKey = hostKey };
    }

    private bool IsPrometheus(Action<LogLevel, string> addNote)
    {
        if (Provider is null && (MetricsPort ?? 0) != 0)
            addNote(
                LogLevel.Information,
                "metricsProvider.httpPort has no effect without metricsProvider.className, as in ZooKeeper. "
                + "Metrics are also available on admin.serverPort.");
        if (Provider is null || Provider.Value.EndsWith(".PrometheusMetricsProvider", StringComparison.Ordinal))
            return Provider is not null;
        // No warning for ZooKeeper's default provider, which only feeds mntr, or for the one that disables metrics.
        if (!Provider.Value.EndsWith(".DefaultMetricsProvider", StringComparison.Ordinal)
            && !Provider.Value.EndsWith(".NullMetricsProvider", StringComparison.Ordinal))
            addNote(
                LogLevel.Warning,
                $"{Provider.Origin}: {Provider.Key}={Provider.Value}: Java classes are not supported. Use "
                + "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider.");
        return false;
    }
}
