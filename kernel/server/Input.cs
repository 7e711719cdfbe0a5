namespace Quorate.Kernel;

/// <summary>Specifies the kind of server input.</summary>
public enum InputKind : byte
{
    /// <summary>Time has passed. The first tick starts the server.</summary>
    Tick,
    /// <summary>A frame from another member; <see cref="Input.Subject"/> is its ID.</summary>
    PeerFrame,
    /// <summary>The connection to another member is established; <see cref="Input.Subject"/> is its ID.</summary>
    PeerConnected,
    /// <summary>The connection to another member is closed. Frames in flight are lost.</summary>
    PeerDisconnected,
    /// <summary>A client connected; the bytes are its <see cref="ClientOrigin"/>.</summary>
    ClientOpened,
    /// <summary>A complete frame from a client, without its length prefix.</summary>
    ClientFrame,
    /// <summary>
    /// A four-letter word sent instead of a client's first frame; the bytes are the word and its arguments. For mntr, the host can add its
    /// own lines, which are included in the response.
    /// </summary>
    ClientFourLetterWord,
    /// <summary>A client connection was closed by either side. This is the last input for that connection.</summary>
    ClientClosed,
    /// <summary>
    /// A client has stopped reading its replies. Until it resumes, the server answers only the reads that it has already scheduled for this
    /// client, and holds back the rest.
    /// </summary>
    ClientStalled,
    /// <summary>A client has resumed reading after <see cref="ClientStalled"/>.</summary>
    ClientDrained,
    /// <summary>A disk request completed; <see cref="Input.Subject"/> is its ticket. The bytes are the result of a read or list.</summary>
    DiskDone,
    /// <summary>An operator's request; <see cref="Input.Subject"/> is an <see cref="OperatorRequest"/>.</summary>
    Operator,
    /// <summary>
    /// The host has evaluated a client's SASL packet; the bytes are a <see cref="SaslStep"/>. The client's subsequent frames are delivered
    /// after this input.
    /// </summary>
    ClientSasl,
    /// <summary>
    /// An auth or SASL packet from which <see cref="ClientScheduler{TPorts}"/> has removed the plaintext password. A host must never
    /// deliver unprocessed client bytes with this kind.
    /// </summary>
    ClientAuth,
    /// <summary>The host has more inputs queued after this batch; <see cref="Input.Subject"/> is a <see cref="QueuedInputs"/>.</summary>
    QueuedInputs,
    /// <summary>The host rejected client connections because of a limit; <see cref="Input.Subject"/> is the count.</summary>
    ClientsRefused,
    /// <summary>
    /// The host has started (<see cref="Input.Subject"/> is 1) or stopped (0) holding back new connections because of overload. Meanwhile
    /// the cluster postpones session expiry, since the waiting clients may be trying to resume their sessions
    /// (docs/design/sessions.md#postponed-expiry).
    /// </summary>
    ClientsWait,
    /// <summary>Statistics about the host's queue of new connections, for the metrics; the bytes are an <c>AdmissionReport</c>.</summary>
    Admission,
    /// <summary>The amount of memory in the host's client I/O buffers has changed; the bytes are a <c>HostBuffers</c> value.</summary>
    HostBuffers,
    /// <summary>A client that is still <see cref="ClientStalled"/> has read some of its replies.</summary>
    ClientProgressed,
}

