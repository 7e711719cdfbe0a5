using System.Text.Json.Serialization;

namespace Quorate.Hosts.Embedded;

/// <summary>What a server knows about a member.</summary>
internal sealed record MemberStatus
{
    public required int Id { get; init; }

    /// <summary>The address for other members; empty for a single server.</summary>
    public required string PeerAddress { get; init; }

    /// <summary>The address for clients; empty if it is not known.</summary>
    public required string ClientAddress { get; init; }

    public bool IsObserver { get; init; }

    public bool IsConnected { get; init; }

    /// <summary>Whether the server with this id is running on a different data directory than the member had.</summary>
    public bool HasOtherDisk { get; init; }

    /// <summary>
    /// Another member that started from a copy of the same directory. Reported for one member at a time, so that the operator does not wipe
    /// a majority.
    /// </summary>
    public int? SharesDiskIdWith { get; init; }

    /// <summary>Whether a server of another ensemble runs under its id.</summary>
    public bool HasOtherEnsemble { get; init; }

    /// <summary>Why no server answers at its address; null if one does, or that is not known.</summary>
    public string? UnreachableReason { get; init; }

    /// <summary>The kind of the failure that <see cref="UnreachableReason"/> describes.</summary>
    public DialError? DialError { get; init; }

    /// <summary>Why a server that runs cannot be this member, and what to do; null if there is no such server.</summary>
    public Problem? Obstacle { get; init; }

    /// <summary>Whether the leader says that it does not keep up, or is being repaired.</summary>
    public bool IsBehind { get; init; }

    /// <summary>Whether it did not answer, and sends frames in a format version older than the committed version.</summary>
    public bool SendsOlderFormat { get; init; }

    /// <summary>The members that have answered, and have not reached it at its address lately, or since its start.</summary>
    public IReadOnlyList<int>? NotReachedBy { get; init; }

    /// <summary>The last connection attempt by one of the members that have not reached it; null if none reported one.</summary>
    public ContactAttempt? LastAttempt { get; init; }

    // What the member says about itself; null if it did not answer.

    /// <summary>The mode, as in srvr; empty if it serves no clients.</summary>
    public string? Mode { get; init; }

    /// <summary>How many entries it is behind the leader in applying the log.</summary>
    public long? Lag { get; init; }

    /// <summary>The number of connected clients.</summary>
    public int? Connections { get; init; }

    /// <summary>The size of its journal and its snapshots, with the space that is reserved for the open segment.</summary>
    public long? DiskBytes { get; init; }

    /// <summary>The members that have answered, and with which it has no link.</summary>
    public IReadOnlyList<int>? NotConnectedTo { get; init; }

    /// <summary>Its disk and its certificates; also null for a release that does not report them.</summary>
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
