namespace Quorate.Hosts.Tcp;

/// <summary>Options of the links with other members. Their addresses are in the kernel's settings.</summary>
public sealed record PeerOptions
{
    /// <summary>The beginning of the keys for TLS between members, for messages.</summary>
    internal const string TlsPrefix = "ssl.quorum.";

    internal const string TrustStoreKey = TlsPrefix + "trustStore.location";

    /// <summary>How long a member waits for each step of a handshake with another.</summary>
    internal static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The address on which other members connect.</summary>
    public required ListenAddress Listen { get; init; }

    /// <summary>
    /// The secret that all members share (quorate.peerSecret); null for none. While it is being changed, each line has a secret that is
    /// accepted, and the first is used.
    /// </summary>
    public string? Secret { get; init; }

    /// <summary>The file from which <see cref="Secret"/> is read again when it changes; null if it does not change.</summary>
    public string? SecretFile { get; init; }

    /// <summary>The TLS options of the links (sslQuorum); null for no encryption.</summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>Whether this member connects without TLS, and uses <see cref="Tls"/> only for members that connect with it.</summary>
    internal bool DialsPlain { get; init; }

    /// <summary>Reads myid again, and returns whether a restart would find the same id; null if the application sets the id.</summary>
    internal Func<bool>? KeepsId { get; init; }

    /// <summary>Whether a member's certificate must match the host in its server line (ssl.quorum.hostnameVerification).</summary>
    public bool VerifyHostNames { get; init; } = true;

    /// <summary>Whether members on other machines are accepted without authentication (quorate.peerInsecure).</summary>
    public bool Insecure { get; init; }

    /// <summary>The largest number of unsent bytes for a member. Above it, the link is closed and restored.</summary>
    internal long UnsentBytesMax { get; init; } = 32 << 20;

    /// <summary>Returns the address, and no secret.</summary>
    public override string ToString() => $"PeerOptions {{ Listen = {Listen} }}";
}