/// <summary>Defines the requests that an operator can send to a running server.</summary>
public enum OperatorRequest : ulong
{
    /// <summary>Stop gracefully: accept no new requests, flush, snapshot if useful, then enter <see cref="ServerState.Stopped"/>.</summary>
    Stop = 1,
    /// <summary>Write a snapshot now.</summary>
    Snapshot = 2,
    /// <summary>Transfer leadership to the most up-to-date member, if this member is the leader.</summary>
    TransferLeadership = 3,
    /// <summary>
    /// Expire a session immediately, if this member is the leader. The payload is the session ID (8 bytes, little-endian).
    /// </summary>
    ExpireSession = 4,
    /// <summary>Write and retain a snapshot that includes all acknowledged writes. <see cref="Server.Backup"/> reports progress.</summary>
    Backup = 5,
    /// <summary>End the backup: its snapshot has been copied or is not needed.</summary>
    EndBackup = 6,
    /// <summary>
    /// Transfer leadership to a specific member. Any member accepts this request and forwards it to the leader. The one-byte payload is the
    /// target ID, or 0 for the most up-to-date member.
    /// </summary>
    MoveLeadership = 7,
    /// <summary>
    /// Query the state of all members, or only of the server whose ID is in the one-byte payload. The responses are available from
    /// <see cref="Server"/>.
    /// </summary>
    AskMembers = 8,
    /// <summary>
    /// Permanently upgrade the cluster to <see cref="EnsembleReport.NewestFormat"/>. Send <see cref="AskMembers"/> first; the request has
    /// no effect while there are <see cref="EnsembleReport.UpgradeObstacles"/>.
    /// </summary>
    CommitUpgrade = 9,
    /// <summary>
    /// Store the host's description of its machine, which members can query as <see cref="MemberReport.HostReport"/>. The payload is opaque
    /// to the server and is ignored if it exceeds 16 KiB.
    /// </summary>
    DescribeHost = 10,
    /// <summary>
    /// Permanently stop all writes and close all client connections. Any member accepts this request. Resend it until
    /// <see cref="Server.WritesAreStopped"/> is <see langword="true"/>.
    /// </summary>
    StopWrites = 11,
    /// <summary>Append length-prefixed ZooKeeper transactions. Applies only to a server run by <c>quorate import --follow</c>.</summary>
    Import = 12,
    /// <summary>Finish the import because ZooKeeper has stopped. The payload is its accepted epoch (4 bytes, little-endian).</summary>
    TakeOver = 13,
    /// <summary>Pause or resume proposals from this member's clients. The one-byte payload is the duration in units of 100 ms.</summary>
    PauseWrites = 14,
    /// <summary>
    /// Pass the desired membership from this server's members file to the autopilot, which reconfigures the cluster to match it. The
    /// payload is an internal record, or empty if there is no members file.
    /// </summary>
    WantMembers = 15,
    /// <summary>
    /// Tell the autopilot which of the connected servers the host could also reach at their advertised addresses. Each payload byte is a
    /// server ID. Resend this request periodically.
    /// </summary>
    ConfirmAddresses = 16,
    /// <summary>
    /// Query connected servers for their <see cref="DescribeHost"/> descriptions. Each payload byte is a server ID. Unlike
    /// <see cref="AskMembers"/>, this request keeps the earlier responses.
    /// </summary>
    AskHosts = 17,
    /// <summary>
    /// Tell an empty server that the host has just failed to find a peer at its configured address. The one-byte payload is the peer's ID.
    /// </summary>
    ReportAbsent = 18,
}

/// <summary>Represents a timestamped server input. It is valid only during the step that receives it.</summary>
public readonly ref struct Input
{
    /// <summary>
    /// Gets or initializes the clock reading. The host reads the clocks after it has received the input (docs/design.md#clock-readings).
    /// The instant never goes backwards.
    /// </summary>
    public required ClockReading Now { get; init; }
    /// <summary>Gets or initializes the kind of input.</summary>
    public required InputKind Kind { get; init; }
    /// <summary>
    /// Gets or initializes what the input refers to. Depending on <c>Kind</c>, this is for example a member ID, a connection ID, a disk
    /// request's ticket, or an <c>OperatorRequest</c>.
    /// </summary>
    public ulong Subject { get; init; }
    /// <summary>Gets or initializes the result of a disk request, for <see cref="InputKind.DiskDone"/>.</summary>
    public DiskOutcome Outcome { get; init; }
    /// <summary>Gets or initializes the input's payload.</summary>
    public ReadOnlySpan<byte> Bytes { get; init; }
}
