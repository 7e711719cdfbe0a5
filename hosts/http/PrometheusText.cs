using System.Globalization;

namespace Quorate.Hosts.Http;

/// <summary>A writer for the text format of Prometheus, version 0.0.4.</summary>
internal sealed class PrometheusText
{
    private readonly StringBuilder _text = new();

    public byte[] ToBytes() => Encoding.UTF8.GetBytes(_text.ToString());

    /// <summary>Writes a gauge: a metric whose value can go up and down.</summary>
    public void Gauge(string name, string help, double value, params ReadOnlySpan<(string Name, string Value)> labels)
    {
        Family(name, help, "gauge");
        Sample(name, value, labels);
    }

    /// <summary>Writes a counter: a metric whose value only increases.</summary>
    public void Counter(string name, string help, double value)
    {
        Family(name, help, "counter");
        Sample(name, value);
    }

    /// <summary>Writes a summary of latencies, in milliseconds.</summary>
    public void Summary(string name, string help, in LatencySummary latency)
    {
        Family(name, help, "summary");
        Quantile(name, "0.5", latency.P50);
        Quantile(name, "0.9", latency.P90);
        Quantile(name, "0.95", latency.P95);
        Quantile(name, "0.99", latency.P99);
        Quantile(name, "0.999", latency.P999);
        Sample(name + "_sum", latency.Total.TotalMilliseconds);
        Sample(name + "_count", latency.Count);
    }

    private void Quantile(string name, string quantile, TimeSpan value) => Sample(name, value.TotalMilliseconds, ("quantile", quantile));

    private void Family(string name, string help, string type) =>
        _text.Append("# HELP ").Append(name).Append(' ').Append(help).Append('\n')
            .Append("# TYPE ").Append(name).Append(' ').Append(type).Append('\n');

    private void Sample(string name, double value, params ReadOnlySpan<(string Name, string Value)> labels)
    {
        _text.Append(name);
        for (var i = 0; i < labels.Length; i++)
        {
            var escaped = labels[i].Value.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal);
            _text.Append(i == 0 ? '{' : ',').Append(labels[i].Name).Append("=\"").Append(escaped).Append('"');
        }
        if (labels.Length > 0)
            _text.Append('}');
        _text.Append(' ').Append(value.ToString("R", CultureInfo.InvariantCulture)).Append('\n');
    }
}
