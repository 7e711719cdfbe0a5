using System.Collections;

namespace Quorate.Hosts.Embedded;

/// <summary>The standard OpenTelemetry variables that decide whether metrics are exported, and where to.</summary>
/// <remarks>Platforms inject these variables for other programs too, so an unusable value does not stop the server.</remarks>
internal static class OtelVariables
{
    /// <summary>The configuration key for the same purpose.</summary>
    public const string Key = "quorate.otlpEndpoint";

    public const string ExpectedUrl = "expected a URL such as http://collector:4318";

    private const string Exporters = "OTEL_METRICS_EXPORTER";
    private const string MetricsEndpoint = "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";

    /// <summary>Applies the variables. Returns whether they override a value of <see cref="Key"/> from an earlier source.</summary>
    public static bool Apply(IDictionary variables, HttpOptionsBuilder http, Action<LogLevel, string> addNote)
    {
        var exporters = (ValueOf(Exporters) ?? "otlp").ToLowerInvariant().Split(',', StringSplitOptions.TrimEntries);
        if (exporters is ["none"])
            return true;
        if (!exporters.Contains("otlp"))
        {
            addNote(LogLevel.Warning, $"{Exporters} lacks otlp, so the OTEL_* endpoints are ignored. Set it to otlp or none.");
            return false;
        }
        foreach (var name in (string[])[MetricsEndpoint, Endpoint])
        {
            if (ValueOf(name) is not { } text)
                continue;
            if (ParseUrl(text) is { } url)
            {
                http.Options = http.Options with { Otlp = url, IsOtlpMetricsUrl = name == MetricsEndpoint };
                return true;
            }
            addNote(LogLevel.Warning, $"{name} is ignored: {ExpectedUrl}.");   // The value may contain a password.
        }
        return false;

        string? ValueOf(string name) => (variables[name] as string)?.Trim() is { Length: > 0 } value ? value : null;
    }

    /// <summary>Parses an HTTP or HTTPS URL. Returns null for any other text.</summary>
    public static Uri? ParseUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https" ? url : null;
}
