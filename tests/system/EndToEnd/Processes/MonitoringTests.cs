using System.Net;
using System.Text.Json;
using Quorate.Tests.EndToEnd.Foreign;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Tests the alert rules and the Grafana dashboard queries in hosts/deploy with a real Prometheus.</summary>
[Slow]
public sealed class MonitoringTests
{
    private static readonly string Folder = Path.Combine(DotnetCommand.Root, "hosts", "deploy");

    /// <summary>The keys of /commands/monitor that Zabbix's template "Zookeeper by HTTP" reads.</summary>
    private static readonly string[] ZabbixKeys = """
        server_state uptime version approximate_data_size max_file_descriptor_count open_file_descriptor_count outstanding_requests
        commit_count diff_count snap_count looking_count num_alive_connections global_sessions local_sessions connection_drop_count
        connection_rejected connection_revalidate_count revalidate_count max_latency min_latency avg_latency znode_count ephemerals_count
        watch_count packets_sent packets_received bytes_received_count avg_election_time cnt_election_time avg_fsynctime cnt_fsynctime
        avg_snapshottime cnt_snapshottime pending_syncs quorum_size synced_followers synced_non_voting_followers synced_observers learners
        """.Split([' ', '\n']);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Alert_rules_pass_their_tests()
    {
        Tools.NeedPrometheus();
        var (code, output) =
            await PrometheusProcess.PromTool("", Cancel, "test", "rules", Path.Combine(Folder, "prometheus-alerts.test.yml"));
        Assert.True(code == 0, output);
    }

    [Fact]
    public async Task The_dashboard_shows_data_and_a_dead_member_raises_an_alert()
    {
        Tools.NeedPrometheus();
        await using var trio = Trio.OfQuorate(("admin.enableServer", "true"));
        var ports = new Dictionary<ServerProcess, int>();
        foreach (var member in trio.Members)
            member.Configure("admin.serverPort", $"{ports[member] = ServerProcess.FreePort()}");
        await trio.Start(Cancel);

        // Shortens the alert's one-minute delay.
        var rules = (await File.ReadAllTextAsync(Path.Combine(Folder, "prometheus-alerts.yml"), Cancel))
            .Replace("for: 1m", "for: 1s", StringComparison.Ordinal);
        using var prometheus = new PrometheusProcess("quorate", ports.Values.Select(static port => $"127.0.0.1:{port}"), rules);
        var missing = await DashboardQueries();
        Assert.True(missing.Count > 20);
        await trio.Until(
            async () =>
            {
                foreach (var query in missing.ToArray())
                    if ((await prometheus.Query(query, Cancel)).Count > 0)
                        missing.Remove(query);
                return missing.Count == 0;
            },
            "each query of the dashboard finds something", Cancel);
        // Wait instead of asserting: on a busy machine a scrape can time out, and the member then counts as down until the next scrape.
        await trio.Until(
            async () => (await prometheus.Query("ALERTS{alertstate=\"firing\"}", Cancel)).Count == 0,
            "no alert fires while all members run", Cancel);
        await trio.Until(async () => (await prometheus.Query("leader_uptime", Cancel)).Count == 1, "a single member leads", Cancel);
        await trio.Until(async () => (await prometheus.Query("quorum_size == 3", Cancel)).Count == 3, "all members report", Cancel);

        using var client = new HttpClient();
        await trio.Until(
            async () =>
            {
                var monitor = new Uri($"http://127.0.0.1:{ports[await trio.Leader(Cancel)]}/commands/monitor");
                using var values = JsonDocument.Parse(await client.GetStringAsync(monitor, Cancel));
                return ZabbixKeys.All(key => values.RootElement.TryGetProperty(key, out _));
            },
            "the leader has each key that Zabbix reads", Cancel);

        var leader = await trio.Leader(Cancel);
        await leader.Kill();
        await trio.Until(
            async () => (await prometheus.Query("ALERTS{alertname=\"QuorateMemberDown\", alertstate=\"firing\"}", Cancel))
                .Any(alert => alert["instance"] == $"127.0.0.1:{ports[leader]}"),
            "the alert fires", Cancel);
        await trio.Until(
            async () => (await prometheus.Query("increase(election_time_count[1m]) > 0", Cancel)).Count > 0, "an election shows", Cancel);

        var others = trio.Others(leader);
        await others[0].Kill();
        var ready = new Uri($"http://127.0.0.1:{ports[others[1]]}/readyz");
        await trio.Until(
            async () =>
            {
                using var answer = await client.GetAsync(ready, Cancel);
                return answer.StatusCode == HttpStatusCode.ServiceUnavailable
                    && (await answer.Content.ReadAsStringAsync(Cancel)).StartsWith("A majority is missing: ", StringComparison.Ordinal);
            },
            "the last member says what is missing", Cancel);
    }

    /// <summary>Returns the PromQL queries of all Grafana dashboard panels, with Grafana's variables replaced by concrete values.</summary>
    private static async Task<List<string>> DashboardQueries()
    {
        using var dashboard = JsonDocument.Parse(await File.ReadAllTextAsync(Path.Combine(Folder, "grafana-dashboard.json"), Cancel));
        return
        [
            .. from panel in dashboard.RootElement.GetProperty("panels").EnumerateArray()
               where panel.TryGetProperty("targets", out _)
               from target in panel.GetProperty("targets").EnumerateArray()
               select target.GetProperty("expr").GetString()!.Replace("$job", "quorate", StringComparison.Ordinal)
                   .Replace("$__rate_interval", "10s", StringComparison.Ordinal),
        ];
    }
}
