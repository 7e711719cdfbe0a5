namespace Quorate.Kernel;

/// <summary>Defines the server limits. Each property describes what happens when its limit is reached.</summary>
/// <remarks>
/// Every limit that clients can reach has a zoo.cfg key. The others size the peer and disk buffers, and delay work rather than reject it.
/// Per-connection buffer sizes are constants.
/// <para>
/// Limits that can change the result of an entry are set through the log (docs/design.md#settings-in-the-log) and are marked "Replicated".
/// Limits on sockets, TLS and files apply to hosts that use them and are marked as enforced by the host.
/// </para>
/// <para>
/// Tuning limits are internal. Set them through their zoo.cfg keys.
/// </para>
/// </remarks>
public sealed record Limits
{
    /// <summary>The initial read window: how many of a new connection's pipelined reads may be scheduled for answering at once.</summary>
    internal const int InitialReadWindow = 2;

    /// <summary>The largest allowed value of <see cref="FrameBytes"/>.</summary>
    public const int FrameBytesMax = 256 << 20;

    /// <summary>
    /// The maximum peer frame size. It is independent of <see cref="FrameBytes"/> because, during a rolling change of that setting, a
    /// member receives larger entries than it would propose itself.
    /// </summary>
    public const int PeerFrameBytesMax = FrameBytesMax + (1 << 20);

    /// <summary>
    /// Gets or initializes the maximum client frame size in bytes (jute.maxbuffer). A connection that sends a larger frame is closed.
    /// </summary>
    public int FrameBytes { get; init; } = 0xfffff;

    /// <summary>Gets or initializes the maximum number of client connections. Additional connections are closed immediately.</summary>
    public int Connections { get; init; } = 100_000;

    /// <summary>
    /// Gets or initializes the maximum number of connections per address, or 0 for no limit. Additional connections are closed immediately.
    /// Enforced by the host.
    /// </summary>
    public int ConnectionsPerAddress { get; init; } = 60;

    /// <summary>
    /// The maximum number of concurrent client TLS handshakes. At the limit, the oldest handshake is aborted if it is taking too long;
    /// otherwise the new connection waits. Enforced by the host.
    /// </summary>
    internal int TlsHandshakes { get; init; } = 512;

    /// <summary>
    /// The maximum number of concurrent handshakes on the peer port, including those of non-members. At the limit, the oldest handshake is
    /// aborted if it is taking too long; otherwise the new connection is closed. Enforced by the host.
    /// </summary>
    internal int PeerHandshakes { get; init; } = 256;

    /// <summary>
    /// The maximum number of SASL packets that are evaluated concurrently; further packets wait. A limit is needed because a Kerberos call
    /// can block its thread. Enforced by the host.
    /// </summary>
    internal int SaslExchanges { get; init; } = 16;

    /// <summary>The maximum number of connections per HTTP port. Additional ones are closed immediately. Enforced by the host.</summary>
    internal int HttpConnections { get; init; } = 128;

    /// <summary>
    /// The number of file descriptors reserved for data files and peer connections; peers may use at most half of them. A client connection
    /// that would cut into this reserve is closed immediately. Null means an eighth of the process limit, clamped to between 64 and 1024.
    /// Enforced by the host.
    /// </summary>
    internal int? ReservedDescriptors { get; init; }

    /// <summary>
    /// Gets or initializes the maximum number of outstanding requests per connection. At the limit, the server stops reading from the
    /// connection until half have been answered.
    /// </summary>
    public int RequestsPerConnection { get; init; } = 1_000;

    /// <summary>
    /// Gets or initializes the maximum total size of outstanding requests per connection, in bytes. At the limit, the server stops reading
    /// from the connection until half have been answered.
    /// </summary>
    public int RequestBytesPerConnection { get; init; } = 4 << 20;

    /// <summary>
    /// Gets or initializes the maximum number of outstanding requests across all connections. At the limit, the server stops reading from
    /// connections that send more. This limit bounds memory use and is not equivalent to ZooKeeper's globalOutstandingLimit.
    /// </summary>
    public int RequestsOutstanding { get; init; } = 200_000;

