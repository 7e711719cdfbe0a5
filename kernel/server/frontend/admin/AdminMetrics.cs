namespace Quorate.Kernel.Frontend;

/// <summary>Implements the mntr command, which prints every metric in <see cref="Metrics"/> under its ZooKeeper name.</summary>
internal static class AdminMetrics
{
    /// <summary>Writes all metrics that apply to the server, including the lines that the host has measured.</summary>
    /// <remarks>ZooKeeper's standard keys come first, because its Nagios check reads only 2,048 bytes.</remarks>
    public static void Write(string version, IAdminView view, ReadOnlySpan<byte> hostLines, AdminText text)
    {
        Name(text, "", "version").Add(version).Line();
        Name(text, "", "server_state").Add(view.Mode).Line();
        if (PeerStateOf(view.Mode) is { } state)
            Name(text, "", "peer_state").Add(state).Line();
        text.Add(hostLines);
        WriteTable(view, text, isOwn: false);
        WriteTable(view, text, isOwn: true);
    }

    private static void WriteTable(IAdminView view, AdminText text, bool isOwn)
    {
        foreach (var metric in Metrics.All)
            if (metric.IsOwn == isOwn && metric.Read(view) is { } value)
                Write(text, metric, value);
    }

    /// <summary>Returns ZooKeeper's peer_state value for a serving member. Standalone and read-only servers have none.</summary>
    private static string? PeerStateOf(string mode) => mode switch
    {
        "leader" => "leading - broadcast",
        "follower" => "following - broadcast",
        "observer" => "observing - broadcast",
        _ => null,
    };

    private static void Write(AdminText text, Metric metric, MetricValue value)
    {
        switch (metric.Kind)
        {
            case MetricKind.Counter or MetricKind.Gauge:
                Name(text, "", metric.Name).Add(value.Number).Line();
                break;
            case MetricKind.Ratio:
                Name(text, "", metric.Name).Decimal(value.Number).Line();
                break;
            case MetricKind.Sizes:
                Name(text, "last_", metric.Name).Add(value.Sizes.Last).Line();
                Name(text, "min_", metric.Name).Add(value.Sizes.Min).Line();
                Name(text, "max_", metric.Name).Add(value.Sizes.Max).Line();
                break;
            case MetricKind.Latency:
                Extremes(text, metric.Name, value.Latency);
                break;
            case MetricKind.Summary:
                Extremes(text, metric.Name, value.Latency);
                Distribution(text, metric.Name, value.Latency);
                break;
        }
    }

    private static void Extremes(AdminText text, string name, in LatencySummary latency)
    {
        Name(text, "avg_", name).ExactMilliseconds(latency.Average).Line();
        Name(text, "min_", name).Milliseconds(latency.Min).Line();
        Name(text, "max_", name).Milliseconds(latency.Max).Line();
    }

    private static void Distribution(AdminText text, string name, in LatencySummary latency)
    {
        Name(text, "cnt_", name).Add(latency.Count).Line();
        Name(text, "sum_", name).Milliseconds(latency.Total).Line();
        Name(text, "p50_", name).Milliseconds(latency.P50).Line();
        Name(text, "p95_", name).Milliseconds(latency.P95).Line();
        Name(text, "p99_", name).Milliseconds(latency.P99).Line();
        Name(text, "p999_", name).Milliseconds(latency.P999).Line();
    }

    private static AdminText Name(AdminText text, string part, string name) => text.Add("zk_"u8).Add(part).Add(name).Add("\t"u8);
}
