using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>A configured member (a server.N line).</summary>
/// <param name="Id">The N of the line.</param>
/// <param name="PeerAddress">The address for other members. The kernel only compares and stores it.</param>
/// <param name="ClientAddress">The address for clients; empty if unknown.</param>
/// <param name="IsObserver">Whether the member is an observer, which does not vote.</param>
public sealed record EnsembleMember(ServerId Id, string PeerAddress, string ClientAddress = "", bool IsObserver = false);

/// <summary>The identity and the settings of a server. They do not change while it runs.</summary>
public sealed record Settings
{
    /// <summary>This member's id (ZooKeeper's myid); 1 on a server of one member.</summary>
    public ServerId Id { get; init; } = new(1);

    /// <summary>
    /// The configured members of the ensemble, including this member; empty for an ensemble of one. They bootstrap the ensemble. Afterwards
    /// the log determines the members, and this list only provides addresses to connect to.
    /// </summary>
    public IReadOnlyList<EnsembleMember> Ensemble { get; init; } = [];

    /// <summary>The priority of this member, 0 to 7. A leader hands the leadership over to a healthy voter with a higher one.</summary>
    public int Priority { get; init; }

    /// <summary>Whether reads wait for a read index, so that they see every write acknowledged by any member before they started.</summary>
    public bool LinearizableReads { get; init; }

