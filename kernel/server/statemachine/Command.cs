namespace Quorate.Kernel.StateMachine;

/// <summary>The kinds of commands in the log.</summary>
internal enum CommandKind : byte
{
    /// <summary>The first entry of a term: sets the epoch and restarts the zxid counter. Takes no zxid itself.</summary>
    NoOp = 1,
    /// <summary>Sets the replicated limits. Takes no zxid.</summary>
    Limits = 2,
    /// <summary>
    /// Creates a session. Since there is no session yet, its sequence number comes from the proposing member's incarnation
    /// (docs/design/proposals.md#member-proposals).
    /// </summary>
    CreateSession = 3,
    /// <summary>
    /// Attaches an existing session to a new connection. As for <see cref="CreateSession"/>, the sequence number is the proposing member's.
    /// Takes no zxid.
    /// </summary>
    Attach = 4,
    /// <summary>Closes a session at its client's request. It carries the session's next sequence number.</summary>
    CloseSession = 5,
    /// <summary>Ends a session that has expired; proposed by the leader.</summary>
    ExpireSession = 6,
    /// <summary>
    /// A client's write. It carries the session's next sequence number, and its body is the request as the client sent it.
    /// </summary>
    Write = 7,
    /// <summary>
    /// Deletes an empty container or an expired TTL znode; proposed by the leader. The body is an <see cref="UnusedZnode"/>.
    /// </summary>
    DeleteUnused = 8,
    /// <summary>
    /// Records for later leaders how long a session has been silent (docs/design.md#silence-in-the-log). The body has the time in
    /// milliseconds. Takes no zxid.
    /// </summary>
    Silent = 9,
    /// <summary>Records that a session marked by a <c>Silent</c> entry has been heard from again. Takes no zxid.</summary>
    Touched = 10,
    /// <summary>
    /// Sets a membership on the leader's own initiative, such as the initial one or the one that ends joint consensus. It takes effect when
    /// appended, and the state machine stores it for snapshots. After a takeover from ZooKeeper, the body of the first such entry is the
    /// digest of the imported state. Takes a zxid only if its operation is Reconfig: when clients can see the change.
    /// </summary>
    Membership = 11,
    /// <summary>A transaction of ZooKeeper's log, with its own zxid (docs/design/takeover.md).</summary>
    Imported = 12,
    /// <summary>Permanently stops all changes to znodes and sessions, before an export. Takes no zxid.</summary>
    StopWrites = 13,
    /// <summary>
    /// Like <see cref="Silent"/>, but also counts one postponement of the session's expiry, so that the limit on postponements survives
    /// leader changes (docs/design/sessions.md#postponed-expiry). Takes no zxid.
    /// </summary>
    Postponed = 14,
}

/// <summary>
/// Settings that can change outcomes. The leader writes them into each entry, so that applying an entry depends on no local setting
/// (docs/design.md#settings-in-the-log).
/// </summary>
[Flags]
internal enum ReplicatedSettings : ushort
{
    /// <summary>None.</summary>
    None = 0,
    /// <summary>Whether TTL znodes may be created.</summary>
    ExtendedTypes = 1,
    /// <summary>Whether writes beyond a hard quota are refused.</summary>
    EnforceQuota = 2,
    /// <summary>Whether access control lists are ignored.</summary>
    SkipAcl = 4,
    /// <summary>Whether reconfig is enabled.</summary>
    Reconfig = 8,
    /// <summary>Whether ACLs may have x509 entries, because the server has a secure port.</summary>
    X509 = 16,
    /// <summary>Whether only the superuser may write within /zookeeper, and to the root while the root still has its initial ACL.</summary>
    ClosedRoot = 32,
    /// <summary>Whether ACLs may have sasl entries, because clients can authenticate with SASL.</summary>
    Sasl = 64,
    /// <summary>Whether new sessions get the password that ZooKeeper would give them, so that they survive a return to ZooKeeper.</summary>
    RollbackWindow = 128,
    /// <summary>Whether the cluster is closed from this entry on, whatever its members' settings are. It changes no outcome.</summary>
    Closed = 256,
    /// <summary>Whether all members have agreed to end <see cref="Closed"/>. It changes no outcome.</summary>
    Opened = 512,
}

/// <summary>Identifies one run of a member by its disk id and by how many times it has started on that disk.</summary>
internal readonly record struct Incarnation(ulong DiskId, uint Starts);

/// <summary>
/// A command of the log, as a view over its bytes. A client's write contains the client's own bytes and the identities of its connection,
/// because access is checked when the entry is applied.
/// </summary>
internal readonly ref struct Command
{
    public required CommandKind Kind { get; init; }
    /// <summary>The operation of a <see cref="CommandKind.Write"/>.</summary>
    public OpCode Op { get; init; }
    /// <summary>The settings that the leader wrote into the entry.</summary>
    public ReplicatedSettings ReplicatedSettings { get; init; }
    /// <summary>The member that proposed the command.</summary>
    public ServerId Origin { get; init; }
    /// <summary>The session that sent the command, or that the command is about.</summary>
    public SessionId Session { get; init; }
    /// <summary>Identifies which of the session's successive connections sent the command. The number grows with each reconnect.</summary>
    public uint Attachment { get; init; }
    /// <summary>
    /// The sequence number used to detect lost and duplicate commands, starting at 1. It counts per session attachment, or per member
    /// incarnation for CreateSession and Attach.
    /// </summary>
    public ulong Sequence { get; init; }
    /// <summary>
    /// The incarnation of the member that proposed the command, even on a client's behalf; default for the leader's own entries.
    /// </summary>
    public Incarnation Incarnation { get; init; }
    /// <summary>
    /// The number by which the proposing member identifies the command until it is applied. Increases within the incarnation; 0 for entries
    /// that the leader adds.
    /// </summary>
    public ulong Ticket { get; init; }
    /// <summary>The connection's identities, encoded by <see cref="Wire.Identities"/>.</summary>
    public ReadOnlySpan<byte> Identities { get; init; }
    /// <summary>The content, which depends on the kind.</summary>
    public ReadOnlySpan<byte> Body { get; init; }
    /// <summary>
    /// The leader's decision on the membership, encoded by <see cref="StateMachine.ReconfigDecision"/>; empty for commands that do not
    /// concern the membership.
    /// </summary>
    public ReadOnlySpan<byte> ReconfigDecision { get; init; }
}
