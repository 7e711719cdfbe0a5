using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>Represents a configured member (a server.N line).</summary>
/// <param name="Id">The N in server.N.</param>
/// <param name="PeerAddress">The address that other members connect to. The kernel only compares and stores it.</param>
/// <param name="ClientAddress">The address that clients connect to, or an empty string if it is unknown.</param>
/// <param name="IsObserver">Whether the member is an observer, which does not vote.</param>
public sealed record EnsembleMember(ServerId Id, string PeerAddress, string ClientAddress = "", bool IsObserver = false);

/// <summary>Defines a server's identity and settings, which are fixed while it is running.</summary>
public sealed record Settings
{
    /// <summary>Gets or initializes this member's ID (ZooKeeper's myid). A standalone server uses 1.</summary>
    public ServerId Id { get; init; } = new(1);

    /// <summary>
    /// Gets or initializes the configured cluster members, including this one, or an empty list for a single-member cluster. The list
    /// bootstraps the cluster. After that, the log determines membership, and the list only supplies addresses to connect to.
    /// </summary>
    public IReadOnlyList<EnsembleMember> Ensemble { get; init; } = [];

    /// <summary>Returns whether this server's own line configures it as an observer.</summary>
    internal bool HasObserverLine() => Ensemble.Exists(line => line.Id == Id && line.IsObserver);

    /// <summary>
    /// Gets or initializes this member's priority, from 0 to 7. The leader transfers leadership to a healthy voter with a higher priority.
    /// </summary>
    public int Priority { get; init; }

    /// <summary>
    /// Gets or initializes a value indicating whether reads wait for a read index, so that they see every write acknowledged by any member
    /// before they started.
    /// </summary>
    public bool LinearizableReads { get; init; }

