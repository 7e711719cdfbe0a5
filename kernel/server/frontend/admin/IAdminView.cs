using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>The state of a server that the four-letter words show, and the few things that they can reset.</summary>
internal interface IAdminView
{
    /// <summary>The time of the current step.</summary>
    ClockReading Now { get; }
    /// <summary>The time since the server started.</summary>
    TimeSpan Uptime { get; }
    /// <summary>
    /// Whether the server is serving clients. If not, most four-letter words just report that it is not serving requests.
    /// </summary>
    bool IsServing { get; }
    /// <summary>Whether this member has no leader and serves reads to clients that accept a read-only server.</summary>
    bool IsReadOnly { get; }
    /// <summary>
    /// A message for operators that names the unreachable members, if the server is not serving because it lacks a majority; otherwise
    /// null.
    /// </summary>
    string? Missing { get; }
    /// <summary>The server's mode: standalone, leader, follower, observer or read-only.</summary>
    string Mode { get; }
    /// <summary>The status of this member in its ensemble; null on a standalone server.</summary>
    EnsembleStatus? Ensemble { get; }
    /// <summary>The number of disks that autopilot has replaced for the current members; null without autopilot.</summary>
    long? ReplacedDisks { get; }
    /// <summary>
    /// The number of servers that must be added or removed for the cluster to match the desired-members file, or null if there is no usable
    /// file.
    /// </summary>
    long? PendingMembers { get; }

    /// <summary>The zxid of the last applied transaction.</summary>
    Zxid Zxid { get; }
    /// <summary>The number of znodes, including the root (once) and the system nodes.</summary>
    int ZnodeCount { get; }
    int EphemeralCount { get; }
    /// <summary>The size of all paths and data, in bytes.</summary>
    long ApproximateDataSize { get; }
    int SessionCount { get; }
    StateSize StateSize { get; }
    /// <summary>The limits on the state size, as set by the leader.</summary>
    StateSize StateLimits { get; }
    int ConnectionCount { get; }
    int OutstandingRequests { get; }
    /// <summary>The number of data watches and child watches.</summary>
    int WatchCount { get; }
    ClientMemoryUsage ClientMemory { get; }
    /// <summary>The number of connections with data watches, of paths with data watches, and of data watches.</summary>
    (int Connections, int Paths, int Watches) DataWatches { get; }
    /// <summary>The sizes on disk of the snapshots and of the journal.</summary>
    (long Snapshots, long Journal) DiskBytes { get; }
    ServerStatistics Statistics { get; }
    /// <summary>The state digests at selected earlier zxids, which the hash command prints.</summary>
    DigestLog Digests { get; }

    /// <summary>The value that stmk sets and gtmk returns. It has no other effect. ZooKeeper's initial value is 306.</summary>
    long TraceMask { get; set; }
    void ResetConnectionStatistics();

    // The receiver sorts the items, so the methods below may list them in any deterministic order.

    /// <summary>Lists every connection, including the one that sent the four-letter word.</summary>
    void ListConnections(IAdminListing to);
    /// <summary>Lists every session with its expiry time. Only the leader tracks expiry times, so other members list nothing.</summary>
    void ListSessions(IAdminListing to);
    /// <summary>Lists every ephemeral znode with its session.</summary>
    void ListEphemerals(IAdminListing to);
    /// <summary>Lists every watch on data, including persistent ones, with its session.</summary>
    void ListDataWatches(IAdminListing to);
}

/// <summary>The status of a member in its ensemble.</summary>
/// <param name="Term">The newest term that the member knows.</param>
/// <param name="Lag">
/// The number of committed entries that the member has not applied. On a leader, the number of entries that the slowest linked member
/// lacks, if that is greater.
/// </param>
/// <param name="Rounds">The number of confirmation rounds completed for the member's clients.</param>
/// <param name="Followers">On a leader, the number of linked members, voters and observers.</param>
/// <param name="SyncedFollowers">On a leader, the number of other voters that keep up with the commits.</param>
/// <param name="ElectionTimeout">The current time that the member waits for a leader, or as leader for a majority.</param>
internal readonly record struct EnsembleStatus(
    Term Term, ulong Lag, ulong Rounds, int Followers, int SyncedFollowers, TimeSpan ElectionTimeout)
{
    /// <summary>On a leader, the number of observers that are in sync.</summary>
    public int SyncedObservers { get; init; }
    /// <summary>On a leader, the number of non-members, such as joining servers, that are in sync.</summary>
    public int SyncedNonMembers { get; init; }
    /// <summary>How many times followers have caught up with this member from the log alone, and how many times from a snapshot.</summary>
    public (long Diff, long Snapshot) Syncs { get; init; }
    /// <summary>The number of voting members.</summary>
    public int Voters { get; init; }
    /// <summary>The leader that the member knows, possibly the member itself; 0 without a leader.</summary>
    public ServerId Leader { get; init; }
    /// <summary>On a leader, the number of leadership confirmations that client syncs and pings are waiting for.</summary>
    public int PendingSyncs { get; init; }
    /// <summary>On a leader, the time since it was elected.</summary>
    public TimeSpan LeaderUptime { get; init; }
}
