using System.Reflection;
using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;

namespace Quorate.Tests.Frontend;

/// <summary>
/// Tests that every field of <c>ServerStatistics</c> has a metric in <c>Metrics.All</c>, and that <c>mntr</c> reports these metrics.
/// </summary>
public class MetricTableTests
{
    private const string OfLeaders = "learners synced_followers synced_observers synced_non_voting_followers pending_syncs leader_uptime "
        + "last_proposal_size min_proposal_size max_proposal_size";

    private static readonly FieldInfo[] Fields = typeof(ServerStatistics).GetFields(BindingFlags.Instance | BindingFlags.Public);

    private readonly ExampleView _view = new()
    {
        Mode = "leader",
        Ensemble = new(new(7), Lag: 8, Rounds: 9, Followers: 2, SyncedFollowers: 1, TimeSpan.FromMilliseconds(650))
        {
            Voters = 3,
            Syncs = (Diff: 6, Snapshot: 9),
            PendingSyncs = 4,
            LeaderUptime = TimeSpan.FromSeconds(5),
        },
    };

    public static TheoryData<string> Counted => [.. Fields.Select(static one => one.Name)];

    [Fact]
    public void Metric_names_are_unique()
    {
        Assert.Distinct(Metrics.All.Select(static metric => metric.Name));
        Assert.Distinct(Metrics.All.Select(static metric => metric.Instrument).OfType<string>());
        Assert.Distinct(Mntr().Select(static line => line.Split('=')[0]));
    }

    [Theory, MemberData(nameof(Counted))]
    public void Every_server_statistic_appears_in_mntr_and_can_be_reset(string name)
    {
        var before = Mntr();
        Count(typeof(ServerStatistics).GetField(name)!);
        Assert.NotEqual(before, Mntr());
        Metrics.Reset(_view.Statistics);
        Assert.Equal(before, Mntr());
    }

    /// <summary>
    /// Monitoring tools depend on these metric names and value formats. The test ignores additional metrics, so new ones may be added
    /// anywhere.
    /// </summary>
    [Fact]
    public void Mntr_metric_names_and_formats_stay_backward_compatible()
    {
        foreach (var field in Fields)
            Count(field);
        string[] expected = """
            version=3.9.4 server_state=leader ephemerals_count=3 num_alive_connections=2 outstanding_requests=3 znode_count=5
            global_sessions=3 local_sessions=0 watch_count=4 approximate_data_size=55
            uptime=23716 connection_drop_probability=0.0 unrecoverable_error_count=0 quorum_size=3 learners=2
            synced_followers=1 pending_syncs=4 leader_uptime=5000 last_proposal_size=20 min_proposal_size=10 max_proposal_size=30
            avg_latency=1.7 min_latency=1 max_latency=2 packets_received=15 packets_sent=11 bytes_received_count=13 response_bytes=9
            last_client_response_size=20 min_client_response_size=10 max_client_response_size=30
            connection_request_count=15 connection_rejected=19 connection_drop_count=15
            sessionless_connections_expired=17 stale_sessions_expired=15 auth_failed_count=12 throttled_ops=0 outstanding_changes_queued=9
            proposal_count=9 commit_count=7 snap_count=9
            avg_readlatency=1.7 min_readlatency=1 max_readlatency=2 cnt_readlatency=3 sum_readlatency=5 p50_readlatency=1
            p95_readlatency=2 p99_readlatency=2 p999_readlatency=2 avg_updatelatency=1.7 min_updatelatency=1 max_updatelatency=2
            cnt_updatelatency=3 sum_updatelatency=5 p50_updatelatency=1 p95_updatelatency=2 p99_updatelatency=2 p999_updatelatency=2
            avg_fsynctime=1.7 min_fsynctime=1 max_fsynctime=2 cnt_fsynctime=3 sum_fsynctime=5 p50_fsynctime=1 p95_fsynctime=2
            p99_fsynctime=2 p999_fsynctime=2 avg_snapshottime=1.7 min_snapshottime=1 max_snapshottime=2 cnt_snapshottime=3
            sum_snapshottime=5 p50_snapshottime=1 p95_snapshottime=2 p99_snapshottime=2 p999_snapshottime=2 avg_election_time=1.7
            min_election_time=1 max_election_time=2 cnt_election_time=3 sum_election_time=5 p50_election_time=1 p95_election_time=2
            p99_election_time=2 p999_election_time=2
            client_memory_bytes=3000 client_memory_lasting_bytes=2000 client_memory_limit_bytes=9000
            term=7 log_lag=8 confirmation_rounds=9 election_timeout_ms=650
            """.ReplaceLineEndings(" ").Split(' ');
        Assert.Equal(expected, Mntr().Intersect(expected));
    }

