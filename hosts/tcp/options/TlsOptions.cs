namespace Quorate.Hosts.Tcp;

/// <summary>Specifies whether clients must present a certificate.</summary>
public enum ClientCertificates
{
    /// <summary>Clients are not asked for a certificate.</summary>
    None,
    /// <summary>Clients may present a certificate. Invalid certificates are rejected.</summary>
    Want,
    /// <summary>Clients must present a valid certificate.</summary>
    Need,
}

/// <summary>Provides TLS options for a port.</summary>
public sealed record TlsOptions
{
    /// <summary>
    /// Gets or initializes the PEM, PKCS#12 or JKS file that contains the server certificate and key (ssl.keyStore.location).
    /// </summary>
    public required string KeyStore { get; init; }

    /// <summary>Gets or initializes the password for <see cref="KeyStore"/>, or <see langword="null"/> for none.</summary>
    public string? KeyStorePassword { get; init; }

    /// <summary>
    /// Gets or initializes the file to read the store password from, or <see langword="null"/> for none. It overrides a password that is
    /// set directly.
    /// </summary>
    public string? KeyStorePasswordFile { get; init; }

    /// <summary>
    /// Gets or initializes the file that contains the CAs trusted for client certificates, or <see langword="null"/> to use the system
    /// trust store.
    /// </summary>
    public string? TrustStore { get; init; }

    /// <summary>Gets or initializes the password for <see cref="TrustStore"/>, or <see langword="null"/> for none.</summary>
    public string? TrustStorePassword { get; init; }

    /// <summary>
    /// Gets or initializes the file to read the store password from, or <see langword="null"/> for none. It overrides a password that is
    /// set directly.
    /// </summary>
    public string? TrustStorePasswordFile { get; init; }

    /// <summary>
    /// Gets or initializes a value indicating whether to reload the files as soon as they change. If <see langword="false"/>, they are
    /// reloaded only on SIGHUP.
    /// </summary>
    public bool WatchesFiles { get; init; } = true;

    /// <summary>Gets or initializes a value indicating whether clients must present a certificate.</summary>
    public ClientCertificates Clients { get; init; } = ClientCertificates.Need;

    /// <summary>Gets or initializes the allowed protocol versions.</summary>
    public SslProtocols Protocols { get; init; } = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>Gets or initializes a value indicating whether to check client certificates for revocation (ssl.crl, ssl.ocsp).</summary>
    public bool CheckRevocation { get; init; }

    /// <summary>
    /// Gets or initializes the allowed cipher suites (ssl.ciphersuites), or <see langword="null"/> for the system defaults. Not supported
    /// on Windows.
    /// </summary>
    public CipherSuitesPolicy? CipherSuites { get; init; }

    /// <summary>
    /// Gets or initializes a value indicating whether a client's certificate must match its IP address or reverse DNS name
    /// (ssl.clientHostnameVerification).
    /// </summary>
    public bool VerifiesClientHosts { get; init; }

    /// <summary>
    /// Gets or initializes a value indicating whether clientPort or the peer port accepts both TLS and plaintext connections
    /// (portUnification).
    /// </summary>
    public bool UnifiesPort { get; init; }

    /// <summary>Returns the host names and addresses that clients may use to reach this server.</summary>
    internal Func<string[]> OwnHosts { get; init; } = static () => [];

    /// <summary>The host of every member, from the <c>server.N</c> configuration lines.</summary>
    internal string[] MemberHosts { get; init; } = [];

    /// <summary>Returns the file paths, omitting passwords.</summary>
    public override string ToString() => $"TlsOptions {{ KeyStore = {KeyStore}, TrustStore = {TrustStore} }}";
}
