using Quorate.Kernel.Admission;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel;

/// <summary>
/// The table of metrics, used by mntr, srst and the hosts' meters. A new counter needs a row here, a field in
/// <see cref="ServerStatistics"/>, and the code that increases it.
/// </summary>
internal static class Metrics
{
    private delegate ref T Field<T>(ServerStatistics statistics);

    /// <summary>All metrics. mntr prints ZooKeeper's in this order, and then Quorate's own.</summary>
    public static IReadOnlyList<Metric> All { get; } =
    [
        Gauge("ephemerals_count", "quorate.znodes.ephemeral", "Ephemeral znodes.", view => view.EphemeralCount),
        // This metric has no OpenTelemetry instrument here, because the host publishes its own count, which includes connections that it
        // has only just accepted.
        Gauge("num_alive_connections", null, "Open client connections.", view => view.ConnectionCount),
        Gauge("outstanding_requests", "quorate.requests.outstanding", "Requests awaiting a reply.", view => view.OutstandingRequests),
        Gauge("znode_count", "quorate.znodes", "Znodes; the root counts twice.", view => view.ZnodeCount + FourLetterWords.RootAliases),
        Gauge("global_sessions", "quorate.sessions", "Open sessions.", view => view.SessionCount),
        Gauge("local_sessions", null, "Sessions known to only one member. Always zero.", _ => 0),
        Gauge("watch_count", "quorate.watches", "Data watches and child watches.", view => view.WatchCount),
        Gauge("approximate_data_size", "quorate.znodes.size", "Size of all paths and data.", view => view.ApproximateDataSize, "By"),
        Gauge("client_memory_bytes", "quorate.clients.memory.used", "Memory used by connections, watches, requests and replies.",
            view => view.ClientMemory.Used, "By", isOwn: true),
        Gauge("client_memory_lasting_bytes", "quorate.clients.memory.lasting", "Memory used by connections and watches.",
            view => view.ClientMemory.Lasting, "By", isOwn: true),
        Gauge("client_memory_limit_bytes", "quorate.clients.memory.limit", "Memory limit for admitting connections and watches.",
            view => view.ClientMemory.Limit, "By", isOwn: true),
        Gauge("uptime", "quorate.uptime", "Time since the server started.", view => Milliseconds(view.Uptime), "ms"),
        new(MetricKind.Ratio, "connection_drop_probability", null, "Share of connections dropped at random. Always 0.", null, _ => new()),

        // Always zero, because a server that hits an unrecoverable error stops.
        new(
            MetricKind.Counter, "unrecoverable_error_count", null, "Unrecoverable errors. Always zero.", null,
            _ => new()),

        Member("quorum_size", "quorate.voters", "Voting members.", ensemble => ensemble.Voters),
        Member("term", "quorate.term", "The latest term known to the member.", ensemble => ensemble.Term.Value, isOwn: true),
        Member(
            "log_lag", "quorate.log.lag", "Lag of the member or its slowest follower, in entries.", ensemble => (long)ensemble.Lag,
            isOwn: true),
        new(
            MetricKind.Counter, "confirmation_rounds", "quorate.confirmations", "Leadership confirmations for this member's clients.",
            null, view => view.Ensemble is { } ensemble ? new((long)ensemble.Rounds) : null)
        {
            IsOwn = true,
        },
        Member(
            "election_timeout_ms", "quorate.election.timeout", "The current election timeout.",
            ensemble => Milliseconds(ensemble.ElectionTimeout), "ms", isOwn: true),
        Autopilot(
            "autopilot_replaced_disks", "quorate.autopilot.replaced", "New disks that autopilot has accepted for the current members.",
            view => view.ReplacedDisks),
        Autopilot(
            "autopilot_pending_members", "quorate.autopilot.pending", "Differences between the membership and this member's file.",
            view => view.PendingMembers),
        Member("learners", "quorate.followers", "The leader's followers and observers.", ensemble => ensemble.Followers, onlyLeader: true),
        Member(
            "synced_followers", "quorate.followers.synced", "Other voters that are in sync.",
            ensemble => ensemble.SyncedFollowers, onlyLeader: true),
        Member(
            "synced_observers", "quorate.observers.synced", "Observers that are in sync.",
            ensemble => ensemble.SyncedObservers, onlyLeader: true),
        Member(
            "synced_non_voting_followers", "quorate.non_members.synced", "Servers that are in sync but are not members.",
            ensemble => ensemble.SyncedNonMembers, onlyLeader: true),
        Member(
            "pending_syncs", "quorate.syncs.pending", "Leadership confirmations that client syncs and pings are waiting for.",
            ensemble => ensemble.PendingSyncs, onlyLeader: true),
        Member(
            "leader_uptime", "quorate.leader.uptime", "Time since the leader was elected.",
            ensemble => Milliseconds(ensemble.LeaderUptime), "ms", onlyLeader: true),
        Sizes("proposal_size", "quorate.log.proposals.size", "Size of a proposed entry.", all => ref all.ProposalSize, onlyLeader: true),

        Summary("latency", "quorate.requests", "Requests, from arrival to reply.", all => all.Requests, MetricKind.Latency),
        Counter("packets_received", "quorate.packets.received", "Frames received from clients.", all => ref all.PacketsReceived),
        Counter("packets_sent", "quorate.packets.sent", "Frames sent to clients.", all => ref all.PacketsSent),
        Counter(
            "bytes_received_count", "quorate.packets.received.size", "Bytes received from clients.", all => ref all.BytesReceived, "By"),
        Counter("response_bytes", "quorate.packets.sent.size", "Bytes sent to clients.", all => ref all.BytesSent, "By"),
        Sizes("client_response_size", "quorate.replies.size", "Reply body size.", all => ref all.ResponseSize),
        Counter("connection_request_count", "quorate.handshakes", "ConnectRequests received.", all => ref all.ConnectRequests),
        Counter(
            "connection_rejected", "quorate.connections.rejected", "Connections rejected because of a limit.",
            all => ref all.ConnectionsRejected),
        Counter(
            "connection_drop_count", "quorate.connections.lost", "Connections lost while their session was open.",
            all => ref all.ConnectionsLost),
        Counter(
            "sessionless_connections_expired", "quorate.handshakes.expired", "Connections closed because their handshake timed out.",
            all => ref all.HandshakesExpired),
        Gauge(
            "admission_queue_delay_ms", "quorate.admission.delay", "Longest current wait among new connections.",
            view => Milliseconds(view.Statistics.Admission.QueueDelay), "ms", isOwn: true),
        Gauge(
            "admission_waiting_connections", "quorate.admission.waiting", "New connections waiting for admission.",
            view => view.Statistics.Admission.Waiting, isOwn: true),
        Counter(
            "admission_abandoned_connections", "quorate.admission.abandoned", "New connections whose clients gave up waiting.",
            all => ref all.ConnectionsAbandoned, isOwn: true),
        Gauge(
            "state_used_bytes", "quorate.state.used", "Tree memory counted against the budget.",
            view => view.StateSize.StateBytes, "By", isOwn: true),
        Limit("state_limit_bytes", "quorate.state.limit", "quorate.maxStateBytes", limits => limits.StateBytes, "By"),
        Limit("data_limit_bytes", "quorate.data.limit", "quorate.maxDataBytes", limits => limits.DataBytes, "By"),
        Limit("znodes_limit", "quorate.znodes.limit", "quorate.maxZnodes", limits => limits.Znodes),
        Limit("sessions_limit", "quorate.sessions.limit", "quorate.maxSessions", limits => limits.Sessions),
        Counter("stale_sessions_expired", "quorate.sessions.expired", "Sessions expired by this leader.", all => ref all.SessionsExpired),
        Counter("auth_failed_count", "quorate.auth.failures", "Failed auth packets.", all => ref all.AuthFailures),
        Gauge("throttled_ops", null, "Requests delayed by ZooKeeper's throttling. Always zero.", _ => 0),
        Counter("outstanding_changes_queued", null, "The same as proposal_count.", all => ref all.Proposals),
        Counter("proposal_count", "quorate.log.proposals", "Entries proposed by this member.", all => ref all.Proposals),
        Counter("commit_count", "quorate.log.commits", "Entries applied by this member.", all => ref all.Commits),
        new(
            MetricKind.Counter, "diff_count", "quorate.syncs.diff", "Followers that caught up using only this member's log.", null,
            view => new(view.Ensemble?.Syncs.Diff ?? 0)),
        new(
            MetricKind.Counter, "snap_count", "quorate.syncs.snapshot", "Followers that caught up from this member's snapshot.", null,
            view => new(view.Ensemble?.Syncs.Snapshot ?? 0)),
        Counter("looking_count", "quorate.elections.begun", "Times that the member was left without a leader.", all => ref all.LeadersLost),
        Counter(
            "connection_revalidate_count", "quorate.handshakes.resumed", "ConnectRequests for an existing session.",
            all => ref all.ResumeRequests),
        Counter(
            "revalidate_count", "quorate.handshakes.forwarded", "ConnectRequests for an existing session forwarded by followers.",
            all => ref all.ForwardedResumes),

        Summary("readlatency", "quorate.reads", "Reads, from arrival to reply; 0 if a read does not have to wait.", all => all.Reads),
        Summary("updatelatency", "quorate.updates", "Writes, from arrival to reply.", all => all.Updates),
        Summary("fsynctime", "quorate.flushes", "Journal flushes (fsync), from request to completion.", all => all.Flushes),
        Summary("snapshottime", "quorate.snapshots", "Snapshots, from first to last byte.", all => all.SnapshotTimes),
        Summary("election_time", "quorate.elections", "Elections, from the loss of the leader to the next one.", all => all.Elections),
    ];

