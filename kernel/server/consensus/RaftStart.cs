using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The recovered state from which Raft resumes after a start. The log is already loaded.</summary>
internal readonly record struct RaftStart
{
    /// <summary>The identity of the member in its frames.</summary>
    public required PeerIdentity Identity { get; init; }

    /// <summary>The key with which the member proves its acknowledgements (<see cref="AcknowledgedEntry"/>).</summary>
    public required UInt128 ProofKey { get; init; }

    /// <summary>The membership in force at <see cref="Applied"/>. Later ones are read from the entries in the log.</summary>
    public required Membership Membership { get; init; }

    public required Term Term { get; init; }

    public required ServerId VotedFor { get; init; }

    /// <summary>The last applied entry. All later ones are in the log.</summary>
    public required LogIndex Applied { get; init; }

    /// <summary>Whether the stored state proves that this server was not a member at any time before <see cref="Membership"/>.</summary>
    public bool WasNeverMember { get; init; }

    /// <summary>The last entry that the member may have acknowledged and then lost.</summary>
    public RepairTarget RepairTarget { get; init; }
}
