using System.Text.Json.Serialization;

namespace Quorate.Hosts.Embedded;

/// <summary>The state of a server and what it knows about its ensemble. The control socket sends it as JSON.</summary>
internal sealed record ServerStatus
{
    public required int Id { get; init; }

    /// <summary>The id of the leader; null if the server knows none.</summary>
    public int? Leader { get; init; }

    public long Term { get; init; }

    /// <summary>A message that says which members this server needs to reach for a majority; null if it has a majority.</summary>
    public string? Missing { get; init; }

    /// <summary>How many more voter failures the cluster can tolerate; null if no working majority is known.</summary>
    public int? FailuresSurvived { get; init; }

    public int Sessions { get; init; }

    /// <summary>The number of sessions with ZooKeeper-style session passwords, which anyone can compute.</summary>
    public int GuessableSessions { get; init; }

    /// <summary>
    /// When this server stops issuing the ZooKeeper-compatible session passwords that allow a rollback to ZooKeeper; null if no such time
    /// is configured, or it has passed.
    /// </summary>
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

    /// <summary>
    /// The progress of a format upgrade; null if the server has not joined a cluster, or runs a release that does not report it.
    /// </summary>
    public UpgradeStatus? Upgrade { get; init; }

    /// <summary>The problems with severity Error, which make quorate status fail.</summary>
    public IReadOnlyList<Problem> Problems { get; init; } = [];

    /// <summary>
    /// The problems with severity Note, which do not affect the exit code of quorate status; null if the server's JSON omits them.
    /// </summary>
    public IReadOnlyList<Problem>? Notes { get; init; }

    /// <summary>Whether this server's own server.N line configures it as an observer.</summary>
    [JsonIgnore]
    public bool IsConfiguredAsObserver { get; init; }

    [JsonIgnore]
    public Restraint Restraint { get; init; }

    /// <inheritdoc cref="EnsembleReport.HoldsClientPorts"/>
    [JsonIgnore]
    public bool HoldsClientPorts { get; init; }

    /// <inheritdoc cref="EnsembleReport.IsReplaced"/>
    [JsonIgnore]
    public bool IsReplaced { get; init; }

    /// <summary>This server's own entry in <c>Members</c>; null if it is not a member of a cluster.</summary>
    [JsonIgnore]
    public MemberStatus? Self => Members.FirstOrDefault(member => member.Id == Id);
}