    /// <summary>
    /// Gets or initializes this member's client memory budget, in bytes. It covers connections, watches, requests, unread replies and
    /// cached replies, any one of which can use most of it. Near the limit, large reads are delayed and connections with many watches
    /// cannot add more. Capacity remains reserved for new sessions and connections with few watches
    /// (docs/design/flow.md#the-budget-of-clients).
    /// </summary>
    public long ClientBytes { get; init; } = 16L << 30;

    /// <summary>The bytes charged to <see cref="ClientBytes"/> for an idle connection. Set by hosts that use sockets.</summary>
    internal int ConnectionBytes { get; init; }

    /// <summary>
    /// The maximum total size of received but unprocessed requests, in bytes. Over the limit, a connection that sends more is paused until
    /// its queued requests are processed. Enforced by the host.
    /// </summary>
    internal long QueuedRequestBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The soft limit on read reply bytes per connection in one batch. Once it is reached, the connection's remaining reads wait for the
    /// next batch. The same value limits the total size of the sync replies that a batch sends immediately; further syncs are queued like
    /// reads.
    /// </summary>
    internal int AnswerBytesPerBatch { get; init; } = 128 << 10;

    /// <summary>
    /// The maximum read window: how many of a connection's pipelined reads may be scheduled for answering at once, however small their
    /// replies are.
    /// </summary>
    internal int ReadWindowMax { get; init; } = 256;

    /// <summary>
    /// Gets or initializes the maximum size of a multiRead reply, in bytes. Once it is exceeded, the remaining reads in the request fail
    /// with SystemError.
    /// </summary>
    public int MultiReadBytes { get; init; } = 16 << 20;

    /// <summary>
    /// Gets or initializes the maximum total size of the names in a getChildren or getEphemerals reply, in bytes. A longer list fails with
    /// SystemError, because writing it would stall other clients. A long list also fails if it does not fit within
    /// <see cref="ClientBytes"/>.
    /// </summary>
    public int ListBytes { get; init; } = 64 << 20;

    /// <summary>
    /// The size in bytes up to which a list of children or ephemerals is never rejected for lack of memory. A longer list can be returned
    /// only by a standalone getChildren, and only if enough memory is free.
    /// </summary>
    internal int ShortListBytes => (int)Math.Min(ListBytes, Math.Max(FrameBytes, Math.Min(ClientBytes / 20, 16 << 20)));

    /// <summary>The minimum size of a cached child list, in bytes. Only the simulator sets it.</summary>
    internal int CachedListBytes { get; init; } = 1024;

    /// <summary>
    /// The maximum number of lines in the response to a four-letter word that lists connections, sessions or watches. Further lines are
    /// omitted, and a final line gives their number.
    /// </summary>
    internal int ListingLines { get; init; } = 50_000;

    /// <summary>The maximum size of a four-letter word listing, in bytes. Further lines are omitted.</summary>
    internal int ListingBytes { get; init; } = 4 << 20;

    /// <summary>
    /// The limit on client frames delivered per batch. Once it is reached, the remaining connections wait for the next batch.
    /// </summary>
    internal int FramesPerBatch { get; init; } = 512;

    /// <summary>
    /// The maximum number of log entries applied per batch. The rest wait for the next batch, so that other requests can run in between.
    /// </summary>
    internal int EntriesPerBatch { get; init; } = 1024;

    /// <summary>
    /// The limit on CPU work for applying entries in one batch. One unit is one item visited or 64 bytes touched
    /// (docs/design/limits.md#work). At the limit, the remaining entries wait for the next batch.
    /// </summary>
    internal int WorkPerBatch { get; init; } = 1 << 16;

    /// <summary>
    /// The maximum total size of proposed but uncommitted entries, in bytes. Over the limit, the server stops reading from connections that
    /// send writes.
    /// </summary>
    internal long UncommittedBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The minimum size in bytes of the write window, the adaptive limit on writes that a member has proposed but not yet applied
    /// (docs/design/flow.md#the-write-window). Only the simulator changes it.
    /// </summary>
    internal int WriteWindowFloor { get; init; } = 32 << 10;

