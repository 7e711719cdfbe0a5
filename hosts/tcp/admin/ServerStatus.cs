using System.Text.Json.Serialization;

namespace Quorate.Hosts.Tcp;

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

    /// <summary>The end of the probation in this server's configuration; null if there is none, or it is over.</summary>
    public DateTimeOffset? ProbationUntil { get; init; }

    public int Znodes { get; init; }

    public required string DataDir { get; init; }

    public string? DataLogDir { get; init; }

    /// <summary>The blocks that all files in the folders of data and journal take, in bytes.</summary>
    public long UsedBytes { get; init; }

    /// <summary>The free space on the device of the data folder, or of the journal if that has less; null if neither tells it.</summary>
    public long? FreeBytes { get; init; }

    /// <summary>The members by ascending id; none while the server belongs to no ensemble.</summary>
    public required IReadOnlyList<MemberStatus> Members { get; init; }

    /// <summary>The format versions; null while the server belongs to no ensemble, and from a release that has none.</summary>
    public UpgradeStatus? Upgrade { get; init; }

    /// <summary>What is wrong, and what to do.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>Remarks about this server that do not change the exit code of status; null from an older release.</summary>
    public IReadOnlyList<string>? Notes { get; init; }

    /// <summary>Whether its own server line has the role observer.</summary>
    [JsonIgnore]
    public bool IsConfiguredAsObserver { get; init; }

    /// <summary>What the server says about itself; null while it belongs to no ensemble.</summary>
    [JsonIgnore]
    public MemberStatus? Self => Members.FirstOrDefault(member => member.Id == Id);
}

/// <summary>The progress of an upgrade.</summary>
/// <param name="Format">The format version that the ensemble has committed.</param>
/// <param name="NewestFormat">The newest format version that a member supports.</param>
/// <param name="Obstacles">Why that version cannot be committed now; none if it is committed.</param>
/// <param name="Members">The versions of each member.</param>
internal sealed record UpgradeStatus(uint Format, uint NewestFormat, IReadOnlyList<string> Obstacles, IReadOnlyList<MemberFormats> Members)
{
    public bool IsCommitted => Format >= NewestFormat;

    /// <summary>Whether the members that answered support different versions.</summary>
    public bool IsMixed => Members.Any(member => member.NewestFormat < NewestFormat);
}

/// <summary>The format versions of a member.</summary>
/// <param name="Id">The id of the member.</param>
/// <param name="Format">The version that its disk has recorded; null if it did not answer.</param>
/// <param name="NewestFormat">The newest version that it supports; null if it did not answer.</param>
internal sealed record MemberFormats(int Id, uint? Format, uint? NewestFormat);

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

    /// <summary>Whether another data folder than the member's is in use under its id.</summary>
    public bool HasOtherDisk { get; init; }

    /// <summary>A member that began on a copy of the same folder. Set for one at a time, so that no majority is emptied.</summary>
    public int? SharesBirthWith { get; init; }

    /// <summary>Whether a server of another ensemble runs under its id.</summary>
    public bool HasOtherEnsemble { get; init; }

    /// <summary>Why no server answers at its address; null if one does, or that is not known.</summary>
    public string? Unreached { get; init; }

    /// <summary>Why a server that runs cannot be this member, and what to do; null if there is no such server.</summary>
    public string? Obstacle { get; init; }

    /// <summary>Whether the leader says that it does not keep up, or is being repaired.</summary>
    public bool IsBehind { get; init; }

    /// <summary>Whether it did not answer, and sends frames in a format version older than the committed version.</summary>
    public bool SendsOlderFormat { get; init; }

    /// <summary>The members that have answered, and have not reached it at its address lately, or since its start.</summary>
    public IReadOnlyList<int>? NotReachedBy { get; init; }

    /// <summary>What one of those has tried last; null if none has said it.</summary>
    public ContactAttempt? LastAttempt { get; init; }

    // What the member says about itself; null if it did not answer.

    /// <summary>The mode, as in srvr; empty if it serves no clients.</summary>
    public string? Mode { get; init; }

    /// <summary>The number of entries that it has not applied, and the leader has.</summary>
    public long? Lag { get; init; }

    /// <summary>The number of connected clients.</summary>
    public int? Connections { get; init; }

    /// <summary>The size of its journal and its snapshots, with the space that is reserved for the open segment.</summary>
    public long? DiskBytes { get; init; }

    /// <summary>The members that have answered, and with which it has no link.</summary>
    public IReadOnlyList<int>? NotConnectedTo { get; init; }

    /// <summary>Its disk and its certificates; also null for a release that does not tell them.</summary>
    public HostStatus? Host { get; init; }
}

