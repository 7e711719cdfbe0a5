using Quorate.Kernel.Frontend;

namespace Quorate.Kernel;

/// <summary>The form of a metric's value.</summary>
internal enum MetricKind
{
    /// <summary>
    /// A number that only increases. It is reset by the srst command, a restart, or the installation of a snapshot from the leader.
    /// </summary>
    Counter,
    /// <summary>A number that grows and shrinks.</summary>
    Gauge,
    /// <summary>A fractional gauge, stored as an integer number of ten-thousandths.</summary>
    Ratio,
    /// <summary>The last, smallest and largest of a series of sizes.</summary>
    Sizes,
    /// <summary>A summary of latencies, of which ZooKeeper shows only average, minimum and maximum.</summary>
    Latency,
    /// <summary>A full summary of latencies: average, minimum, maximum, count, sum and percentiles.</summary>
    Summary,
}

/// <summary>The definition of one metric in <see cref="Metrics"/>.</summary>
internal sealed class Metric(
    MetricKind kind, string name, string? instrument, string description, string? unit,
    Func<IAdminView, MetricValue?> read, Action<ServerStatistics>? reset = null)
{
    /// <summary>The form of the value.</summary>
    public MetricKind Kind { get; } = kind;

    /// <summary>
    /// The name in ZooKeeper's Prometheus output. mntr adds the prefix zk_. In both outputs, each part of a <see cref="MetricKind.Sizes"/>
    /// or <see cref="MetricKind.Latency"/> has its own line, such as min_latency.
    /// </summary>
    public string Name { get; } = name;

    /// <summary>
    /// The name of the OpenTelemetry instrument, or null if the metric needs none because it is always zero or duplicates another
    /// instrument.
    /// </summary>
    public string? Instrument { get; } = instrument;

    /// <summary>
    /// Whether the metric is specific to Quorate and has no ZooKeeper equivalent. If so, its Prometheus name begins with quorate_.
    /// </summary>
    internal bool IsOwn { get; init; }

    /// <summary>What is measured.</summary>
    public string Description { get; } = description;

    /// <summary>The unit, in the notation of OpenTelemetry: ms, By for bytes, or null for the number of something.</summary>
    public string? Unit { get; } = unit;

    /// <summary>
    /// Returns the current value; null if the metric does not apply to the server, such as a leader metric on a follower.
    /// </summary>
    internal MetricValue? Read(IAdminView view) => read(view);

    /// <summary>Resets the metric for the srst command. Does nothing for metrics that cannot be reset, such as gauges.</summary>
    internal void Reset(ServerStatistics statistics) => reset?.Invoke(statistics);
}

/// <summary>The value of a metric at one moment. Hosts may publish it from any thread.</summary>
/// <param name="Number">The value of a counter, gauge or ratio.</param>
/// <param name="Sizes">The value of <see cref="MetricKind.Sizes"/>.</param>
/// <param name="Latency">The value of <see cref="MetricKind.Latency"/> and <see cref="MetricKind.Summary"/>.</param>
internal sealed record MetricValue(long Number = 0, SizeStatistics Sizes = default, LatencySummary Latency = default);
