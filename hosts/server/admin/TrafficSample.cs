namespace Quorate.Hosts.Embedded;

/// <summary>A sample of a server's client requests over a short interval.</summary>
/// <remarks>
/// It lists the clients and the znodes with the most requests. The per-znode counts exclude operations inside multi transactions.
/// </remarks>
internal sealed record TrafficSample(
    double Seconds, RequestTimes Reads, RequestTimes Writes, int Sessions, int Connections, IReadOnlyList<RequestCount> Clients,
    IReadOnlyList<RequestCount> Paths);

/// <summary>The count and latencies, in milliseconds, of either the reads or the writes in a traffic sample.</summary>
/// <param name="Count">The number of requests in the sample.</param>
/// <param name="Average">The average latency in the sample.</param>
/// <param name="P99">The 99th percentile latency over the last two to four minutes.</param>
internal sealed record RequestTimes(long Count, double Average, double P99);
