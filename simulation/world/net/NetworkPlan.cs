namespace Quorate.Simulation.Net;

/// <summary>
/// The network's baseline latency and bandwidth, and its rates of random errors. The error rates apply only during the storm phase.
/// </summary>
internal sealed record NetworkPlan
{
    /// <summary>
    /// Whether frames between members are independent datagrams, which can be lost, duplicated and reordered. If false, they travel over a
    /// TCP-like connection, and losing a frame breaks that connection.
    /// </summary>
    public bool Datagrams { get; init; }

    /// <summary>The minimum latency of a frame.</summary>
    public TimeSpan Floor { get; init; } = TimeSpan.FromMicroseconds(200);

    /// <summary>The mean of the random, exponentially distributed latency that is added to <c>Floor</c>.</summary>
    public TimeSpan Tail { get; init; } = TimeSpan.FromMicroseconds(200);

    /// <summary>The throughput of a link in bytes per second.</summary>
    public long BytesPerSecond { get; init; } = 100_000_000;

    /// <summary>
    /// The maximum number of undelivered bytes on a link between members. Exceeding it breaks the connection or, in datagram mode, drops
    /// the frame.
    /// </summary>
    public int Capacity { get; init; } = 8 << 20;

    /// <summary>
    /// The rate of lost frames between members, per million. Unless the network uses datagrams, each loss breaks the connection.
    /// </summary>
    public int Loss { get; init; }

    /// <summary>The rate of duplicated datagrams, per million.</summary>
    public int Duplication { get; init; }

    /// <summary>The rate of datagrams that are delayed so that later ones can overtake them, per million.</summary>
    public int Reordering { get; init; }

    /// <summary>The rate of segments on client connections that break the connection, per million.</summary>
    public int ClientBreaks { get; init; }

    /// <summary>The rate at which a client connection breaks directly after a watch event or a reply to setWatches, per million.</summary>
    public int EventBreaks { get; init; }
}

/// <summary>The latency and bandwidth between two zones. All connections in one direction share the bandwidth.</summary>
internal sealed record ZoneLink(int A, int B, NetworkPlan Plan);
