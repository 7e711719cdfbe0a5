using System.Diagnostics;

namespace Quorate.Hosts.Http;

/// <summary>
/// Builds the /metrics page in the Prometheus text format. Metric names match those of ZooKeeper's PrometheusMetricsProvider, so that
/// existing dashboards and alerts keep working. Metrics that ZooKeeper lacks begin with quorate_, process_ or dotnet_.
/// </summary>
internal sealed class MetricsPage(ServerOptions options, QuorateServer server)
{
    private const string Type = "text/plain; version=0.0.4; charset=utf-8";
    private const double MillisecondsPerSecond = 1000;
    private const double RatioUnits = 10_000;

    private static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(1);

    // Query the free disk space on a dedicated thread, so that a hung disk cannot block the thread pool that serves HTTP and TLS.
    private readonly CachedLookup<long[]> _space = new(() => HostConnector.OnOwnThread(() => SpaceOf(options)), DiskTimeout);

    /// <summary>The server state that the metrics page shows, captured after the server has loaded its data.</summary>
    /// <param name="IsServing">Whether it serves clients.</param>
    /// <param name="Mode">Its role.</param>
    /// <param name="Leader">The leader as far as this server knows, or null for a standalone server.</param>
    /// <param name="DiskBytes">The size of its files.</param>
    /// <param name="Values">The values of all metrics, in the order of <c>Metrics.All</c>.</param>
    /// <param name="Unconnected">The number of members with which it has no link.</param>
    public sealed record State(
        bool IsServing, string Mode, ServerId? Leader, (long Snapshots, long Journal) DiskBytes, IReadOnlyList<MetricValue?> Values,
        int Unconnected);

    /// <summary>
    /// Captures the given server's metrics, or returns null if it is still loading its data. Must be called on the kernel thread.
    /// </summary>
    public static State? Read(Server server) => server.ReadMetrics() is { Count: > 0 } values
        ? new(
            server is { State: ServerState.Serving, ServesReads: true }, server.Admin.Mode, server.Admin.Ensemble?.Leader,
            server.Admin.DiskBytes, values, server.ReportEnsemble().Members.Count(static member => !member.IsConnected))
        : null;

    /// <summary>Builds the /metrics page.</summary>
    /// <param name="state">The server's metrics, or null if the server is still loading its data or has stopped.</param>
    public async Task<Page> Make(State? state)
    {
        var text = new PrometheusText();
        text.Gauge(
            "quorate_info", "Server version and ID, as labels.", 1, ("version", options.Settings.Version),
            ("id", $"{options.Settings.Id}"));
        text.Gauge(
            "quorate_serving", "1 if the server is serving clients, otherwise 0.",
            state?.IsServing == true && !server.LacksClientPort ? 1 : 0);
        if (state is not null)
            WriteState(text, state);
        WriteProcess(text);
        var space = _space.Get(TimeSpan.Zero, CancellationToken.None);
        if (await Task.WhenAny(space, Task.Delay(2 * DiskTimeout)) == space && await space is [var free, var size])
        {
            text.Gauge("quorate_disk_free_bytes", "Free space on the journal disk or the snapshot disk, whichever is fuller.", free);
            text.Gauge("quorate_disk_size_bytes", "Size of the journal disk or the snapshot disk, whichever is fuller.", size);
        }
        text.Gauge(
            "quorate_storage_problems", "Disk and file problems that put data at risk. See the log for details.",
            server.StorageAlarm.Count);
        text.Gauge(
            "quorate_differing_access", "Connected servers whose access settings differ from this server's. See the log for details.",
            server.AccessAlarm?.Count ?? 0);
        text.Gauge(
            "quorate_rejected_reloads", "Certificates, secrets and user lists whose files changed but were not reloaded.",
            server.Files?.Values.Count(static value => value.Refusal is not null) ?? 0);
        if (server.Files?.FirstExpiry is { } expiry)
            text.Gauge(
                "quorate_certificate_expiry_timestamp_seconds", "Earliest expiry of the server's certificates, as a Unix timestamp.",
                expiry.ToUnixTimeSeconds());
        return new(StatusCodes.Status200OK, Type, text.ToBytes());
    }

