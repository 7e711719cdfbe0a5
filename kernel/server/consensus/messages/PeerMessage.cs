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
    /// <summary>Reports that the leader is alive, its commit index, and the present confirmation round.</summary>
    Heartbeat = 7,
    HeartbeatResponse = 8,
    /// <summary>Tells the receiver to start an election at once, without waiting for the timeout (thesis §3.10).</summary>
    TimeoutNow = 9,
    /// <summary>
    /// Compares what members have at an index when their logs or states contradict each other
    /// (docs/design/consensus.md#contradicting-members).
    /// </summary>
    StateComparison = 10,
    /// <summary>Requests entries that a corrupt member has lost (docs/design.md#corrupt-members).</summary>
    RepairRequest = 11,
    RepairEntries = 12,
    /// <summary>Tells the receiver that its log lacks a committed entry that its disk had, so it must stop.</summary>
    Outdated = 13,

    /// <summary>A snapshot chunk, and its response. This kind and the following ones are handled outside <c>Raft.Receive</c>.</summary>
    SnapshotChunk = 32,
    SnapshotResponse = 33,
    /// <summary>A command forwarded to the leader, and the leader's refusal.</summary>
    Forward = 34,
    Refused = 35,
    /// <summary>A report of touches and syncs to confirm, and the confirmation.</summary>
    TouchReport = 36,
    Confirmed = 37,
    /// <summary>The identity of the sender; the first frame on a link.</summary>
    Hello = 38,
    /// <summary>Invites a server with an empty disk to take this disk id and receive the log, until a reconfig adds it.</summary>
    JoinOffer = 39,
    /// <summary>Asks for the sender's addresses in the receiver's configuration.</summary>
    AddressQuery = 40,
    /// <summary>The response: a membership with only the member that asked.</summary>
    Address = 41,
    /// <summary>Asks the leader to transfer leadership to this id; 0 for any. The leader sends it on to that member.</summary>
    MoveLeadership = 42,
    /// <summary>Asks the receiver for its state, for an operator, and the response.</summary>
    StateQuery = 43,
    State = 44,
    /// <summary>Asks the leader to stop all writes, for an operator.</summary>
    StopWrites = 45,
    /// <summary>Tells the first leader after a takeover the digest of the sender's imported state.</summary>
    ImportedState = 46,
    /// <summary>Reports that the sender keeps clients waiting (docs/design/sessions.md#postponed-expiry). It has no body.</summary>
    ClientsWait = 47,
    /// <summary>Asks the receiver for its links and its wanted members (docs/design/autopilot.md), and the response.</summary>
    SurveyQuery = 48,
    SurveyResponse = 49,
    /// <summary>
    /// Asks the receiver to show that its disks work (docs/design/consensus.md#leaders-that-cannot-apply), and the response.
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