    /// <summary>Gets or initializes the minimum session timeout that the server grants. ZooKeeper's default is 2 × tickTime.</summary>
    public TimeSpan MinSessionTimeout { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>Gets or initializes the maximum session timeout that the server grants. ZooKeeper's default is 20 × tickTime.</summary>
    public TimeSpan MaxSessionTimeout { get; init; } = TimeSpan.FromSeconds(40);

    /// <summary>
    /// The base value for flow control timeouts: <see cref="MaxSessionTimeout"/>, up to a cap. Some deployments allow session timeouts of
    /// many hours, and without the cap a stalled client could hold memory that others need for that long.
    /// </summary>
    internal TimeSpan FlowControlTimeout => MaxSessionTimeout < FlowControlTimeoutMax ? MaxSessionTimeout : FlowControlTimeoutMax;

    /// <summary>The cap on <see cref="FlowControlTimeout"/>. It equals the maximum session timeout of a default zoo.cfg.</summary>
    internal TimeSpan FlowControlTimeoutMax { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>
    /// Gets or initializes the leader's heartbeat interval. It must not exceed one sixth of <see cref="MinSessionTimeout"/>, because ping
    /// responses may wait for a heartbeat (docs/design/sessions.md#heartbeat-interval).
    /// </summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long a member waits for the response to a ReadIndex round or a session activity report before it sends the next one anyway.
    /// </summary>
    internal TimeSpan PipelineInterval => HeartbeatInterval / 20;

    /// <summary>Gets or initializes the minimum time that a member waits without a leader before starting an election.</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The upper bound of the election timeout, which grows automatically when machines, disks or networks are slow.</summary>
    internal TimeSpan ElectionTimeoutMax => 8 * ElectionTimeout;

    /// <summary>
    /// Gets or initializes how long a member waits without a leader before closing its client connections so that clients try another
    /// member. It must be longer than a normal election, which takes one to two times <see cref="ElectionTimeout"/> plus a few flushes.
    /// </summary>
    public TimeSpan LeaderlessTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The upper bound of the effective <see cref="LeaderlessTimeout"/>, which grows along with the adaptive election timeout.
    /// </summary>
    internal TimeSpan LeaderlessTimeoutMax => LeaderlessTimeout * 5 / 3;

    /// <summary>Gets or initializes the time within which a new connection must send its ConnectRequest.</summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or initializes the maximum interval between checks for expired containers and TTL znodes.</summary>
    public TimeSpan ContainerCheckInterval { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>
    /// Gets or initializes the maximum number of containers and TTL znodes deleted per minute. By default, there is no limit.
    /// </summary>
    public int ContainerDeletesPerMinute { get; init; } = int.MaxValue;

    /// <summary>Gets or initializes the time after which a container that never had a child is deleted; zero disables this.</summary>
    public TimeSpan ContainerNeverUsed { get; init; }

    /// <summary>
    /// Gets or initializes the number of entries between snapshots. For a large tree, the log must also have grown by roughly the size of
    /// the last snapshot. To stagger snapshots, each member takes them up to 25% early, depending on its ID.
    /// </summary>
    public int SnapshotEveryEntries { get; init; } = 100_000;

    /// <summary>Gets or initializes the number of journal bytes after which a snapshot is taken.</summary>
    public long SnapshotEveryBytes { get; init; } = 256L << 20;

    /// <summary>Gets or initializes the number of snapshots to retain.</summary>
    public int SnapshotsKept { get; init; } = 3;

    /// <summary>Gets or initializes the size of a journal segment in bytes.</summary>
    public long SegmentBytes { get; init; } = 64L << 20;

    /// <summary>
    /// Gets or initializes a value indicating whether writes are flushed before they are acknowledged. If <see langword="false"/>
    /// (forceSync=no), a machine or server crash may lose the most recently acknowledged writes.
    /// </summary>
    public bool FlushBeforeReply { get; init; } = true;

    /// <summary>Gets or initializes a value indicating whether clients may create TTL znodes.</summary>
    public bool ExtendedTypes { get; init; } = true;

    /// <summary>Gets or initializes a value indicating whether writes that exceed a hard quota are rejected.</summary>
    public bool EnforceQuota { get; init; }

    /// <summary>Gets or initializes a value indicating whether access control lists are ignored.</summary>
    public bool SkipAcl { get; init; }

    /// <summary>
    /// Gets or initializes a value indicating whether only the superuser may create and delete top-level znodes until an access control
    /// list is set on the root. When enabled, only the superuser may modify /zookeeper and its descendants.
    /// </summary>
    public bool ClosedRoot { get; init; }

    /// <summary>
    /// Gets or initializes a value indicating whether a connection must present a verified identity before sending other requests: a
    /// certificate, a SASL login, the superuser digest, or a digest that <see cref="ClientScheduler{TPorts}.IsListedDigest"/> accepts.
    /// </summary>
    public bool RequiresVerifiedIdentity { get; init; }

    /// <summary>
    /// Gets or initializes a value indicating whether this member agrees to open a closed cluster. A cluster is closed once all members
    /// have <see cref="ClosedRoot"/> and <see cref="RequiresVerifiedIdentity"/>, and then enforces both until all members agree.
    /// </summary>
    public bool OpensCluster { get; init; }

    /// <summary>
    /// Gets or initializes a value indicating whether a member without a leader serves reads to clients that accept a read-only server.
    /// </summary>
    public bool ReadOnlyMode { get; init; }

    /// <summary>Gets or initializes a value indicating whether dynamic reconfiguration is enabled.</summary>
    public bool ReconfigEnabled { get; init; }

    /// <summary>
    /// Gets or initializes the equivalent of ZooKeeper's standaloneEnabled. If <see langword="true"/>, a reconfiguration cannot shrink the
    /// cluster to one voter, which ZooKeeper would treat as a standalone server.
    /// </summary>
    public bool StandaloneEnabled { get; init; } = true;

    /// <summary>Whether this member, when it is the leader, changes members and roles automatically (docs/design/autopilot.md).</summary>
    internal bool Autopilot { get; init; }

    /// <summary>Whether this member, when it is the leader, accepts the empty disk of a member that has lost its data.</summary>
    internal bool AcceptsNewDisks { get; init; } = true;

    /// <summary>
    /// The name of the file that lists the desired cluster members, or null. If it is set, the file controls the membership, and a reconfig
    /// request cannot change members or roles.
    /// </summary>
    internal string? MembersFile { get; init; }

    /// <summary>Whether this server may bootstrap a new cluster from <see cref="Ensemble"/>. Otherwise it can only join one.</summary>
    internal bool MayFoundEnsemble { get; init; } = true;

    /// <summary>
    /// Whether this server's own entry in <see cref="Ensemble"/> was loaded from its data directory, because the configuration has no
    /// server.N line for it.
    /// </summary>
    internal bool IsOwnLineStored { get; init; }

    /// <summary>
    /// How long a server with an empty data directory must run at a member's address before the autopilot accepts it as that member's
    /// replacement.
    /// </summary>
    internal TimeSpan NewDiskStableTime { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Gets or initializes the digest identity (user:base64) with superuser rights, or <see langword="null"/> for none.</summary>
    public string? SuperDigest { get; init; }

    /// <summary>
    /// Gets or initializes a value indicating whether clients can connect over TLS. If so, access control lists may contain x509
    /// identities.
    /// </summary>
    public bool X509Enabled { get; init; }

    /// <summary>Gets or initializes the x509 distinguished name with superuser rights, or <see langword="null"/> for none.</summary>
    public string? SuperX509 { get; init; }

    /// <summary>Whether clients can authenticate with SASL. If so, access control lists may contain sasl identities.</summary>
    internal bool SaslEnabled { get; init; }

    /// <summary>The sasl identities with superuser rights.</summary>
    internal IReadOnlyList<string> SuperSasl { get; init; } = [];

    /// <summary>
    /// Whether a client may continue without a sasl identity after its SASL authentication fails. It has no effect if SASL authentication
    /// is required.
    /// </summary>
    internal bool ServesAfterFailedSasl { get; init; }

    /// <summary>Gets or initializes the hash algorithm for the digest scheme: SHA1 (ZooKeeper's default), SHA256 or SHA512.</summary>
    public string DigestAlgorithm { get; init; } = "SHA1";

    /// <summary>Gets or initializes a value indicating whether the digest scheme accepts credentials.</summary>
    public bool DigestEnabled { get; init; } = true;

    /// <summary>
    /// Gets or initializes the names accepted by the <c>ensemble</c> auth scheme. A connection that sends any other name is closed. An
    /// empty list accepts every name; <see langword="null"/> disables the scheme.
    /// </summary>
    public IReadOnlyList<string>? EnsembleNames { get; init; }

    /// <summary>
    /// Gets or initializes the schemes that a connection must authenticate with before it sends other requests; empty for none.
    /// </summary>
    public IReadOnlyList<string> RequiredSchemes { get; init; } = [];

    /// <summary>Gets or initializes the enabled four-letter words; "*" enables all.</summary>
    public IReadOnlyList<string> FourLetterWordsAllowed { get; init; } = ["srvr"];

    /// <summary>The version reported by srvr, stat, mntr and envi. Clients parse its leading digits.</summary>
    internal string Version { get; init; } = "3.9.5-quorate";

    /// <summary>The output lines of the four-letter word conf, as key=value.</summary>
    internal IReadOnlyList<string> ConfLines { get; init; } = [];

    /// <summary>
    /// Whether the journal is in a separate directory from the snapshots. If not, the four-letter word <c>conf</c> reports their combined
    /// size as both dataDirSize and dataLogSize.
    /// </summary>
    internal bool HasJournalDirectory { get; init; }

    /// <summary>Returns <see cref="ConfLines"/> with the current directory sizes and peer type filled in.</summary>
    /// <param name="mode">
    /// The server's current mode, as <c>srvr</c> reports it. After a reconfig, it may differ from the configured role.
    /// </param>
    /// <param name="diskBytes">The sizes of the files, in bytes.</param>
    internal IReadOnlyList<string> CurrentConfLines(string mode, (long Snapshots, long Journal) diskBytes)
    {
        var allBytes = diskBytes.Snapshots + diskBytes.Journal;
        var (dataBytes, logBytes) = HasJournalDirectory ? diskBytes : (allBytes, allBytes);
        return new List<string>(ConfLines).ConvertAll(line => line switch
        {
            "dataDirSize=0" => FormattableString.Invariant($"dataDirSize={dataBytes}"),
            "dataLogSize=0" => FormattableString.Invariant($"dataLogSize={logBytes}"),
            "peerType=0" when mode is "observer" => "peerType=1",
            "peerType=1" when mode is not ("observer" or "read-only") => "peerType=0",
            _ => line,
        });
    }

    /// <summary>The output lines of the four-letter word envi after zookeeper.version, as key=value.</summary>
    internal IReadOnlyList<string> EnviLines { get; init; } = [];

    /// <summary>
    /// The end of the period in which a migration from ZooKeeper can be rolled back without losing sessions. Until then, new sessions get
    /// ZooKeeper-compatible passwords, which anyone can compute. Only the leader's clock and its value of this setting matter.
    /// </summary>
    internal WallTime RollbackWindowEnd { get; init; }

    /// <summary>
    /// Whether the server keeps <see cref="Server.Readiness"/> up to date for the host. This can cost a follower extra requests to the
    /// leader.
    /// </summary>
    internal bool TracksReadiness { get; init; }

    /// <summary>
    /// Whether the server starts by replaying the transaction log of a running ZooKeeper cluster, in order to take over from it later. Its
    /// data directory must have been imported for that purpose.
    /// </summary>
    internal bool FollowsZooKeeper { get; init; }

    /// <summary>The newest format version that the server accepts in data directories and from peers. Tests raise it.</summary>
    internal uint NewestFormat { get; init; } = FormatVersion.Newest;

    /// <summary>Returns the member ID, omitting secrets.</summary>
    public override string ToString() => $"Settings {{ Id = {Id} }}";

    /// <summary>Checks that the settings are valid and consistent.</summary>
    /// <exception cref="ArgumentException">A setting is invalid or contradicts another. The message names it.</exception>
    internal Settings Validated()
    {
        Demand(Id.Value >= 1, "Id must be 1 to 255");
        Demand(Priority is >= 0 and <= 7, "Priority must be 0 to 7");
        Demand(Ensemble.Count == 0 || Ensemble.Exists(member => member.Id == Id), $"Ensemble does not include this member, {Id}");
        Demand(MinSessionTimeout > TimeSpan.Zero && MinSessionTimeout <= MaxSessionTimeout,
            "MinSessionTimeout must be positive and at most MaxSessionTimeout");
        Demand(MaxSessionTimeout <= TimeSpan.FromMilliseconds(int.MaxValue), "MaxSessionTimeout must fit in 31 bits of milliseconds");
        Demand(HeartbeatInterval > TimeSpan.Zero && HeartbeatInterval * 6 <= MinSessionTimeout,
            "HeartbeatInterval must be positive and at most a sixth of MinSessionTimeout");
        Demand(ElectionTimeout > HeartbeatInterval, "ElectionTimeout must be longer than HeartbeatInterval");
        Demand(LeaderlessTimeout >= 2 * ElectionTimeout, "LeaderlessTimeout must be at least twice ElectionTimeout");
        Demand(ContainerCheckInterval > TimeSpan.Zero, "ContainerCheckInterval must be positive");
        Demand(SnapshotEveryEntries >= 1 && SnapshotEveryBytes >= 1 && SnapshotsKept >= 1,
            "SnapshotEveryEntries, SnapshotEveryBytes and SnapshotsKept must be at least 1");
        Demand(SegmentBytes >= 4096, "SegmentBytes must be at least 4096");
        return this;
    }

    private static void Demand(bool holds, string rule)
    {
        if (!holds)
            throw new ArgumentException("Settings: " + rule + ".");
    }
}
