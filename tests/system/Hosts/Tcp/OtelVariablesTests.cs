using System.Collections;
using Quorate.Hosts.Embedded;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests where the standard OpenTelemetry variables send metrics, if zoo.cfg names a collector too.</summary>
public sealed class OtelVariablesTests
{
    private const string General = "OTEL_EXPORTER_OTLP_ENDPOINT=http://general";
    private const string Metrics = "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT=http://metrics";

    [Theory]
    [InlineData("general", null, General, "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT=")]
    [InlineData("metrics", null, General, Metrics)]
    [InlineData("metrics", null, Metrics, "OTEL_METRICS_EXPORTER=console, OTLP")]
    [InlineData("own", null, Metrics, "QUORATE_OTLP_ENDPOINT=http://own")]
    [InlineData(null, null, Metrics, "OTEL_METRICS_EXPORTER=None")]
    [InlineData("file", "OTEL_METRICS_EXPORTER", Metrics, "OTEL_METRICS_EXPORTER=prometheus")]
    [InlineData("file", "OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT=collector:4317")]
    [InlineData("general", "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", General, "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT=10.0.0.7:4317")]
    public void The_most_specific_usable_endpoint_wins(string? host, string? warnsOf, params string[] variables)
    {
        using var folder = new TempFolder();
        var file = folder.Write("zoo.cfg", "dataDir=data\nclientPort=2181\nquorate.otlpEndpoint=http://file");
        var environment = new Hashtable(variables.Select(static it => it.Split('=')).ToDictionary(static it => it[0], static it => it[1]));
        var options = new ZooConfig().AddFile(file).AddEnvironment(environment).Build();
        Assert.Equal((host, host == "metrics"), (options.Http?.Otlp?.Host, options.Http is { IsOtlpMetricsUrl: true }));
        var firstWords = options.Notes.Select(static note => note.Text.Split(' ')[0]);
        Assert.Equal(warnsOf, firstWords.SingleOrDefault(static word => word.StartsWith("OTEL_", StringComparison.Ordinal)));
    }
}
