namespace Quorate.Hosts.Embedded;

/// <summary>Options of the HTTP ports for operators. The command quorate opens them (hosts/http).</summary>
internal sealed record HttpOptions
{
    /// <summary>The address for commands, metrics and health; null for none.</summary>
    public ListenAddress? Admin { get; init; }

    /// <summary>The address for metrics and health only; null for none.</summary>
    public ListenAddress? Metrics { get; init; }

    /// <summary>Whether the web console opens on some free port on loopback, although no key has asked for it.</summary>
    public bool HasDefaultConsole { get; init; }

    public string CommandPath { get; init; } = "/commands";

    /// <summary>Further DNS names under which the page and the commands may be requested.</summary>
    public IReadOnlyList<string> HostNames { get; init; } = [];

    /// <summary>How long a connection may be idle.</summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Where to send the metrics by OTLP; null for nowhere.</summary>
    public Uri? Otlp { get; init; }
}
