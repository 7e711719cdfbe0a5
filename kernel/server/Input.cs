namespace Quorate.Kernel;

/// <summary>The kinds of inputs to a server.</summary>
public enum InputKind : byte
{
    /// <summary>Time has passed. The first tick starts the server.</summary>
    Tick,
    /// <summary>A frame from another member; <see cref="Input.Subject"/> is its id.</summary>
    PeerFrame,
    /// <summary>The connection to another member is established; <see cref="Input.Subject"/> is its id.</summary>
    PeerConnected,
    /// <summary>The connection to another member is closed. Frames in flight are lost.</summary>
    PeerDisconnected,
    /// <summary>A client connected; the bytes are its <see cref="ClientOrigin"/>.</summary>
    ClientOpened,
    /// <summary>A whole frame from a client, without its length prefix.</summary>
    ClientFrame,
    /// <summary>
    /// A four-letter word instead of a client's first frame; the bytes are the word and its arguments. To mntr, the host can add lines of
    /// its own, which become the end of the answer.
    /// </summary>
    ClientFourLetterWord,
    /// <summary>A client connection is closed, by either side. No more inputs of that connection follow.</summary>
    ClientClosed,
    /// <summary>A client does not read its replies. The server answers only the reads already admitted.</summary>
    ClientStalled,
    /// <summary>A client that was <see cref="ClientStalled"/> reads again.</summary>
    ClientDrained,
    /// <summary>A disk request completed; <see cref="Input.Subject"/> is its ticket. The bytes are the result of a read or list.</summary>
    DiskDone,
    /// <summary>An operator's request; <see cref="Input.Subject"/> is an <see cref="OperatorRequest"/>.</summary>
    Operator,
    /// <summary>
    /// The host has evaluated a sasl packet of a client; the bytes are a <see cref="SaslStep"/>. Further frames of that client come after
    /// it.
    /// </summary>
    ClientSasl,
    /// <summary>An auth or sasl packet without its password, from <see cref="ClientScheduler{TPorts}"/>. Never a client's bytes.</summary>
    ClientAuth,
    /// <summary>Inputs wait in the host beyond this batch; <see cref="Input.Subject"/> is a <see cref="QueuedInputs"/>.</summary>
    QueuedInputs,
    /// <summary>The host has refused client connections because of a limit; <see cref="Input.Subject"/> is their number.</summary>
    ClientsRefused,
    /// <summary>
    /// The host begins to keep new connections waiting, if <see cref="Input.Subject"/> is 1, or ceases to, if it is 0. Meanwhile the
    /// ensemble postpones the expiry of sessions (docs/design/sessions.md#postponed-expiry).
    /// </summary>
    ClientsWait,
    /// <summary>The state of the host's admission gate, for the metrics; the bytes are an internal record.</summary>
    Admission,
    /// <summary>The memory that the host retains for clients has changed; the bytes are an internal record.</summary>
    HostBuffers,
    /// <summary>A client that is still <see cref="ClientStalled"/> has read a part of its replies.</summary>
    ClientProgressed,
}

/// <summary>The requests that an operator can send to a running server.</summary>
public enum OperatorRequest : ulong
{
    /// <summary>Stop gracefully: accept no new requests, flush, write a snapshot, then enter <see cref="ServerState.Stopped"/>.</summary>
    Stop = 1,
    /// <summary>Write a snapshot now.</summary>
    Snapshot = 2,
    /// <summary>Transfer leadership to the most advanced member, if this member leads.</summary>
    TransferLeadership = 3,
    /// <summary>Expire a session at once, if this member leads. The bytes are the session id: 8 bytes, little-endian.</summary>
    ExpireSession = 4,
    /// <summary>Write and keep a snapshot with all acknowledged writes. <see cref="Server.Backup"/> reports the progress.</summary>
    Backup = 5,
    /// <summary>End the backup: its snapshot has been copied or is not needed.</summary>
    EndBackup = 6,
    /// <summary>
    /// Transfer leadership to a member, on any member: it passes the request on to the leader. The byte is the id, or 0 for the most
    /// advanced member.
    /// </summary>
    MoveLeadership = 7,
    /// <summary>Ask the members for their state, or only the server whose id is the byte. <see cref="Server"/> has the answers.</summary>
    AskMembers = 8,
    /// <summary>
    /// Change the ensemble to <see cref="EnsembleReport.NewestFormat"/> permanently. Send <see cref="AskMembers"/> first: the request has
    /// no effect while there are <see cref="EnsembleReport.UpgradeObstacles"/>.
    /// </summary>
    CommitUpgrade = 9,
    /// <summary>
    /// Keep what the host says about its machine, for members that ask: <see cref="MemberReport.HostReport"/>. The server does not read the
    /// bytes, and ignores more than 16 KiB.
    /// </summary>
    DescribeHost = 10,
    /// <summary>
    /// Stop all writes for good, and close all client connections, on any member. Repeat the request until
    /// <see cref="Server.WritesAreStopped"/>.
    /// </summary>
    StopWrites = 11,
    /// <summary>Append transactions of ZooKeeper, each after its length. Only a server of <c>quorate import --follow</c> does.</summary>
    Import = 12,
    /// <summary>End the import, because ZooKeeper has ended. The bytes are its accepted epoch: 4 bytes, little-endian.</summary>
    TakeOver = 13,
    /// <summary>Propose nothing for the clients of this member for some time, or end that. The byte is the time in 100 ms.</summary>
    PauseWrites = 14,
    /// <summary>Tell the autopilot the members in this server's file. The bytes are an internal record; none without a file.</summary>
    WantMembers = 15,
    /// <summary>Tell the autopilot which linked servers also answer at their addresses. Each byte is an id. Repeat it regularly.</summary>
    ConfirmAddresses = 16,
}

/// <summary>An input to a server, with its time. Valid only during the step that receives it.</summary>
public readonly ref struct Input
{
    /// <summary>
    /// The clock reading. The host reads the clocks after it has received the input (docs/design.md#clock-readings). The instant never goes
    /// backwards.
    /// </summary>
    public required ClockReading Now { get; init; }
    /// <summary>The kind of input.</summary>
    public required InputKind Kind { get; init; }
    /// <summary>The id of the member or connection, the ticket, or the request, depending on the kind.</summary>
    public ulong Subject { get; init; }
    /// <summary>The result of a disk request, for <see cref="InputKind.DiskDone"/>.</summary>
    public DiskOutcome Outcome { get; init; }
    /// <summary>The data of the input.</summary>
    public ReadOnlySpan<byte> Bytes { get; init; }
}