    /// <summary>
    /// The maximum total size of entries that are acknowledged but not yet flushed, when <see cref="Settings.FlushBeforeReply"/> is false.
    /// Over the limit, replies wait for the flush.
    /// </summary>
    internal long UnflushedBytes { get; init; } = 16L << 20;

    /// <summary>
    /// Gets or initializes the total size of recent entries kept in memory, in bytes. The oldest applied entries are evicted.
    /// </summary>
    public int LogRingBytes { get; init; } = 16 << 20;

    /// <summary>
    /// Gets or initializes the maximum size of a frame that this member sends to its peers, in bytes. Entries, commands and snapshots are
    /// sent in chunks of up to this size. A frame exceeds it only to carry a single entry that was proposed by a member with a higher
    /// limit.
    /// </summary>
    public int PeerFrameBytes { get; init; } = 2 << 20;

    /// <summary>Unacknowledged append frames per follower. At the limit, the leader waits for the follower.</summary>
    internal int InflightFrames { get; init; } = 64;

    /// <summary>
    /// The maximum bytes of unacknowledged entries that the leader sends to one follower. It also limits the proposals that a follower has
    /// forwarded and that the leader has not yet appended.
    /// </summary>
    internal int InflightBytes { get; init; } = 8 << 20;

    /// <summary>
    /// The minimum size in bytes of the replication window, the adaptive limit on entries in transit to one follower
    /// (docs/design/consensus.md#the-replication-window). Only the simulator changes it.
    /// </summary>
    internal int ReplicationWindowFloor { get; init; } = 32 << 10;

    /// <summary>
    /// Gets or initializes the number of recent entries kept in memory. The leader may exceed it by a few hundred small entries of its own.
    /// </summary>
    public int LogRingEntries { get; init; } = 1 << 16;

    /// <summary>Gets or initializes the maximum number of sessions. Additional sessions are rejected. Replicated.</summary>
    public int Sessions { get; init; } = 1_000_000;

    /// <summary>
    /// Gets or initializes the maximum number of watches per connection. A connection that exceeds it is closed. By default, watches are
    /// limited only by memory.
    /// </summary>
    public int WatchesPerConnection { get; init; } = int.MaxValue;

    /// <summary>
    /// Gets or initializes the maximum number of watch notifications per transaction. Once it is exceeded, the remaining watchers are
    /// disconnected. Their sessions survive, and the clients restore their watches. If several watchers receive the same sequence of
    /// events, every event is counted for the first watcher, but each additional watcher adds only one to the count.
    /// </summary>
    public int NotificationsPerTransaction { get; init; } = 250_000;

    /// <summary>
    /// The maximum total size of one transaction's watch events, counting each event once regardless of how many watchers receive it. Over
    /// the limit, the remaining watchers are disconnected, as for <see cref="NotificationsPerTransaction"/>. The same value caps the total
    /// size of delayed events; once it is reached, further events are sent without delay.
    /// </summary>
    internal long NotificationBytesPerTransaction { get; init; } = 32 << 20;

    /// <summary>
    /// Child watch events may be delayed by up to a second if the znode's child list has at least this many bytes, so that watchers reread
    /// a large list less often (docs/design/watches.md#delayed-events).
    /// </summary>
    internal int PacedListBytes { get; init; } = 4096;

    /// <summary>The minimum number of one-shot child watches on a znode for its events to be delayed. Only the simulator sets it.</summary>
    internal int PacedWatchers { get; init; } = 4;

    /// <summary>
    /// The total rate, in bytes per second, at which a znode's watchers may reread its child list before the server delays their watch
    /// events. It is set high so that only real overload causes delays, because they also slow down recipes such as queues, which wait for
    /// each event before making the next change. Only the simulator changes it.
    /// </summary>
    internal int PacedBytesPerSecond { get; init; } = 16 << 20;