    /// <summary>Reads all metrics, in the order of the table; null for those that do not apply to the server.</summary>
    internal static MetricValue?[] Read(IAdminView view)
    {
        var values = new MetricValue?[All.Count];
        for (var i = 0; i < values.Length; i++)
            values[i] = All[i].Read(view);
        return values;
    }

    /// <summary>Resets all statistics (srst).</summary>
    public static void Reset(ServerStatistics statistics)
    {
        foreach (var metric in All)
            metric.Reset(statistics);
    }

    private static Metric Gauge(
        string name, string? instrument, string description, Func<IAdminView, long> read, string? unit = null, bool isOwn = false) =>
        new(MetricKind.Gauge, name, instrument, description, unit, view => new(read(view))) { IsOwn = isOwn };

    /// <summary>
    /// Defines a gauge for one of the limits on the size of the replicated state. It has no value until a leader has set the limits.
    /// </summary>
    private static Metric Limit(string name, string instrument, string key, Func<StateSize, long> read, string? unit = null) =>
        new(
            MetricKind.Gauge, name, instrument, $"The value of {key} set by the leader.", unit,
            view => view.StateLimits == default ? null : new(read(view.StateLimits)))
        {
            IsOwn = true,
        };

    /// <summary>Defines a gauge that cluster members report, but standalone servers do not.</summary>
    private static Metric Member(
        string name, string instrument, string description, Func<EnsembleStatus, long> read, string? unit = null,
        bool onlyLeader = false, bool isOwn = false) =>
        new(
            MetricKind.Gauge, name, instrument, description, unit,
            view => view.Ensemble is { } ensemble && Applies(view, onlyLeader) ? new(read(ensemble)) : null)
        {
            IsOwn = isOwn,
        };

