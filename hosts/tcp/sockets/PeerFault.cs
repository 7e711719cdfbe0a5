namespace Quorate.Hosts.Tcp;

/// <summary>Why two members are not linked. The numbers are part of the protocol, so that both sides can log the reason.</summary>
internal enum PeerFault : byte
{
    /// <summary>No fault.</summary>
    None = 0,
    /// <summary>The peer closed the connection, or did not answer, during the handshake.</summary>
    Incomplete = 1,
    /// <summary>The peer uses another protocol.</summary>
    UnknownProtocol = 2,
    /// <summary>The peer has sslQuorum, but this side does not.</summary>
    UnexpectedTls = 3,
    /// <summary>The peer uses another version of the protocol.</summary>
    VersionMismatch = 4,
    /// <summary>The peer expected another member, or is not the expected member.</summary>
    WrongMember = 5,
    /// <summary>The peer has the id of this member.</summary>
    DuplicateId = 6,
    /// <summary>Only one of the two members has a peer secret configured.</summary>
    SecretMissing = 8,
    /// <summary>The peer secrets differ, or a proxy or attacker between the members terminates TLS.</summary>
    SecretMismatch = 9,
    /// <summary>The peer is on another machine and cannot be authenticated.</summary>
    NotAuthenticated = 10,
    /// <summary>The peer's certificate does not match the host in its server line.</summary>
    WrongCertificate = 11,
    /// <summary>Another live process with the same id is linked already.</summary>
    AlreadyLinked = 12,
    /// <summary>Too many handshakes are in progress.</summary>
    TooManyHandshakes = 13,
    /// <summary>The peer wants no link; it only checks whether the member can be reached.</summary>
    ProbeOnly = 14,
    /// <summary>The peer has no server line, so there is no host with which its certificate could be compared.</summary>
    NotListed = 15,
}

/// <summary>Why the last attempt to connect to a member failed.</summary>
/// <param name="Address">The address of the attempt.</param>
/// <param name="Why">The reason, as the end of a sentence.</param>
/// <param name="Remedy">What to do about the server that answered; null if none did.</param>
/// <param name="Fault">The fault of the handshake, if that is the reason.</param>
internal sealed record LinkFailure(PeerAddress Address, string Why, string? Remedy, PeerFault Fault = default)
{
    /// <summary>The socket error from the DNS lookup or the connect; <c>Success</c> if the failure was not a socket error.</summary>
    public SocketError Error { get; init; }

    /// <summary>Whether this server rejected the peer's certificate, rather than the other way around.</summary>
    public bool IsOwnRejection { get; init; }

    /// <summary>Whether the TLS handshake failed because of a certificate or the TLS settings.</summary>
    public bool IsOfTls { get; init; }

    /// <summary>
    /// Whether a server that may be the expected member has answered, and one side has rejected the other. A closed connection does not
    /// show that, because a proxy closes connections too when nothing runs behind it.
    /// </summary>
    public bool IsRejection =>
        IsOfTls || Fault is PeerFault.UnexpectedTls or PeerFault.VersionMismatch or PeerFault.SecretMissing or PeerFault.SecretMismatch
            or PeerFault.WrongCertificate or PeerFault.TooManyHandshakes;

    /// <summary>Converts the exception from a failed connection attempt into a reason and a remedy.</summary>
    public static LinkFailure Of(PeerAddress address, Exception e, bool wasEndedByPeer) =>
        e is InvalidCredentialException ? new(address, e.Message, PeerFaults.RenewCertificate) { IsOwnRejection = true, IsOfTls = true }
        : e is AuthenticationException ? new(address, e.Message, PeerFaults.CompareTls) { IsOfTls = true }
        : wasEndedByPeer ? new(address, PeerFaults.Describe(PeerFault.Incomplete), PeerFaults.CompareTls)
        : new(address, e is SocketException { SocketErrorCode: not SocketError.OperationAborted } ? e.Message.TrimEnd('.')
            : "it is not responding", null)
        { Error = (e as SocketException)?.SocketErrorCode ?? default };
}

/// <summary>
/// The last attempt of one member to reach another at an address. The failure is null if it succeeded, or if no attempt has finished yet.
/// </summary>
internal sealed record ContactAttempt(int From, int To, PeerAddress Address, LinkFailure? Failure);

/// <summary>A peer connection that was rejected because the connecting server is not in the member list.</summary>
internal sealed record UnlistedCall(ServerId Id, string From, Instant At);

