namespace Quorate.Kernel.Consensus;

/// <summary>The kind of a frame between members. The numbers are part of the protocol.</summary>
internal enum PeerKind : byte
{
    /// <summary>Asks whether the receiver would vote for the sender. Changes no state (thesis §9.6).</summary>
    PreVote = 1,
    PreVoteResponse = 2,
    /// <summary>Requests a vote.</summary>
    Vote = 3,
    VoteResponse = 4,
    /// <summary>Entries of the leader's log. Without entries, it only asks whether the logs agree at a position.</summary>
    Append = 5,
    AppendResponse = 6,
    /// <summary>
    /// Tells a follower that the leader is alive, and carries the commit index and the current ReadIndex confirmation round.
    /// </summary>
    Heartbeat = 7,
    HeartbeatResponse = 8,
    /// <summary>Tells the receiver to start an election at once, without waiting for the timeout (thesis §3.10).</summary>
    TimeoutNow = 9,
    /// <summary>
    /// Carries a member's log checksum and state digest at one index, to find out which member is corrupt when two disagree
    /// (docs/design/consensus.md#contradicting-members).
    /// </summary>
    StateComparison = 10,
    /// <summary>Requests entries that a corrupt member has lost (docs/design.md#corrupt-members).</summary>
    RepairRequest = 11,
    RepairEntries = 12,
    /// <summary>
    /// Tells the receiver that its disk was rolled back, so it must stop: its log lacks a committed entry that it had acknowledged.
    /// </summary>
    Outdated = 13,

    /// <summary>A snapshot chunk, and its response. This kind and the following ones are handled outside <c>Raft.Receive</c>.</summary>
    SnapshotChunk = 32,
    SnapshotResponse = 33,
    /// <summary>Forwards a command to the leader. The leader answers with <c>Refused</c> if it rejects the command.</summary>
    Forward = 34,
    Refused = 35,
    /// <summary>
    /// Reports session activity (touches) and sync requests to the leader. The leader answers with <c>Confirmed</c> once it has confirmed
    /// that it still leads.
    /// </summary>
    TouchReport = 36,
    Confirmed = 37,
    /// <summary>The identity of the sender; the first frame on a link.</summary>
    Hello = 38,
    /// <summary>
    /// Invites a server with an empty disk to receive the log as a non-member until a reconfig adds it. The body echoes the disk id that
    /// the server reported, so the offer is valid only for that disk.
    /// </summary>
    JoinOffer = 39,
    /// <summary>Asks which addresses the receiver's configuration lists for the sender.</summary>
    AddressQuery = 40,
    /// <summary>
    /// Answers an <c>AddressQuery</c>. The addresses are encoded as a membership that contains only the member that asked.
    /// </summary>
    Address = 41,
    /// <summary>
    /// Asks the leader to transfer leadership to the member whose id is in the body, or to any member if the id is 0. The leader forwards
    /// the message to the chosen successor.
    /// </summary>
    MoveLeadership = 42,
    /// <summary>Asks for the receiver's status on behalf of an operator. The receiver answers with <c>State</c>.</summary>
    StateQuery = 43,
    State = 44,
    /// <summary>Forwards an operator's request to stop all writes to the leader.</summary>
    StopWrites = 45,
    /// <summary>
    /// Carries the digest of the state that the sender imported from ZooKeeper. Followers report it to the first leader after a takeover.
    /// The leader sends its own to a follower that must adopt it.
    /// </summary>
    ImportedState = 46,
    /// <summary>
    /// Tells the leader that clients are waiting for the sender to serve them, so that it postpones session expiry
    /// (docs/design/sessions.md#postponed-expiry). It has no body.
    /// </summary>
    ClientsWait = 47,
    /// <summary>
    /// Asks which servers the receiver is connected to, and which members it is configured to want in the cluster
    /// (docs/design/autopilot.md). The receiver answers with <c>SurveyResponse</c>.
    /// </summary>
    SurveyQuery = 48,
    SurveyResponse = 49,
    /// <summary>
    /// Asks the receiver to confirm with a <c>DiskResponse</c> that its disks work (docs/design/consensus.md#leaders-that-cannot-apply).
    /// </summary>
    DiskQuery = 50,
    DiskResponse = 51,
    /// <summary>Measures the round trip between two voters (docs/design/consensus.md#degraded-links).</summary>
    LinkProbe = 52,
}

/// <summary>One frame between members, as a view over its bytes. <see cref="PeerCodec.TryRead"/> has checked it.</summary>
internal readonly ref struct PeerMessage
{
    public required PeerKind Kind { get; init; }
    public required PeerIdentity Sender { get; init; }
    /// <summary>The sender's term when it sent the frame.</summary>
    public required Term Term { get; init; }
    /// <summary>The bytes after the header. The layout has been checked for the kinds that consensus reads.</summary>
    public required ReadOnlySpan<byte> Body { get; init; }
}
