using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The state recovered from disk with which Raft starts. It excludes the log, which is loaded beforehand.</summary>
internal readonly record struct RaftStart
{
    /// <summary>The cluster id, disk id and format version that the member puts in the header of every frame.</summary>
    public required PeerIdentity Identity { get; init; }

    /// <summary>The HMAC key with which the member signs its acknowledgements (<see cref="AcknowledgedEntry"/>).</summary>
    public required UInt128 ProofKey { get; init; }

    /// <summary>The membership in force at <see cref="Applied"/>. Later ones are read from the entries in the log.</summary>
    public required Membership Membership { get; init; }

    public required Term Term { get; init; }

    public required ServerId VotedFor { get; init; }

    /// <summary>The last applied entry. All later ones are in the log.</summary>
    public required LogIndex Applied { get; init; }

    /// <summary>
    /// Whether the stored state proves that no membership older than <see cref="Membership"/> included this server. This distinguishes a
    /// server that is waiting to join from one that was removed. For an observer, it is enough that the state shows no such membership.
    /// </summary>
    public bool WasNeverMember { get; init; }

    /// <summary>The last entry that the member may have acknowledged and then lost.</summary>
    public RepairTarget RepairTarget { get; init; }
}
