using Quorate.Kernel.Scans;

namespace Quorate.Hosts.Embedded;

/// <summary>Answers the administrative queries that arrive on the control socket.</summary>
internal sealed class OperatorQueries(KernelQueries queries, Mailbox<QueuedInput> mailbox, DataFolder folder, StatusCollector collector)
{
    /// <summary>The maximum number of rows in a ranking.</summary>
    public const int RankedMax = 1000;

    private const string ReadMetric = "readlatency", WriteMetric = "updatelatency";

    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1);

    /// <inheritdoc cref="StatusCollector.Status"/>
    public Task<ServerStatus> Status() => collector.Status();

    /// <inheritdoc cref="StatusCollector.Probe"/>
    public Task<ProbeFailure?> Probe(ServerId id, string address) => collector.Probe(id, address);

    /// <inheritdoc cref="StatusCollector.Examine"/>
    public Task<NewcomerStatus> Examine(ServerId id) => collector.Examine(id);

    /// <summary>Ranks the sessions whose id or client address contains <paramref name="search"/>.</summary>
    /// <exception cref="InvalidOperationException">The member serves no reads.</exception>
    public async Task<SessionRanking> RankSessions(SessionOrder order, int count, string search)
    {
        var scan = new SessionScan(order, Math.Clamp(count, 1, RankedMax), search);
        await Run(scan);
        return scan.Take();
    }

    /// <summary>
    /// Ranks the subtrees at and below the path <paramref name="top"/>, regardless of their ACLs. The ranking is empty if that znode does
    /// not exist.
    /// </summary>
    /// <exception cref="InvalidOperationException">The member serves no reads.</exception>
    public async Task<SubtreeRanking> RankSubtrees(SubtreeOrder order, int count, string top)
    {
        var scan = new SubtreeScan(top, order, Math.Clamp(count, 1, RankedMax), seesAll: true);
        await Run(scan);
        return scan.Take();
    }

    /// <summary>
    /// Returns whether the server is serving clients normally, that is, it has joined the cluster and is not in read-only mode.
    /// </summary>
    public Task<bool> Serves() => queries.Ask(static server =>
        server is { State: ServerState.Serving, ServesReads: true, IsJoiner: false, Admin.Mode: not "read-only" });

    /// <summary>
    /// Asks the cluster to stop accepting writes. Returns whether writes are already stopped on this member; callers repeat the request
    /// until they are.
    /// </summary>
    public Task<bool> StopWrites()
    {
        mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.StopWrites));
        return queries.Ask(static server => server.WritesAreStopped);
    }

    /// <summary>Passes a sample of client request statistics to <paramref name="report"/> every second, until canceled.</summary>
    public async Task Watch(Func<TrafficSample, Task> report, CancellationToken cancel)
    {
        var counts = new RequestCounts();
        var last = await queries.Ask(server =>
        {
            queries.Counts.Add(counts);
            return Totals.Of(server);
        });
        try
        {
            while (true)
            {
                await Task.Delay(SampleInterval, cancel);
                var (now, sample) = await queries.Ask(server => Sample(server, last, counts));
                await report(sample);
                last = now;
            }
        }
        finally
        {
            await queries.Ask(_ => queries.Counts.Remove(counts));
        }
    }

    /// <summary>
    /// Returns an error message if the data directory has been moved or deleted; otherwise null. A backup checks this first, because its
    /// snapshot would fail and block all further disk writes.
    /// </summary>
    public string? FindMovedFolder() => Directory.Exists(folder.Path) ? null : folder.FindLost();

    private async Task Run(IScan scan)
    {
        if (!await queries.TryScan(scan, isOfOperator: true, afterPortion: null, CancellationToken.None))
            throw new InvalidOperationException("It is not currently serving clients. Run quorate status to see why.");
    }

    private static (Totals Now, TrafficSample Sample) Sample(Server server, Totals last, RequestCounts counts)
    {
        var now = Totals.Of(server);
        var (clients, paths) = counts.Take();
        var reads = Difference(now.Reads, last.Reads);
        var writes = Difference(now.Writes, last.Writes);
        return (now, new((now.At - last.At).TotalSeconds, reads, writes, server.SessionCount, server.ConnectionCount, clients, paths));
    }

    /// <summary>
    /// Returns the request count and latency since the previous sample, or since the statistics were reset if that happened later.
    /// </summary>
    private static RequestTimes Difference(in LatencySummary now, in LatencySummary last)
    {
        var (count, total) = now.Count < last.Count ? (now.Count, now.Total) : (now.Count - last.Count, now.Total - last.Total);
        return new(count, count == 0 ? 0 : total.TotalMilliseconds / count, now.P99.TotalMilliseconds);
    }

    /// <summary>The cumulative read and write statistics at one point in time.</summary>
    private readonly record struct Totals(Instant At, LatencySummary Reads, LatencySummary Writes)
    {
        public static Totals Of(Server server)
        {
            var values = Metrics.All.Zip(server.ReadMetrics());
            return new(SystemClock.Instant(), Latency(ReadMetric), Latency(WriteMetric));

            LatencySummary Latency(string name) => values.FirstOrDefault(row => row.First.Name == name).Second?.Latency ?? default;
        }
    }
}
