using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>What a server knows about its ensemble, for operators.</summary>
internal sealed class EnsembleReport
{
    public ServerId Id { get; internal init; }

    /// <summary>The leader; 0 if the server knows none.</summary>
    public ServerId Leader { get; internal init; }

    public Term Term { get; internal init; }

    /// <summary>The members that are missing for a majority, as a sentence; null if that is not why the server has no leader.</summary>
    public string? Missing { get; internal init; }

    /// <summary>
    /// Why this server cannot join or form a cluster with its connected peers, and the remedy; null if there is no obstacle.
    /// </summary>
    public string? JoinObstacle { get; internal init; }

    /// <summary>
    /// How many more voter failures the cluster tolerates in the worst case. A voter counts only if it has responded, is serving and keeps
    /// up with the leader. Two voters without a link to each other count as one. Null if no leader has responded, or the leader has no
    /// working majority.
    /// </summary>
    public int? FailuresSurvived { get; internal init; }

    /// <summary>The size of the state.</summary>
    public StateSize Used { get; internal init; }

    /// <summary>The limits on the size of the state, which the leader has set.</summary>
    public StateSize Limits { get; internal init; }

    /// <summary>The members by ascending id; none while the server belongs to no ensemble.</summary>
    public IReadOnlyList<MemberReport> Members { get; internal init; } = [];

    /// <summary>The connected servers that are not members and belong to another cluster.</summary>
    public IReadOnlyList<ServerId> OfOtherEnsemble { get; internal init; } = [];

    /// <summary>Whether all connected members have answered <see cref="OperatorRequest.AskMembers"/>.</summary>
    public bool IsComplete { get; internal init; }

    /// <summary>The format version of files and frames that the ensemble has committed, as recorded on the disk of the server.</summary>
    public uint Format { get; internal init; }

    /// <summary>The newest format version that the server or any member that answered supports.</summary>
    public uint NewestFormat { get; internal init; }

    /// <summary>The reasons against <see cref="OperatorRequest.CommitUpgrade"/>, as sentences that name the member.</summary>
    public IReadOnlyList<string> UpgradeObstacles { get; internal init; } = [];
}

/// <summary>What a server knows about a member of its ensemble.</summary>
internal sealed class MemberReport
{
    /// <summary>The id and the addresses.</summary>
    public EnsembleMember Member { get; internal init; } = null!;

    /// <summary>Whether the server is connected with the member, or is that member.</summary>
    public bool IsConnected { get; internal init; }

    /// <summary>Whether a server with a different data directory uses the member's id. It counts only once a reconfig accepts it.</summary>
    public bool HasOtherDisk { get; internal init; }

    /// <summary>Another member with the same disk id, because both began on copies of one data folder; null for none.</summary>
    internal ServerId? SharesDiskIdWith { get; init; }

    /// <summary>
    /// Whether the server using this member's id belongs to another cluster, or holds the initial state of a new cluster.
    /// </summary>
    public bool HasOtherEnsemble { get; internal init; }

    /// <summary>Whether the leader has answered, and says that the member does not keep up or is being repaired.</summary>
    public bool IsBehind { get; internal init; }

    /// <summary>The responding members to which this member reports having no link.</summary>
    public IReadOnlyList<ServerId> NotConnectedTo { get; internal init; } = [];

    /// <summary>The bytes of its last <see cref="OperatorRequest.DescribeHost"/>; empty if it did not answer, or has none.</summary>
    public ReadOnlyMemory<byte> HostReport { get; internal init; }

    /// <summary>Whether the member did not answer, and still sends frames in a format version older than the committed version.</summary>
    public bool SendsOlderFormat { get; internal init; }

    /// <summary>The state that the member reported; null if it did not respond.</summary>
    public MemberState? State { get; internal init; }
}

/// <summary>A link whose round-trip time has stayed far above its best value.</summary>
/// <param name="To">The id of the voter at the other end.</param>
/// <param name="RoundTrip">The mean round trip of the last few seconds.</param>
/// <param name="Best">The shortest round trip that this end remembers.</param>
internal readonly record struct DegradedLink(int To, TimeSpan RoundTrip, TimeSpan Best);

/// <summary>The state that a member reports about itself.</summary>
/// <param name="Mode">The mode, as in srvr: standalone, leader, follower, observer or read-only; empty if it serves no clients.</param>
/// <param name="Applied">The index of the last entry that it has applied.</param>
/// <param name="Connections">The number of client connections.</param>
/// <param name="DiskBytes">The bytes of its journal and its snapshots, with the space reserved for the open segment.</param>
internal sealed record MemberState(string Mode, LogIndex Applied, int Connections, long DiskBytes)
{
    /// <summary>The format version that its disk has recorded.</summary>
    public uint Format { get; internal init; } = FormatVersion.First;

    /// <summary>The newest format version that its program supports.</summary>
    public uint NewestFormat { get; internal init; } = FormatVersion.First;

    /// <summary>A hash of the ids and disk ids in its membership.</summary>
    internal ulong MembersHash { get; init; }

    /// <summary>The ids of the members with which it has no link.</summary>
    internal byte[] Unlinked { get; init; } = [];

    /// <summary>If it leads, the ids of the members that do not keep up.</summary>
    internal byte[] Behind { get; init; } = [];

    /// <summary>What its host says about the machine.</summary>
    internal byte[] HostReport { get; init; } = [];
}
