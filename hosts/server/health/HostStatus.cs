using Quorate.Kernel.StateMachine;

namespace Quorate.Hosts.Embedded;

/// <summary>A server's health report on its own disks, certificates, ports and settings. Members exchange it as JSON.</summary>
/// <param name="FreeBytes">The free space on the device of the data folder, or of the journal if that has less, in whole MiB.</param>
/// <param name="CertificateExpires">The earliest expiry time of its certificates; null if it has none.</param>
/// <param name="Problems">What is wrong with its files and ports, and what to do; null for nothing.</param>
/// <param name="Priority">Its priority for the leadership.</param>
/// <param name="Settings">Its <see cref="SharedSettings"/>. They contain hashes of secrets, so only members get them.</param>
/// <param name="Clients">Its <see cref="ServerListeners.BoundClients"/>.</param>
/// <param name="CannotWrite">Whether its last test write to the disks failed or is hanging.</param>
/// <param name="SecureClients">Its <see cref="ServerListeners.BoundSecureClients"/>.</param>
/// <param name="CannotCreate">Whether it cannot create new data files, and so would exit or fail to restart when it needs one.</param>
/// <param name="Contacts">Its <see cref="PeerLinks.Contacts"/>. A report from before a reconfig or a restart lacks the new contact.</param>
/// <param name="Limits">The limits that it would set as a leader.</param>
/// <param name="Attempts">Its <see cref="PeerLinks.Attempts"/>.</param>
/// <param name="Foreign">Its <see cref="EnsembleReport.OfOtherEnsemble"/>.</param>
/// <param name="Unlisted">Its <see cref="PeerLinks.UnlistedCalls"/>.</param>
/// <param name="AppliedClients">Its <see cref="ServerListeners.AppliedClients"/>.</param>
internal sealed record HostStatus(
    long? FreeBytes, DateTimeOffset? CertificateExpires, IReadOnlyList<Problem>? Problems, int Priority = 0,
    Dictionary<string, string>? Settings = null, string? Clients = null, bool CannotWrite = false, string? SecureClients = null,
    bool CannotCreate = false, IReadOnlyList<string>? Contacts = null, StateSize? Limits = null,
    IReadOnlyList<ContactAttempt>? Attempts = null, IReadOnlyList<int>? Foreign = null, IReadOnlyList<int>? Unlisted = null,
    string? AppliedClients = null)
{
    /// <summary>The server's memory usage for client connections and watches; null until it has finished recovery.</summary>
    public ClientLoad? ClientLoad { get; init; }

    /// <summary>Whether the server, when it leads, accepts a member's empty disk without a command.</summary>
    public bool AcceptsNewDisks { get; init; }

    /// <summary>The server's peer links with unusually slow round trips, from <see cref="Server.DegradedLinks"/>.</summary>
    public IReadOnlyList<DegradedLink>? DegradedLinks { get; init; }

    /// <summary>
    /// Whether the server's plaintext client port is bound to <paramref name="listed"/>, its client address in the member list. Also true
    /// if the server has no plaintext port.
    /// </summary>
    public bool ListensAt(string listed) =>
        Clients is null || ((AppliedClients ?? listed) == listed && MemberListPorts.IsBoundAt(Clients, listed));

    /// <summary>Whether the server cannot write or create files, and so must not be counted toward a working majority.</summary>
    public bool IsStuck() => CannotWrite || CannotCreate;
}