    /// <summary>
    /// Limits the cost of checking watchers' read permission for one transaction, counted in entries scanned in long ACLs. Watchers with
    /// the same identities share one check. At the limit, watchers that would need another check are disconnected. Their sessions survive.
    /// </summary>
    internal int AclEntriesPerTransaction { get; init; } = 1_000_000;

    /// <summary>
    /// Gets or initializes the maximum encoded size of a connection's authenticated identities, in bytes. An auth request that would exceed
    /// it fails.
    /// </summary>
    public int IdentityBytes { get; init; } = 16 << 10;

    /// <summary>
    /// Gets or initializes the maximum number of ephemeral znodes per session, all of which are deleted in one transaction. Creating more
    /// fails with QuotaExceeded. Replicated.
    /// </summary>
    public int EphemeralsPerSession { get; init; } = 50_000;

    /// <summary>
    /// Gets or initializes the tree's memory budget, in bytes. It counts all paths and data, 160 bytes per znode, and six times the size of
    /// each distinct ACL. Over the limit, writes that add bytes fail with QuotaExceeded. Replicated.
    /// </summary>
    /// <remarks>
    /// The last 1/32 of the budget is reserved for small ephemeral znodes and containers. The same applies to <see cref="Znodes"/> and
    /// <see cref="DataBytes"/> (docs/design/limits.md#the-reserve).
    /// </remarks>
    public long StateBytes { get; init; } = 24L << 30;

    /// <summary>
    /// Forces a member to free its current tree before it loads a snapshot received from the leader. Normally it does so only if the two
    /// trees do not fit in memory together. Only the simulator sets it.
    /// </summary>
    internal bool HoldsOneState { get; init; }

    /// <summary>Gets or initializes the maximum number of znodes. Creating more fails with QuotaExceeded. Replicated.</summary>
    public int Znodes { get; init; } = 64_000_000;

    /// <summary>
    /// Gets or initializes the maximum total size of all paths and data, in bytes. Over the limit, writes that add bytes fail with
    /// QuotaExceeded. Replicated.
    /// </summary>
    public long DataBytes { get; init; } = 24L << 30;

    /// <summary>
    /// Gets or initializes the maximum path depth; /a/b has depth 2. Creating a deeper znode fails with QuotaExceeded. The limit bounds the
    /// cost of watch events and quota checks, which visit every ancestor of a znode. Replicated.
    /// </summary>
    public int PathDepth { get; init; } = 256;

    /// <summary>Gets or initializes the maximum number of entries per ACL. A longer list fails with InvalidACL. Replicated.</summary>
    public int AclEntries { get; init; } = 1000;

    /// <summary>
    /// Gets or initializes the maximum ACL size in bytes, after auth entries are expanded to the client's identities. A larger list fails
    /// with InvalidACL. Replicated.
    /// </summary>
    public int BytesPerAcl { get; init; } = 1 << 20;

    /// <summary>
    /// Gets or initializes the maximum number of operations per multi. A longer multi is treated as malformed. By default, the only limit
    /// is the frame size. Replicated.
    /// </summary>
    public int MultiOperations { get; init; } = int.MaxValue;

    /// <summary>
    /// The maximum bytes of snapshot data in flight to the disk or to another member. At the limit, writing or sending the snapshot pauses.
    /// </summary>
    internal int SnapshotBytesInFlight { get; init; } = 4 << 20;

    /// <summary>
    /// While a snapshot is being written, znodes that it has not reached yet must be saved before they are modified. This limits the extra
    /// bytes buffered for them when the disk falls behind. At the limit, applying entries pauses.
    /// </summary>
    internal int SnapshotOverflowBytes { get; init; } = Trees.TreeCursor.OverflowBytes;

    /// <summary>
    /// The maximum value of the zxid counter (the low 32 bits). Once it is reached, a new term must begin, which resets the counter.
    /// </summary>
    internal uint ZxidCounter { get; init; } = uint.MaxValue;

    /// <summary>
    /// The initial sequence counter of a new container znode. The simulator raises it to test counter exhaustion. It is not replicated, so
    /// it must be the same on all members.
    /// </summary>
    internal int FirstSequenceNumber { get; init; }

