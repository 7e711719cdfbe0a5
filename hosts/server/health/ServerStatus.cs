using System.Text.Json.Serialization;

namespace Quorate.Hosts.Embedded;

/// <summary>The state of a server and what it knows about its ensemble. The control socket sends it as JSON.</summary>
internal sealed record ServerStatus
{
    public required int Id { get; init; }

    /// <summary>The id of the leader; null if the server knows none.</summary>
    public int? Leader { get; init; }

    public long Term { get; init; }

    /// <summary>Which members are missing for a majority; null if there is one.</summary>
    public string? Missing { get; init; }

    /// <summary>How many more voters can fail until no majority is left; null if no majority is known to work.</summary>
    public int? FailuresSurvived { get; init; }

    public int Sessions { get; init; }

    /// <summary>The number of sessions with ZooKeeper's passwords, which everybody can compute.</summary>
    public int GuessableSessions { get; init; }

    /// <summary>The end of the rollback window in this server's configuration; null if there is none, or it is over.</summary>
    public DateTimeOffset? RollbackWindowEnd { get; init; }

    public int Znodes { get; init; }

    /// <summary>The file from which the autopilot takes the members; null for none.</summary>
    public string? MembersFile { get; init; }

    public required string DataDir { get; init; }

    public string? DataLogDir { get; init; }

    /// <summary>The disk space allocated to all files in the data and journal directories, in bytes.</summary>
    public long UsedBytes { get; init; }

    /// <summary>The free space on the data or journal device, whichever has less; null if neither reports it.</summary>
    public long? FreeBytes { get; init; }

    /// <summary>The members by ascending id; none while the server belongs to no ensemble.</summary>
    public required IReadOnlyList<MemberStatus> Members { get; init; }

    /// <summary>The format versions; null while the server belongs to no ensemble, and from a release that has none.</summary>
    public UpgradeStatus? Upgrade { get; init; }

    /// <summary>The problems with the severity of an error.</summary>
    public IReadOnlyList<Problem> Problems { get; init; } = [];

    /// <summary>The problems that do not change the exit code of status; null if the report has no such list.</summary>
    public IReadOnlyList<Problem>? Notes { get; init; }

    /// <summary>Whether its own server line has the role observer.</summary>
    [JsonIgnore]
    public bool IsConfiguredAsObserver { get; init; }

    /// <summary>What the server says about itself; null while it belongs to no ensemble.</summary>
    [JsonIgnore]
    public MemberStatus? Self => Members.FirstOrDefault(member => member.Id == Id);
}
