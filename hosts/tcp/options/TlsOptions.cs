namespace Quorate.Hosts.Tcp;

/// <summary>Whether clients need a certificate.</summary>
public enum ClientCertificates
{
    /// <summary>Clients are not asked for a certificate.</summary>
    None,
    /// <summary>Clients may present a certificate. An invalid one is refused.</summary>
    Want,
    /// <summary>Clients must present a valid certificate.</summary>
    Need,
}

/// <summary>TLS options of a port.</summary>
public sealed record TlsOptions
{
    /// <summary>The file with the server's certificate and key, PEM, PKCS#12 or JKS (ssl.keyStore.location).</summary>
    public required string KeyStore { get; init; }

    /// <summary>The password of <see cref="KeyStore"/>; null for none.</summary>
    public string? KeyStorePassword { get; init; }

    /// <summary>A file with that password, which is then read instead of it; null for none.</summary>
    public string? KeyStorePasswordFile { get; init; }

    /// <summary>The file with the trusted authorities for client certificates; null for those that the system trusts.</summary>
    public string? TrustStore { get; init; }

    /// <summary>The password of <see cref="TrustStore"/>; null for none.</summary>
    public string? TrustStorePassword { get; init; }

    /// <summary>A file with that password, which is then read instead of it; null for none.</summary>
    public string? TrustStorePasswordFile { get; init; }

    /// <summary>Whether the files are read again as soon as they change. Otherwise only SIGHUP makes the server read them.</summary>
    public bool WatchesFiles { get; init; } = true;

    /// <summary>Whether clients need a certificate.</summary>
    public ClientCertificates Clients { get; init; } = ClientCertificates.Need;

    /// <summary>The allowed protocol versions.</summary>
    public SslProtocols Protocols { get; init; } = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>Whether to check if a client's certificate was revoked (ssl.crl, ssl.ocsp).</summary>
    public bool CheckRevocation { get; init; }

    /// <summary>The allowed cipher suites; null for those of the system (ssl.ciphersuites). Not supported on Windows.</summary>
    public CipherSuitesPolicy? CipherSuites { get; init; }

    /// <summary>Whether a client's certificate must name its address, or the DNS name of that (ssl.clientHostnameVerification).</summary>
    public bool VerifiesClientHosts { get; init; }

    /// <summary>Whether clientPort or the peer port accepts connections with and without TLS (portUnification).</summary>
    public bool UnifiesPort { get; init; }

    /// <summary>The hosts by which clients may know the server.</summary>
    internal Func<string[]> OwnHosts { get; init; } = static () => [];

    /// <summary>The hosts in the server lines of all members.</summary>
    internal string[] MemberHosts { get; init; } = [];

    /// <summary>Returns the files, and no password.</summary>
    public override string ToString() => $"TlsOptions {{ KeyStore = {KeyStore}, TrustStore = {TrustStore} }}";
}
