using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>What a server knows about its ensemble, for operators.</summary>
public sealed class EnsembleReport
{
    /// <summary>The id of the server.</summary>
    public ServerId Id { get; internal init; }

    /// <summary>The leader; 0 if the server knows none.</summary>
    public ServerId Leader { get; internal init; }

    /// <summary>The current term.</summary>
    public Term Term { get; internal init; }

    /// <summary>The members that are missing for a majority, as a sentence; null if that is not why the server has no leader.</summary>
    public string? Missing { get; internal init; }

    /// <summary>The members by ascending id; none while the server belongs to no ensemble.</summary>
    public IReadOnlyList<MemberReport> Members { get; internal init; } = [];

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
public sealed class MemberReport
{
    /// <summary>The id and the addresses.</summary>
    public EnsembleMember Member { get; internal init; } = null!;

    /// <summary>Whether the server is connected with the member, or is that member.</summary>
    public bool IsConnected { get; internal init; }

    /// <summary>
    /// Whether a server with another data folder runs under the id of the member. It does not count until a reconfig accepts it.
    /// </summary>
    public bool HasOtherDisk { get; internal init; }

    /// <summary>Whether the member did not answer, and still sends frames in a format version older than the committed version.</summary>
    public bool SendsOlderFormat { get; internal init; }

    /// <summary>The state in which the member described itself; null if it did not answer.</summary>
    public MemberState? State { get; internal init; }
}

/// <summary>The state of a member in its own words.</summary>
/// <param name="Mode">The mode, as in srvr: standalone, leader, follower, observer or read-only; empty if it serves no clients.</param>
/// <param name="Applied">The index of the last entry that it has applied.</param>
/// <param name="Connections">The number of client connections.</param>
/// <param name="DiskBytes">The bytes of its journal and its snapshots, with the space reserved for the open segment.</param>
public sealed record MemberState(string Mode, LogIndex Applied, int Connections, long DiskBytes)
{
    /// <summary>The format version that its disk has recorded.</summary>
    public uint Format { get; internal init; } = FormatVersion.First;

    /// <summary>The newest format version that its program supports.</summary>
    public uint NewestFormat { get; internal init; } = FormatVersion.First;

    /// <summary>A hash of the ids and birth ids in its membership.</summary>
    internal ulong MembersHash { get; init; }
}
