using System.Text.Json.Serialization;

namespace Quorate.Hosts.Embedded;

/// <summary>The status of one cluster member, as seen by the server that reports it.</summary>
internal sealed record MemberStatus
{
    public required int Id { get; init; }

    /// <summary>The address at which other members connect to this member; empty for a standalone server.</summary>
    public required string PeerAddress { get; init; }

    /// <summary>The address for clients; empty if it is not known.</summary>
    public required string ClientAddress { get; init; }

    public bool IsObserver { get; init; }

    public bool IsConnected { get; init; }

    /// <summary>Whether the server with this id is running on a different data directory than the member had.</summary>
    public bool HasOtherDisk { get; init; }

    /// <summary>Whether the server with this id has not joined a cluster.</summary>
    public bool IsEmpty { get; init; }

    /// <summary>Whether the leader has accepted a new disk for this member in the last few minutes, without a command.</summary>
    public bool IsJustAccepted { get; init; }

    /// <summary>Whether no data directory is recorded for the member yet, for example because it was added while it was down.</summary>
    public bool HasNoDiskId { get; init; }

    /// <summary>
    /// The id of another member with the same disk id, because both started from copies of one data directory. The fix is to wipe a member,
    /// so this is set on only one member at a time, to keep the operator from wiping a majority.
    /// </summary>
    public int? SharesDiskIdWith { get; init; }

    /// <summary>Whether the server running with this member's id belongs to a different cluster.</summary>
    public bool HasOtherEnsemble { get; init; }

    /// <summary>Why no server answers at this member's address; null if one answers or the reason is unknown.</summary>
    public string? UnreachableReason { get; init; }

    /// <summary>The kind of the failure that <see cref="UnreachableReason"/> describes.</summary>
    public DialError? DialError { get; init; }

    /// <summary>
    /// The connection problem that keeps this member from participating, such as a failed handshake or a different server using its id;
    /// null if none was diagnosed.
    /// </summary>
    public Problem? Obstacle { get; init; }

    /// <summary>Whether the leader reports that this member is lagging or is being repaired.</summary>
    public bool IsBehind { get; init; }

    /// <summary>
    /// Whether this member did not answer the status request, and sends peer frames in an older format version than the one the cluster has
    /// upgraded to.
    /// </summary>
    public bool SendsOlderFormat { get; init; }

    /// <summary>
    /// The ids of the responding members that have not connected to this member's peer address recently, or since this member started.
    /// </summary>
    public IReadOnlyList<int>? NotReachedBy { get; init; }

    /// <summary>
    /// The last attempt to connect to this member by one of the members in <c>NotReachedBy</c>; null if none reported an attempt.
    /// </summary>
    public ContactAttempt? LastAttempt { get; init; }

    // The following properties come from the member's own status response, and are null if it did not respond.

    /// <summary>The member's mode as the srvr command reports it, such as leader or follower; empty if it is not serving clients.</summary>
    public string? Mode { get; init; }

    /// <summary>How many fewer log entries this member has applied than the leader.</summary>
    public long? Lag { get; init; }

    /// <summary>The number of connected clients.</summary>
    public int? Connections { get; init; }

    /// <summary>The size of the member's journal and snapshots, including the space preallocated for the current journal segment.</summary>
    public long? DiskBytes { get; init; }

    /// <summary>The ids of the members that answered the status request, but that this member has no connection to.</summary>
    public IReadOnlyList<int>? NotConnectedTo { get; init; }

    /// <summary>
    /// The member's health report on its disks and certificates; null if it did not respond, or runs a release that sends none.
    /// </summary>
    public HostStatus? Host { get; init; }
}

/// <summary>Why an attempt to connect to a member has reached no server.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<DialError>))]
internal enum DialError
{
    [JsonStringEnumMemberName("other")]
    Other,
    [JsonStringEnumMemberName("unknown-name")]
    UnknownName,
    [JsonStringEnumMemberName("no-name-server")]
    NoNameServer,
}