    /// <summary>The smallest session timeout granted. ZooKeeper's default is 2 × tickTime.</summary>
    public TimeSpan MinSessionTimeout { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>The largest session timeout granted. ZooKeeper's default is 20 × tickTime.</summary>
    public TimeSpan MaxSessionTimeout { get; init; } = TimeSpan.FromSeconds(40);

    /// <summary>
    /// The longest session timeout that waits for client memory allow for. Some systems set <see cref="MaxSessionTimeout"/> to many hours,
    /// and no client should wait for another for that long.
    /// </summary>
    internal TimeSpan FlowControlTimeout => MaxSessionTimeout < FlowControlTimeoutMax ? MaxSessionTimeout : FlowControlTimeoutMax;

    /// <summary>The limit of <see cref="FlowControlTimeout"/>: the longest session timeout of a default zoo.cfg.</summary>
    internal TimeSpan FlowControlTimeoutMax { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>
    /// The interval between heartbeats of the leader. At most a sixth of <see cref="MinSessionTimeout"/>, because pongs may wait for a
    /// heartbeat (docs/design/sessions.md#heartbeat-interval).
    /// </summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The time after which the next confirmation round or touch report does not wait for the last response.</summary>
    internal TimeSpan PipelineInterval => HeartbeatInterval / 20;

    /// <summary>The minimum time without a leader after which a member starts an election.</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The largest adaptive election timeout, for slow machines, disks or networks: eight times the configured one.</summary>
    internal TimeSpan ElectionTimeoutMax => 8 * ElectionTimeout;

    /// <summary>
    /// The time without a leader after which a member closes its client connections, so that clients try another member. It must be longer
    /// than an ordinary election, which takes one to two <see cref="ElectionTimeout"/> and a few flushes.
    /// </summary>
    public TimeSpan LeaderlessTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>The limit to which <see cref="LeaderlessTimeout"/> grows with the election timeout.</summary>
    internal TimeSpan LeaderlessTimeoutMax => LeaderlessTimeout * 5 / 3;

    /// <summary>The time within which a new connection must send its ConnectRequest.</summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The longest interval between checks for expired containers and TTL znodes.</summary>
    public TimeSpan ContainerCheckInterval { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The largest number of containers and TTL znodes deleted per minute. By default there is no limit.</summary>
    public int ContainerDeletesPerMinute { get; init; } = int.MaxValue;

    /// <summary>The time after which a container that never had a child is deleted; zero disables this.</summary>
    public TimeSpan ContainerNeverUsed { get; init; }

    /// <summary>
    /// The number of entries after which a snapshot is taken. If the tree is large, the log must also have grown by about the size of the
    /// last snapshot. Depending on its id, a member takes it up to a quarter earlier, so that members do so at different times.
    /// </summary>
    public int SnapshotEveryEntries { get; init; } = 100_000;

    /// <summary>The number of journal bytes after which a snapshot is taken.</summary>
    public long SnapshotEveryBytes { get; init; } = 256L << 20;

    /// <summary>The number of snapshots kept.</summary>
    public int SnapshotsKept { get; init; } = 3;

    /// <summary>The size of a journal segment in bytes.</summary>
    public long SegmentBytes { get; init; } = 64L << 20;

    /// <summary>
    /// Whether writes are flushed before they are acknowledged. If false (forceSync=no), a crash of the computer or of the server may lose
    /// the last acknowledged writes.
    /// </summary>
    public bool FlushBeforeReply { get; init; } = true;

    /// <summary>Whether clients may create TTL znodes.</summary>
    public bool ExtendedTypes { get; init; } = true;

    /// <summary>Whether writes that exceed a hard quota are refused.</summary>
    public bool EnforceQuota { get; init; }

    /// <summary>Whether access control lists are ignored.</summary>
    public bool SkipAcl { get; init; }

    /// <summary>
    /// Whether only the super user may create and delete znodes directly below the root, until the root gets an access control list of its
    /// own. Only the super user may then change /zookeeper and the znodes below it.
    /// </summary>
    public bool ClosedRoot { get; init; }

    /// <summary>
    /// Whether a connection needs a verified identity before it sends other requests: a certificate, a SASL login, the digest of the super
    /// user, or a digest that <see cref="ClientScheduler{TPorts}.IsListedDigest"/> accepts.
    /// </summary>
    public bool RequiresVerifiedIdentity { get; init; }

    /// <summary>Whether a member without a leader serves reads to clients that accept a read-only server.</summary>
    public bool ReadOnlyMode { get; init; }

    /// <summary>Whether reconfig is enabled.</summary>
    public bool ReconfigEnabled { get; init; }

    /// <summary>
    /// ZooKeeper's standaloneEnabled. If true, a reconfig cannot leave a single voter, because in ZooKeeper that would be a standalone
    /// server.
    /// </summary>
    public bool StandaloneEnabled { get; init; } = true;

    /// <summary>Whether this member, while it leads, changes the membership by itself (docs/design/autopilot.md).</summary>
    internal bool Autopilot { get; init; }

    /// <summary>The name of the file with the wanted members; null for none. With one, no reconfig changes members or roles.</summary>
    internal string? MembersFile { get; init; }

    /// <summary>Whether this server may start a new ensemble of <see cref="Ensemble"/>. Otherwise it can only join one.</summary>
    internal bool MayFoundEnsemble { get; init; } = true;

    /// <summary>Whether this server's line in <see cref="Ensemble"/> is from its data directory: the configuration has none.</summary>
    internal bool IsOwnLineStored { get; init; }

    /// <summary>The time for which an empty server must run at the address of a member before the autopilot accepts it.</summary>
    internal TimeSpan NewDiskStableTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The shortest time between two new disks that the autopilot accepts for one member.</summary>
    internal TimeSpan ReplacementInterval { get; init; } = TimeSpan.FromHours(1);

    /// <summary>The digest identity (user:base64) with superuser rights; null for none.</summary>
    public string? SuperDigest { get; init; }

    /// <summary>Whether clients can connect over TLS. If so, access control lists may contain x509 identities.</summary>
    public bool X509Enabled { get; init; }

    /// <summary>The x509 distinguished name with superuser rights; null for none.</summary>
    public string? SuperX509 { get; init; }

    /// <summary>Whether clients can authenticate with SASL. If so, access control lists may contain sasl identities.</summary>
    internal bool SaslEnabled { get; init; }

    /// <summary>The sasl identities with superuser rights.</summary>
    internal IReadOnlyList<string> SuperSasl { get; init; } = [];

    /// <summary>Whether a client whose SASL exchange fails is served without a sasl identity, unless that is required.</summary>
    internal bool ServesAfterFailedSasl { get; init; }

    /// <summary>The hash of the digest scheme: SHA1 (ZooKeeper's default), SHA256 or SHA512.</summary>
    public string DigestAlgorithm { get; init; } = "SHA1";

    /// <summary>Whether the digest scheme accepts credentials.</summary>
    public bool DigestEnabled { get; init; } = true;

    /// <summary>
    /// The accepted names for the auth scheme ensemble. A connection that sends another name is closed. An empty list accepts every name;
    /// null disables the scheme.
    /// </summary>
    public IReadOnlyList<string>? EnsembleNames { get; init; }

    /// <summary>The schemes that a connection must authenticate with before it sends other requests; empty for none.</summary>
    public IReadOnlyList<string> RequiredSchemes { get; init; } = [];

    /// <summary>The enabled four-letter words; "*" enables all.</summary>
    public IReadOnlyList<string> FourLetterWordsAllowed { get; init; } = ["srvr"];

    /// <summary>The version reported by srvr, stat, mntr and envi. Clients parse its leading digits.</summary>
    internal string Version { get; init; } = "3.9.5-quorate";

    /// <summary>The output lines of the four-letter word conf, as key=value.</summary>
    internal IReadOnlyList<string> ConfLines { get; init; } = [];

    /// <summary>Returns these lines for a mode as in srvr. A reconfig may have changed the role of the server line.</summary>
    internal IReadOnlyList<string> ConfLinesIn(string mode)
    {
        if (mode is "read-only")
            return ConfLines;
        var peerType = mode is "observer" ? "peerType=1" : "peerType=0";
        return new List<string>(ConfLines).ConvertAll(line => line is "peerType=0" or "peerType=1" ? peerType : line);
    }

    /// <summary>The output lines of the four-letter word envi after zookeeper.version, as key=value.</summary>
    internal IReadOnlyList<string> EnviLines { get; init; } = [];

    /// <summary>
    /// The end of the rollback window. Until then new sessions get the passwords that ZooKeeper accepts, so that they survive an export.
    /// Everybody can compute these passwords. The clock and the setting of the leader count.
    /// </summary>
    internal WallTime RollbackWindowEnd { get; init; }

    /// <summary>Whether the host reports <see cref="Server.Readiness"/>, for which a follower may have to ask the leader.</summary>
    internal bool TracksReadiness { get; init; }

    /// <summary>Whether the server begins by following ZooKeeper, on a folder that was imported for that.</summary>
    internal bool FollowsZooKeeper { get; init; }

    /// <summary>The newest format version of folders and members that the server accepts. Tests raise it.</summary>
    internal uint NewestFormat { get; init; } = FormatVersion.Newest;

    /// <summary>Returns the member, and no secret.</summary>
    public override string ToString() => $"Settings {{ Id = {Id} }}";

    /// <summary>Checks that the settings are valid and consistent.</summary>
    /// <exception cref="ArgumentException">A setting is invalid or contradicts another. The message names it.</exception>
    internal Settings Validated()
    {
        Demand(Id.Value >= 1, "Id must be 1 to 255");
        Demand(Priority is >= 0 and <= 7, "Priority must be 0 to 7");
        Demand(Ensemble.Count == 0 || Ensemble.Exists(member => member.Id == Id), $"Ensemble does not name this member, {Id}");
        Demand(MinSessionTimeout > TimeSpan.Zero && MinSessionTimeout <= MaxSessionTimeout,
            "MinSessionTimeout must be positive and at most MaxSessionTimeout");
        Demand(MaxSessionTimeout <= TimeSpan.FromMilliseconds(int.MaxValue), "MaxSessionTimeout must fit into 31 bits of milliseconds");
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
