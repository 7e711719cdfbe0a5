using Quorate.Kernel.StateMachine;

namespace Quorate.Hosts.Embedded;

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
    /// <summary>Its client memory usage; null until it has recovered.</summary>
    public ClientLoad? ClientLoad { get; init; }

    /// <summary>Its <see cref="Server.DegradedLinks"/>.</summary>
    public IReadOnlyList<DegradedLink>? DegradedLinks { get; init; }

    /// <summary>Whether its port without TLS, if it has one, is open at the client address of its line in the member list.</summary>
    public bool ListensAt(string listed) =>
        Clients is null || ((AppliedClients ?? listed) == listed && MemberListPorts.IsBoundAt(Clients, listed));

    /// <summary>Whether the server must not count for a majority because of its disk.</summary>
    public bool IsStuck() => CannotWrite || CannotCreate;
}