    private static void WriteState(PrometheusText text, State state)
    {
        text.Gauge("quorate_role", "Server role, as a label.", 1, ("role", state.Mode));
        if (state.Leader is { } leader)
            text.Gauge("quorate_leader_id", "ID of the leader, or 0 if no leader is known.", leader.Value);
        text.Gauge("quorate_unconnected_members", "Members that this server is not connected to.", state.Unconnected);
        text.Gauge("quorate_snapshot_bytes", "Size of the snapshots on disk.", state.DiskBytes.Snapshots);
        text.Gauge("quorate_journal_bytes", "Size of the journal on disk.", state.DiskBytes.Journal);
        for (var i = 0; i < state.Values.Count; i++)
            if (state.Values[i] is { } value)
                Write(text, Metrics.All[i], value);
    }

    private static void Write(PrometheusText text, Metric metric, MetricValue value)
    {
        var name = metric.Name;
        var about = metric.Description;
        var latency = value.Latency;
        switch (metric.Kind)
        {
            case MetricKind.Counter:
                text.Counter(metric.IsOwn ? $"quorate_{name}_total" : name, about, value.Number);
                break;
            case MetricKind.Gauge when metric is { IsOwn: true, Unit: "ms" }:
                text.Gauge($"quorate_{name[..^"_ms".Length]}_seconds", about, value.Number / MillisecondsPerSecond);
                break;
            case MetricKind.Gauge:
                text.Gauge(metric.IsOwn ? $"quorate_{name}" : name, about, value.Number);
                break;
            case MetricKind.Ratio:
                text.Gauge(name, about, value.Number / RatioUnits);
                break;
            case MetricKind.Sizes:
                text.Gauge($"last_{name}", $"{about} Most recent value.", value.Sizes.Last);
                text.Gauge($"min_{name}", $"{about} Minimum.", value.Sizes.Min);
                text.Gauge($"max_{name}", $"{about} Maximum.", value.Sizes.Max);
                break;
            case MetricKind.Latency:
                text.Gauge($"avg_{name}", $"{about} Average, in milliseconds.", latency.Average.TotalMilliseconds);
                text.Gauge($"min_{name}", $"{about} Minimum, in milliseconds.", latency.Min.TotalMilliseconds);
                text.Gauge($"max_{name}", $"{about} Maximum, in milliseconds.", latency.Max.TotalMilliseconds);
                break;
            case MetricKind.Summary:
                text.Summary(name, $"{about} In milliseconds.", latency);
                break;
        }
    }

    /// <summary>Writes the process metrics (file descriptors, CPU, memory and GC) under their conventional Prometheus names.</summary>
    private static void WriteProcess(PrometheusText text)
    {
        const string Open = "Open file descriptors.", Limit = "Maximum number of open file descriptors (ulimit -n).";
        if (FileDescriptors.InUse is { } used && FileDescriptors.Max is { } max)
        {
            text.Gauge("open_file_descriptor_count", Open, used);
            text.Gauge("max_file_descriptor_count", Limit, max);
            text.Gauge("process_open_fds", Open, used);
            text.Gauge("process_max_fds", Limit, max);
        }
        using var process = Process.GetCurrentProcess();
        text.Counter("process_cpu_seconds_total", "CPU time used by the process.", process.TotalProcessorTime.TotalSeconds);
        text.Gauge("process_resident_memory_bytes", "Resident memory size.", process.WorkingSet64);
        text.Gauge("process_virtual_memory_bytes", "Virtual memory size.", process.VirtualMemorySize64);
        text.Gauge(
            "process_start_time_seconds", "Process start time, as a Unix timestamp.",
            (process.StartTime.ToUniversalTime() - DateTime.UnixEpoch).TotalSeconds);
        text.Counter(
            "dotnet_gc_pause_seconds_total", "Total garbage collection pause time.",
            GC.GetTotalPauseDuration().TotalSeconds);
    }

    /// <summary>
    /// Returns [free bytes, total bytes] for the journal disk or the snapshot disk, whichever is fuller. Returns an empty array if the OS
    /// does not report them.
    /// </summary>
    private static long[] SpaceOf(ServerOptions options) => DiskErrors.ReadOr<long[]>([], () =>
    {
        var drive = ((string[])[options.DataLogDir ?? options.DataDir, options.DataDir])
            .Select(static folder => new DriveInfo(Path.GetFullPath(folder)))
            .MinBy(static drive => (double)drive.AvailableFreeSpace / drive.TotalSize)!;
        return [drive.AvailableFreeSpace, drive.TotalSize];
    });
}
