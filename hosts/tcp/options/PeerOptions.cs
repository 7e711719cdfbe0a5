namespace Quorate.Hosts.Tcp;

/// <summary>Provides options for peer connections. Peer addresses are part of the kernel settings.</summary>
public sealed record PeerOptions
{
    /// <summary>The prefix of the peer TLS configuration keys, for messages.</summary>
    internal const string TlsPrefix = "ssl.quorum.";

    internal const string TrustStoreKey = TlsPrefix + "trustStore.location";

    internal const int KeepAliveCheckSeconds = 2;

    /// <summary>The timeout for each step of a peer handshake.</summary>
    internal static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Gets or initializes the listen address for peer connections.</summary>
    public required ListenAddress Listen { get; init; }

    /// <summary>
    /// Gets or initializes the secret shared by all members (quorate.peerSecret), or <see langword="null"/> for none. During rotation,
    /// specify one secret per line: all are accepted, and this member uses the first.
    /// </summary>
    /// <remarks>Without <see cref="Tls"/>, members with a secret encrypt their connections with certificates that they generate.</remarks>
    public string? Secret { get; init; }

    /// <summary>
    /// Gets or initializes the file from which <see cref="Secret"/> is reloaded when it changes, or <see langword="null"/> if the secret is
    /// fixed.
    /// </summary>
    public string? SecretFile { get; init; }

    /// <summary>
    /// Gets or initializes the TLS options for peer connections (sslQuorum), or <see langword="null"/> for none. Connections are not
    /// encrypted if there is no <see cref="Secret"/> either.
    /// </summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>Whether <see cref="Tls"/> is used only for inbound connections, never for outbound ones.</summary>
    internal bool DialsPlain { get; init; }

    /// <summary>Reads myid again, and returns whether a restart would find the same id; null if the application sets the id.</summary>
    internal Func<bool>? KeepsId { get; init; }

    /// <summary>
    /// Gets or initializes a value indicating whether a member's certificate must match the host in its server line
    /// (ssl.quorum.hostnameVerification).
    /// </summary>
    public bool VerifyHostNames { get; init; } = true;

    /// <summary>
    /// Gets or initializes a value indicating whether members on other machines are accepted without authentication (quorate.peerInsecure).
    /// </summary>
    public bool Insecure { get; init; }

    /// <summary>
    /// The limit on unsent bytes queued for one peer, in addition to the link's largest frame. If it is exceeded, the link is closed and
    /// then reconnected.
    /// </summary>
    internal long UnsentBytesMax { get; init; } = 32 << 20;

    /// <summary>The real time between two keepalive checks of a link. Only tests change it.</summary>
    internal TimeSpan KeepAliveCheckInterval { get; init; } = TimeSpan.FromSeconds(KeepAliveCheckSeconds);

    /// <summary>Returns the listen address, omitting secrets.</summary>
    public override string ToString() => $"PeerOptions {{ Listen = {Listen} }}";
}