/// <summary>Log messages for each <see cref="PeerFault"/>, worded so that either side of the connection can log them.</summary>
internal static class PeerFaults
{
    /// <summary>What to do if the TLS handshake fails, or the peer gives no reason.</summary>
    public const string CompareTls = "Check that server's log for details. The first port in its server line must be its peer port, "
        + "not a client or HTTP port; correct the line if needed. If any member uses TLS, sslQuorum must be the same on all members, "
        + "and each needs a certificate for its host from a trusted CA. Also compare ssl.quorum.protocol, ciphersuites and crl.";

    public const string RenewCertificate = "If that is not its peer port, correct its line. Otherwise give it a certificate for its host "
        + "from a trusted CA. If it has a valid one, check the member that rejects it: its trust store, its clock, "
        + "and (with ssl.quorum.crl) whether it can reach the CA.";

    public const string ShareSecret = "Give all members the same secret (quorate.peerSecretFile). "
        + "Members reload a changed file automatically. Restart any member whose configuration you change.";

    /// <summary>
    /// A warning to print before any advice to edit myid. Members whose ids are swapped may already be serving, and would refuse to restart
    /// if myid no longer matched their data.
    /// </summary>
    public const string SwappedIds =
        "If members have each other's ids, do not edit myid: stop them and swap their data directories, including myid and any dataLogDir.";

    /// <summary>Returns advice for the operator after a handshake failed while dialing the given member.</summary>
    /// <param name="fault">The fault.</param>
    /// <param name="member">The member that was expected.</param>
    /// <param name="found">The id of the server that answered.</param>
    public static string Remedy(PeerFault fault, ServerId member, ServerId found) => fault switch
    {
        PeerFault.WrongMember =>
            $"The server there has id {found}. If that is member {found}'s machine, do not edit myid: correct the line server.{member}, "
            + $"or its host in DNS or /etc/hosts. {SwappedIds} Otherwise write {member} to its myid and restart it.",
        PeerFault.SecretMissing or PeerFault.SecretMismatch => ShareSecret,
        PeerFault.AlreadyLinked => "If this server's myid is wrong, correct it and restart. Run quorate status on that machine: "
            + "if it lists different members than this one does, it belongs to another cluster, so correct its line. Otherwise one of the "
            + "two is a copy: keep the one running at the address in their server line, and stop the other. If both are, "
            + "keep the one with the current data.",
        PeerFault.WrongCertificate => "If this server's myid is wrong, correct it and restart. Otherwise run quorate members list on that "
            + "machine. If this server has moved from the host in that list, run quorate members add there with its new server line; "
            + "without a majority, correct that line on all members and restart them. If it has not moved, "
            + "give it a certificate for that host.",
        PeerFault.NotListed => "If this server is a member and has a leader, the other server has missed membership changes: give it the "
            + "current server lines, and restart it. If this server was removed, stop it. If it should be a member, run this on an "
            + "existing member: quorate members add \"server.ID=HOST:PEERPORT:ELECTIONPORT\". "
            + "A new cluster needs the same server lines on all members.",
        PeerFault.Incomplete or PeerFault.UnexpectedTls => CompareTls,
        PeerFault.UnknownProtocol => $"Stop the process that is using this port, or correct the line server.{member}. {CompareTls}",
        PeerFault.VersionMismatch => "Run the same release on all members.",
        _ => "Check that server's log for details.",
    };

    public static string Describe(PeerFault fault) => fault switch
    {
        PeerFault.Incomplete => "the connection was closed during the handshake",
        PeerFault.UnknownProtocol => "the other side does not use Quorate's peer protocol",
        PeerFault.UnexpectedTls =>
            "only one side uses TLS with a key store: sslQuorum must be the same on all members, unless portUnification=true",
        PeerFault.VersionMismatch => "the members use different versions of the peer protocol",
        PeerFault.WrongMember => "a different member was expected at this address: compare the server lines with the myid files",
        PeerFault.DuplicateId => "both members have the same id: compare the server lines with the myid files",
        PeerFault.SecretMissing => "only one of the members has a quorate.peerSecret",
        PeerFault.SecretMismatch => "the members have different values of quorate.peerSecret, or their connection is intercepted",
        PeerFault.NotAuthenticated =>
            "the members are on different machines and cannot authenticate: set quorate.peerSecretFile or sslQuorum=true on "
            + "all members, or quorate.peerInsecure=true on a network that only members can reach",
        PeerFault.WrongCertificate =>
            "the certificate does not match the host in the member's server line (ssl.quorum.hostnameVerification)",
        PeerFault.NotListed => "the connecting server is not in the member list, and with TLS only members are accepted",
        PeerFault.AlreadyLinked => "another process with the same id is connected: two members have the same myid",
        PeerFault.TooManyHandshakes => "too many handshakes are in progress (quorate.maxPeerHandshakes)",
        _ => "the reason is unknown to this version",
    };
}