/// <summary>What a server knows about its machine. Members send it to each other as JSON.</summary>
/// <param name="FreeBytes">The free space on the device of the data folder, or of the journal if that has less, in whole MiB.</param>
/// <param name="CertificateExpires">When its first certificate expires; null if it has none.</param>
/// <param name="Problems">What is wrong with its files and ports, and what to do; null for nothing.</param>
/// <param name="Priority">Its priority for the leadership.</param>
/// <param name="Settings">Its <see cref="SharedSettings"/>. They contain hashes of secrets, so only members get them.</param>
/// <param name="Clients">Its <see cref="ServerListeners.BoundClients"/>.</param>
/// <param name="CannotWrite">Whether its last test of the disks has failed, or hangs.</param>
/// <param name="SecureClients">Its <see cref="ServerListeners.BoundSecureClients"/>.</param>
/// <param name="CannotCreate">Whether it would stop, or could not start again, when it needs its next file.</param>
/// <param name="Contacts">Its <see cref="PeerLinks.Contacts"/>. A report from before a reconfig or a restart lacks the new one.</param>
/// <param name="Limits">The limits that it would set as a leader.</param>
/// <param name="Attempts">Its <see cref="PeerLinks.Attempts"/>.</param>
/// <param name="Foreign">Its <see cref="EnsembleReport.OfOtherEnsemble"/>.</param>
/// <param name="Unlisted">Its <see cref="PeerLinks.UnlistedCalls"/>.</param>
/// <param name="AppliedClients">Its <see cref="ServerListeners.AppliedClients"/>.</param>
internal sealed record HostStatus(
    long? FreeBytes, DateTimeOffset? CertificateExpires, IReadOnlyList<string>? Problems, int Priority = 0,
    Dictionary<string, string>? Settings = null, string? Clients = null, bool CannotWrite = false, string? SecureClients = null,
    bool CannotCreate = false, IReadOnlyList<string>? Contacts = null, StateSize? Limits = null,
    IReadOnlyList<ContactAttempt>? Attempts = null, IReadOnlyList<int>? Foreign = null, IReadOnlyList<int>? Unlisted = null,
    string? AppliedClients = null)
{
    /// <summary>Whether its port without TLS, if it has one, is open at the client address of its line in the member list.</summary>
    public bool ListensAt(string listed) =>
        Clients is null || ((AppliedClients ?? listed) == listed && MemberListPorts.IsBoundAt(Clients, listed));

    /// <summary>Whether the server must not count for a majority because of its disk.</summary>
    public bool IsStuck() => CannotWrite || CannotCreate;
}

/// <summary>Why a server cannot be reached at an address. It has a remedy if a server has answered there.</summary>
internal sealed record ProbeFailure(string Why, string? Remedy = null, PeerFault Fault = default);

/// <summary>What speaks against a server as a new member.</summary>
/// <param name="IsStuck">Whether it says that its disk fails, or has less room than a member needs.</param>
/// <param name="OtherAccess">A setting by which it admits other clients than this server; null for none.</param>
internal sealed record CandidateStatus(bool IsStuck, string? OtherAccess);

/// <summary>The requests of a server's clients in a short time.</summary>
/// <remarks>It lists the clients and the znodes with the most requests. For znodes, requests in transactions do not count.</remarks>
internal sealed record TrafficSample(
    double Seconds, RequestTimes Reads, RequestTimes Writes, int Sessions, int Connections, IReadOnlyList<RequestCount> Clients,
    IReadOnlyList<RequestCount> Paths);

/// <summary>The number of requests of a kind, with their latencies in milliseconds.</summary>
/// <param name="Count">The number of requests in the sample.</param>
/// <param name="Average">The average latency in the sample.</param>
/// <param name="P99">The latency that 99 of 100 requests since the start of the server did not exceed.</param>
internal sealed record RequestTimes(long Count, double Average, double P99);

/// <summary>The number of requests of a client, or for a znode.</summary>
internal sealed record RequestCount(string Name, long Count);

/// <summary>The JSON of the control socket.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ServerStatus))]
[JsonSerializable(typeof(HostStatus))]
[JsonSerializable(typeof(CandidateStatus))]
[JsonSerializable(typeof(ProbeFailure))]
[JsonSerializable(typeof(TrafficSample))]
internal sealed partial class ControlJson : JsonSerializerContext;