    /// <summary>ZooKeeper's Nagios check reads only 2,048 bytes.</summary>
    [Fact]
    public void The_first_2048_bytes_of_mntr_have_ZooKeepers_standard_keys_even_with_the_longest_values()
    {
        string[] standard = """
            version server_state avg_latency max_latency min_latency packets_received packets_sent num_alive_connections
            outstanding_requests znode_count watch_count ephemerals_count approximate_data_size open_file_descriptor_count
            max_file_descriptor_count learners synced_followers pending_syncs last_proposal_size max_proposal_size min_proposal_size
            """.ReplaceLineEndings(" ").Split(' ');
        var keys = Mntr("zk_open_file_descriptor_count\t1\nzk_max_file_descriptor_count\t2\n").Select(static line => line.Split('=')[0]);
        var bytes = 0;
        var read = keys.TakeWhile(key => (bytes += $"zk_{key}\t{long.MaxValue}\n".Length) <= 2048);
        Assert.Empty(standard.Except(read));
    }

    [Theory]
    [InlineData("follower", OfLeaders)]
    [InlineData("standalone", "peer_state quorum_size " + OfLeaders + " term log_lag confirmation_rounds election_timeout_ms")]
    public void A_server_omits_metrics_that_do_not_apply_to_it(string mode, string missing)
    {
        var all = Mntr().Select(static line => line.Split('=')[0]).ToArray();
        (_view.Mode, _view.Ensemble) = (mode, mode == "standalone" ? null : _view.Ensemble);
        Assert.Equal(missing.Split(' '), all.Except(Mntr().Select(static line => line.Split('=')[0])));
    }

    /// <summary>
    /// Fills the given statistics field with sample data. A counter is set to the length of its name, a latency statistic gets 1.0, 1.7 and
    /// 2.4 ms, and a size statistic gets 30, 10 and 20 bytes.
    /// </summary>
    private void Count(FieldInfo field)
    {
        switch (field.GetValue(_view.Statistics))
        {
            case long:
                field.SetValue(_view.Statistics, (long)field.Name.Length);
                break;
            case Latencies latencies:
                foreach (var microseconds in (int[])[1000, 1700, 2400])
                    latencies.Add(TimeSpan.FromMicroseconds(microseconds));
                break;
            case SizeStatistics sizes:
                foreach (var size in (int[])[30, 10, 20])
                    sizes.Add(size);
                field.SetValue(_view.Statistics, sizes);
                break;
            case var other:
                Assert.Fail($"{field.Name} is a {other!.GetType()}");
                break;
        }
    }

    /// <summary>Runs <c>mntr</c> and returns its output as <c>name=value</c> lines, without the <c>zk_</c> prefix.</summary>
    private string[] Mntr(string hostLines = "")
    {
        var arena = new Arena();
        Assert.True(
            new FourLetterWords(new() { FourLetterWordsAllowed = ["mntr"], Version = "3.9.4" }, new())
                .TryAnswer(Encoding.UTF8.GetBytes("mntr" + hostLines), _view, new(arena), static _ => true));
        var lines = Encoding.UTF8.GetString(arena.Written).TrimEnd('\n').Split('\n');
        Assert.All(lines, static line => Assert.StartsWith("zk_", line));
        return [.. lines.Select(static line => line[3..].Replace('\t', '='))];
    }
}
