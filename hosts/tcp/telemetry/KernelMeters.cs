using System.Diagnostics.Metrics;

namespace Quorate.Hosts.Tcp;

/// <summary>Publishes the kernel's <see cref="Metrics"/> under the meter "Quorate".</summary>
/// <remarks>
/// The values belong to the kernel thread, but meters are read on other threads. So the kernel thread publishes a copy at most once per
/// second, and once more after the last activity.
/// </remarks>
internal sealed class KernelMeters : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Meter _meter = new("Quorate");
    private volatile IReadOnlyList<MetricValue?> _values = [];
    private Instant _next = Instant.Origin;

    public KernelMeters()
    {
        for (var row = 0; row < Metrics.All.Count; row++)
            if (Metrics.All[row].Instrument is { } name)
                Publish(Metrics.All[row], name, row);
    }

    /// <summary>
    /// When the kernel's metrics are next due to be published; <c>Instant.Never</c> if there has been no input since the last time.
    /// </summary>
    public Instant NextPublish { get; private set; } = Instant.Never;

    /// <summary>Called after each batch. Publishes a fresh copy of the kernel's metrics if one is due. Kernel thread only.</summary>
    public void Served(Server server, Instant now, bool hadInput)
    {
        if (hadInput)
            NextPublish = _next;
        if (now < NextPublish)
            return;
        NextPublish = Instant.Never;
        _values = server.ReadMetrics();
        // There are no metrics during recovery. Do not start the interval then, so that they are published as soon as recovery ends.
        if (_values.Count > 0)
            _next = now + Interval;
    }

    public void Dispose() => _meter.Dispose();

    private void Publish(Metric metric, string name, int row)
    {
        switch (metric.Kind)
        {
            case MetricKind.Counter:
                Counter(name, static value => value.Number, metric.Unit);
                break;
            case MetricKind.Gauge:
                Gauge(name, static value => value.Number);
                break;
            case MetricKind.Ratio:
                Gauge(name, static value => value.Number / 10_000.0);
                break;
            case MetricKind.Sizes:
                Gauge<long>(name, static value => value.Sizes.Last);
                Gauge<long>(name + ".min", static value => value.Sizes.Min);
                Gauge<long>(name + ".max", static value => value.Sizes.Max);
                break;
            case MetricKind.Latency or MetricKind.Summary:
                Counter(name, static value => value.Latency.Count, unit: null);
                Gauge(name + ".p50", static value => value.Latency.P50.TotalMilliseconds);
                Gauge(name + ".p99", static value => value.Latency.P99.TotalMilliseconds);
                Gauge(name + ".p999", static value => value.Latency.P999.TotalMilliseconds);
                Gauge(name + ".max", static value => value.Latency.Max.TotalMilliseconds);
                break;
        }

        void Counter(string part, Func<MetricValue, long> read, string? unit) =>
            _meter.CreateObservableCounter(part, () => Measure(row, read), unit, metric.Description);

        void Gauge<T>(string part, Func<MetricValue, T> read) where T : struct =>
            _meter.CreateObservableGauge(part, () => Measure(row, read), metric.Unit, metric.Description);
    }

    /// <summary>Returns the value of a metric; none until recovery has ended, or while the metric does not apply to the server.</summary>
    private IEnumerable<Measurement<T>> Measure<T>(int row, Func<MetricValue, T> read) where T : struct =>
        _values.ElementAtOrDefault(row) is { } value ? [new(read(value))] : [];
}
