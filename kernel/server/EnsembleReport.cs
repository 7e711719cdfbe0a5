using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>A status report for operators that describes the cluster as one server sees it.</summary>
internal sealed class EnsembleReport
{
    public ServerId Id { get; internal init; }

    /// <summary>The leader; 0 if the server knows none.</summary>
    public ServerId Leader { get; internal init; }

    public Term Term { get; internal init; }

    /// <summary>
    /// A message that names the members that this server still needs for a quorum. Null unless a missing quorum is the reason why it has no
    /// leader.
    /// </summary>
    public string? Missing { get; internal init; }

    /// <summary>
    /// Why this server cannot join or form a cluster with its connected peers, and the remedy; null if there is no obstacle.
    /// </summary>
    public string? JoinObstacle { get; internal init; }

    /// <summary>Whether the client ports are closed, because this server is, or may be, a replacement that does not serve yet.</summary>
    public bool HoldsClientPorts { get; internal init; }

    /// <summary>Whether a leader had another disk for this member when it last sent a hello.</summary>
    public bool IsReplaced { get; internal init; }

    /// <summary>
    /// How many more voter failures the cluster tolerates in the worst case. A voter counts as healthy only if it answered the status
    /// query, is serving and keeps up with the leader. Two voters that cannot reach each other count as only one. Null if no leader
    /// answered, or the leader has no healthy majority.
    /// </summary>
    public int? FailuresSurvived { get; internal init; }

    /// <summary>The current size of the replicated state, for comparison with <c>Limits</c>.</summary>
    public StateSize Used { get; internal init; }

    /// <summary>The limits on the size of the state, which the leader has set.</summary>
    public StateSize Limits { get; internal init; }

    /// <summary>The members by ascending id; none while the server belongs to no ensemble.</summary>
    public IReadOnlyList<MemberReport> Members { get; internal init; } = [];

    /// <summary>The connected servers that are not members and belong to another cluster.</summary>
    public IReadOnlyList<ServerId> OfOtherEnsemble { get; internal init; } = [];

    /// <summary>Whether all connected members have answered <see cref="OperatorRequest.AskMembers"/>.</summary>
    public bool IsComplete { get; internal init; }

    /// <summary>
    /// The version of the disk and peer protocol format that the cluster currently uses, as recorded on this server's disk.
    /// </summary>
    public uint Format { get; internal init; }

    /// <summary>The newest format version that is supported by this server or by any member that answered the status query.</summary>
    public uint NewestFormat { get; internal init; }

    /// <summary>
    /// The reasons why the format upgrade (<see cref="OperatorRequest.CommitUpgrade"/>) cannot proceed, as messages that name the affected
    /// member.
    /// </summary>
    public IReadOnlyList<string> UpgradeObstacles { get; internal init; } = [];
}

/// <summary>What a server knows about a member of its ensemble.</summary>
internal sealed class MemberReport
{
    /// <summary>The member's id and addresses.</summary>
    public EnsembleMember Member { get; internal init; } = null!;

    /// <summary>Whether the reporting server has a connection to this member. Always true for the reporting server itself.</summary>
    public bool IsConnected { get; internal init; }

    /// <summary>
    /// Whether the server that uses this member's id has a different disk id than the membership records, for example after a disk
    /// replacement. It does not count toward a quorum until a reconfig accepts the new disk.
    /// </summary>
    public bool HasOtherDisk { get; internal init; }

    /// <summary>Whether the server that uses this member's id is connected, and has not joined a cluster.</summary>
    public bool IsEmpty { get; internal init; }

    /// <summary>Whether the autopilot has accepted a new disk for this member in the last few minutes.</summary>
    public bool IsJustAccepted { get; internal init; }

    /// <summary>Whether the membership records no disk for this member yet, for example because it was added while it was down.</summary>
    public bool HasNoDiskId { get; internal init; }

    /// <summary>
    /// Another member that has the same disk id, because both were started from copies of one data directory; null if there is none.
    /// </summary>
    internal ServerId? SharesDiskIdWith { get; init; }

    /// <summary>
    /// Whether the server using this member's id belongs to another cluster, or holds the initial state of a new cluster.
    /// </summary>
    public bool HasOtherEnsemble { get; internal init; }

    /// <summary>
    /// Whether the leader reports that this member is lagging or being repaired. False if the leader did not answer the status query.
    /// </summary>
    public bool IsBehind { get; internal init; }

    /// <summary>The members that answered the status query, but to which this member has no connection.</summary>
    public IReadOnlyList<ServerId> NotConnectedTo { get; internal init; } = [];

    /// <summary>
    /// The description of this member's machine that its host last supplied with <see cref="OperatorRequest.DescribeHost"/>. Empty if there
    /// is none, or if the member did not answer the status query.
    /// </summary>
    public ReadOnlyMemory<byte> HostReport { get; internal init; }

    /// <summary>
    /// Whether the member did not answer the status query, and still sends frames in an older format than the cluster has upgraded to.
    /// </summary>
    public bool SendsOlderFormat { get; internal init; }

    /// <summary>The state that the member reported; null if it did not respond.</summary>
    public MemberState? State { get; internal init; }
}

/// <summary>A connected server and its host's description of its machine.</summary>
/// <param name="Id">The id of the server.</param>
/// <param name="Report">The last description that it has sent on the current link; empty if it has sent none.</param>
internal readonly record struct PeerHost(ServerId Id, byte[] Report);

/// <summary>A connection to another voter whose round-trip time has stayed far above its usual minimum.</summary>
/// <param name="To">The id of the voter at the other end.</param>
/// <param name="RoundTrip">The mean round trip of the last few seconds.</param>
/// <param name="Best">The shortest round-trip time that this member has on record for the link.</param>
internal readonly record struct DegradedLink(int To, TimeSpan RoundTrip, TimeSpan Best);

/// <summary>The state that a member reports about itself.</summary>
/// <param name="Mode">The mode, as in srvr: standalone, leader, follower, observer or read-only; empty if it serves no clients.</param>
/// <param name="Applied">The index of the last entry that it has applied.</param>
/// <param name="Connections">The number of client connections.</param>
/// <param name="DiskBytes">The bytes of its journal and its snapshots, with the space reserved for the open segment.</param>
internal sealed record MemberState(string Mode, LogIndex Applied, int Connections, long DiskBytes)
{
    /// <summary>The format version recorded in the member's data directory.</summary>
    public uint Format { get; internal init; } = FormatVersion.First;

    /// <summary>The newest format version that the member's binary supports.</summary>
    public uint NewestFormat { get; internal init; } = FormatVersion.First;

    /// <summary>A hash of the member ids and disk ids in this member's view of the cluster membership.</summary>
    internal ulong MembersHash { get; init; }

    /// <summary>The ids of the peers to which this member has no connection.</summary>
    internal byte[] Unlinked { get; init; } = [];

    /// <summary>If this member is the leader, the ids of its lagging followers.</summary>
    internal byte[] Behind { get; init; } = [];

    /// <summary>An opaque description of the member's machine, supplied by its host with <c>OperatorRequest.DescribeHost</c>.</summary>
    internal byte[] HostReport { get; init; } = [];
}