    /// <summary>Defines a gauge that is reported only when the autopilot is enabled.</summary>
    private static Metric Autopilot(string name, string instrument, string description, Func<IAdminView, long?> read) =>
        new(MetricKind.Gauge, name, instrument, description, null, view => read(view) is { } value ? new(value) : null) { IsOwn = true };

    private static Metric Counter(
        string name, string? instrument, string description, Field<long> field, string? unit = null, bool isOwn = false) =>
        new(MetricKind.Counter, name, instrument, description, unit, view => new(field(view.Statistics)), all => field(all) = 0)
        {
            IsOwn = isOwn,
        };

    private static Metric Sizes(
        string name, string instrument, string description, Field<SizeStatistics> field, bool onlyLeader = false) =>
        new(
            MetricKind.Sizes, name, instrument, description, "By",
            view => Applies(view, onlyLeader) ? new(Sizes: field(view.Statistics)) : null, all => field(all) = default);

    private static Metric Summary(
        string name, string instrument, string description, Func<ServerStatistics, Latencies> latencies,
        MetricKind kind = MetricKind.Summary) =>
        new(
            kind, name, instrument, description, "ms",
            view => new(Latency: latencies(view.Statistics).Summary()), all => latencies(all).Reset());

    private static bool Applies(IAdminView view, bool onlyLeader) => !onlyLeader || view.Mode == "leader";

    private static long Milliseconds(TimeSpan time) => time.Ticks / TimeSpan.TicksPerMillisecond;
}