    /// <summary>Checks that the limits are valid and consistent.</summary>
    /// <exception cref="ArgumentException">A limit is invalid or contradicts another. The message names it.</exception>
    internal Limits Validated()
    {
        Demand(FrameBytes is >= 1024 and <= FrameBytesMax, "FrameBytes must be 1024 to 268435456");
        Demand(LogRingBytes >= 4L * FrameBytes, "LogRingBytes must hold at least four frames of FrameBytes");
        Demand(LogRingBytes <= 1 << 30, "LogRingBytes must be at most 1073741824");
        Demand(LogRingBytes >= FrameBytes + (long)IdentityBytes + 1024,
            "LogRingBytes must hold one frame of FrameBytes with IdentityBytes of identities");
        Demand(PeerFrameBytes >= FrameBytes + (long)IdentityBytes + 1024,
            "PeerFrameBytes must hold one frame of FrameBytes with IdentityBytes of identities");
        Demand(InflightFrames >= 1 && InflightBytes >= 1, "InflightFrames and InflightBytes must be at least 1");
        Demand(LogRingEntries is >= 16 and <= 1 << 24, "LogRingEntries must be 16 to 16777216");
        Demand(RequestBytesPerConnection >= FrameBytes, "RequestBytesPerConnection must hold one frame of FrameBytes");
        Demand(ClientBytes >= FrameBytes, "ClientBytes must hold one frame of FrameBytes");
        Demand(WriteWindowFloor >= 1 && ReplicationWindowFloor >= 1, "WriteWindowFloor and ReplicationWindowFloor must be at least 1");
        Demand(UnflushedBytes >= 0, "UnflushedBytes must not be negative");
        Demand(RequestsPerConnection >= 1, "RequestsPerConnection must be at least 1");
        Demand(AnswerBytesPerBatch >= 1 && ReadWindowMax >= InitialReadWindow,
            "AnswerBytesPerBatch must be at least 1, ReadWindowMax at least 2");
        Demand(RequestsOutstanding >= RequestsPerConnection, "RequestsOutstanding must be at least RequestsPerConnection");
        Demand(Connections >= 1 && Sessions >= 1 && Znodes >= 16, "Connections, Sessions and Znodes must be positive");
        Demand(PathDepth >= 8 && AclEntries >= 1 && StateBytes >= 1 && BytesPerAcl >= 64,
            "PathDepth must be at least 8, AclEntries and StateBytes at least 1, BytesPerAcl at least 64");
        Demand(ConnectionsPerAddress >= 0 && TlsHandshakes >= 1 && PeerHandshakes >= 1 && ReservedDescriptors is null or >= 0,
            "ConnectionsPerAddress and ReservedDescriptors must not be negative, TlsHandshakes and PeerHandshakes must be at least 1");
        Demand(SaslExchanges >= 1 && HttpConnections >= 1, "SaslExchanges and HttpConnections must be at least 1");
        Demand(QueuedRequestBytes >= 1 && MultiReadBytes >= 1 && ListBytes >= 1,
            "QueuedRequestBytes, MultiReadBytes and ListBytes must be at least 1");
        Demand(FramesPerBatch >= 1, "FramesPerBatch must be at least 1");
        Demand(EntriesPerBatch >= 1 && WorkPerBatch >= 1 && ListingLines >= 1 && ListingBytes >= 1,
            "EntriesPerBatch, WorkPerBatch, ListingLines and ListingBytes must be at least 1");
        Demand(WatchesPerConnection >= 1 && NotificationsPerTransaction >= 1 && AclEntriesPerTransaction >= 1,
            "WatchesPerConnection, NotificationsPerTransaction and AclEntriesPerTransaction must be at least 1");
        Demand(ZxidCounter >= 16, "ZxidCounter must be at least 16");
        return this;
    }

    private static void Demand(bool holds, string rule)
    {
        if (!holds)
            throw new ArgumentException("Limits: " + rule + ".");
    }
}
