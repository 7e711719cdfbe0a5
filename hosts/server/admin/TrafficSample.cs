namespace Quorate.Hosts.Embedded;

/// <summary>A sample of a server's client requests over a short interval.</summary>
/// <remarks>It lists the clients and the znodes with the most requests. For znodes, requests in transactions do not count.</remarks>
internal sealed record TrafficSample(
    double Seconds, RequestTimes Reads, RequestTimes Writes, int Sessions, int Connections, IReadOnlyList<RequestCount> Clients,
    IReadOnlyList<RequestCount> Paths);

/// <summary>The number of requests of a kind, with their latencies in milliseconds.</summary>
/// <param name="Count">The number of requests in the sample.</param>
/// <param name="Average">The average latency in the sample.</param>
/// <param name="P99">The latency that 99 of 100 requests in the last two to four minutes did not exceed.</param>
internal sealed record RequestTimes(long Count, double Average, double P99);
