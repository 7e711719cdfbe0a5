namespace Quorate.Hosts.Embedded;

/// <summary>All the kinds of problems that quorate status can report. Situations with the same remedy share a kind.</summary>
/// <remarks>
/// Severity.Error makes quorate status fail, which blocks a rolling restart. Use it only for problems that endanger the next restart or
/// need an operator.
/// </remarks>
internal static class ProblemKinds
{
    // Problems with the cluster as a whole
    public static readonly ProblemKind NoEnsemble = new("no-ensemble", Severity.Error);
    public static readonly ProblemKind CannotJoin = new("cannot-join", Severity.Error);
    public static readonly ProblemKind NotAMember = new("not-a-member", Severity.Error);
    public static readonly ProblemKind EnsemblesMixed = new("ensembles-mixed", Severity.Error);
    public static readonly ProblemKind SingleServerData = new("single-server-data", Severity.Error);
    public static readonly ProblemKind NoMajority = new("no-majority", Severity.Error);
    public static readonly ProblemKind NoLeader = new("no-leader", Severity.Error);
    public static readonly ProblemKind UnknownServer = new("unknown-server", Severity.Error);
    public static readonly ProblemKind LimitReached = new("limit-reached", Severity.Error);
    public static readonly ProblemKind StateNearLimit = new("state-near-limit", Severity.Note);
    public static readonly ProblemKind ClientsNearLimit = new("clients-near-limit", Severity.Note);
    public static readonly ProblemKind ClientsNeedAllMembers = new("clients-need-all-members", Severity.Note);
    public static readonly ProblemKind WritesStopped = new("writes-stopped", Severity.Error);

    // Problems with one member, as observed by the other members
    public static readonly ProblemKind MemberUnreachable = new("member-unreachable", Severity.Error);
    public static readonly ProblemKind NameUnknown = new("name-unknown", Severity.Error);
    public static readonly ProblemKind NameServerSilent = new("name-server-silent", Severity.Error);
    public static readonly ProblemKind MemberConnecting = new("member-connecting", Severity.Error);
    public static readonly ProblemKind HandshakeFailed = new("handshake-failed", Severity.Error);
    public static readonly ProblemKind MemberMisplaced = new("member-misplaced", Severity.Error);
    public static readonly ProblemKind OtherEnsemble = new("other-ensemble", Severity.Error);
    public static readonly ProblemKind OtherDisk = new("other-disk", Severity.Error);
    public static readonly ProblemKind CopiedDirectory = new("copied-directory", Severity.Error);
    public static readonly ProblemKind OlderRelease = new("older-release", Severity.Error);
    public static readonly ProblemKind MemberSilent = new("member-silent", Severity.Error);
    public static readonly ProblemKind ReportMissing = new("report-missing", Severity.Error);
    public static readonly ProblemKind NotServing = new("not-serving", Severity.Error);
    public static readonly ProblemKind LinkMissing = new("link-missing", Severity.Error);
    public static readonly ProblemKind LinkDegraded = new("link-degraded", Severity.Note);
    public static readonly ProblemKind MemberBehind = new("member-behind", Severity.Error);
    public static readonly ProblemKind AddressUnreachable = new("address-unreachable", Severity.Error);

    // Settings
    public static readonly ProblemKind SettingsDiffer = new("settings-differ", Severity.Error);
    public static readonly ProblemKind SecretRejected = new("secret-rejected", Severity.Error);
    public static readonly ProblemKind ClientAddressDiffers = new("client-address-differs", Severity.Error);
    public static readonly ProblemKind ServerLinesDiffer = new("server-lines-differ", Severity.Note);
    public static readonly ProblemKind MembersPending = new("members-pending", Severity.Error);
    public static readonly ProblemKind MembersFileUnusable = new("members-file-unusable", Severity.Error);

    // Disks and folders
    public static readonly ProblemKind DiskSpaceLow = new("disk-space-low", Severity.Error);
    public static readonly ProblemKind DiskFails = new("disk-fails", Severity.Error);
    public static readonly ProblemKind DirectoryHangs = new("directory-hangs", Severity.Error);
    public static readonly ProblemKind DirectoryUnusable = new("directory-unusable", Severity.Error);
    public static readonly ProblemKind DirectoryLost = new("directory-lost", Severity.Error);
    public static readonly ProblemKind WriteFailed = new("write-failed", Severity.Error);
    public static readonly ProblemKind FileSizeLimit = new("file-size-limit", Severity.Error);
    public static readonly ProblemKind FileCorrupt = new("file-corrupt", Severity.Error);
    public static readonly ProblemKind FileMissing = new("file-missing", Severity.Error);
    public static readonly ProblemKind JournalMismatch = new("journal-mismatch", Severity.Error);
    public static readonly ProblemKind MyidChanged = new("myid-changed", Severity.Error);
    public static readonly ProblemKind FilesSetAside = new("files-set-aside", Severity.Error);
    public static readonly ProblemKind ZooKeeperNotRetired = new("zookeeper-not-retired", Severity.Error);

    // Problems with ports, client connections and the audit log
    public static readonly ProblemKind PortUnavailable = new("port-unavailable", Severity.Error);
    public static readonly ProblemKind AddressLost = new("address-lost", Severity.Error);
    public static readonly ProblemKind LoopbackName = new("loopback-name", Severity.Error);
    public static readonly ProblemKind ClientsRejected = new("clients-rejected", Severity.Error);
    public static readonly ProblemKind ClientsWait = new("clients-wait", Severity.Error);
    public static readonly ProblemKind AuditLogStalled = new("audit-log-stalled", Severity.Error);
    public static readonly ProblemKind AuditLinesDropped = new("audit-lines-dropped", Severity.Note);

    // Certificates and secrets
    public static readonly ProblemKind CertificateExpires = new("certificate-expires", Severity.Error);
    public static readonly ProblemKind CertificateRejected = new("certificate-rejected", Severity.Error);
    public static readonly ProblemKind FileNotInUse = new("file-not-in-use", Severity.Error);
    public static readonly ProblemKind FileReadHangs = new("file-read-hangs", Severity.Error);
    public static readonly ProblemKind FileSuperseded = new("file-superseded", Severity.Error);

    // Problems that the next restart would cause
    public static readonly ProblemKind RestartWouldFail = new("restart-would-fail", Severity.Error);
    public static readonly ProblemKind RestartUnchecked = new("restart-unchecked", Severity.Error);
    public static readonly ProblemKind RestartMovesPort = new("restart-moves-port", Severity.Error);
    public static readonly ProblemKind RestartWrongLine = new("restart-wrong-line", Severity.Error);
    public static readonly ProblemKind RestartChangesCertificate = new("restart-changes-certificate", Severity.Error);

    // Stands in for the problems that are hidden from a caller who is not allowed to see the configuration
    public static readonly ProblemKind FurtherProblems = new("further-problems", Severity.Error);
}
