namespace Quorate.Hosts.Embedded;

/// <summary>Builds the TLS options for either client or peer connections from the configuration.</summary>
/// <param name="prefix">The key prefix: "ssl." for clients, or "ssl.quorum." for peers.</param>
internal sealed class TlsOptionsBuilder(string prefix)
{
    /// <summary>The TLS options that configuration keys set directly. <c>Build</c> combines them with the other properties.</summary>
    public TlsOptions Options { get; set; } = new() { KeyStore = "" };

    public ClientCertificates ClientCertificates { get; set; } = ClientCertificates.Need;
    public SslProtocols? EnabledProtocols { get; set; }
    public ConfigValue? CipherSuites { get; set; }
    public bool VerifiesHosts { get; set; } = true;
    public bool VerifiesClientHosts { get; set; }
    public bool UnifiesPort { get; set; }

    /// <summary>Builds the options.</summary>
    /// <param name="because">The setting that requires TLS, for the error message.</param>
    /// <exception cref="StartRefusedException">There is no certificate.</exception>
    public TlsOptions Build(string because) => WithCipherSuites(Options with
    {
        KeyStore = Options.KeyStore is not "" ? Options.KeyStore : throw new StartRefusedException(
            $"{because}, but {prefix}keyStore.location is not set: specify a PEM, "
            + "PKCS#12 or JKS file with the server's certificate and key."),
        Clients = ClientCertificates,
        Protocols = EnabledProtocols ?? Options.Protocols,
        VerifiesClientHosts = VerifiesHosts && VerifiesClientHosts,
        UnifiesPort = UnifiesPort,
    });

    /// <summary>
    /// Applies the configured cipher suites, skipping unknown ones. As in Java, a TLS version stays enabled only if at least one of its
    /// suites is configured.
    /// </summary>
    private TlsOptions WithCipherSuites(TlsOptions options)
    {
        if (CipherSuites is not { } listed)
            return options;
        if (OperatingSystem.IsWindows())
            throw listed.Refused("on Windows, system policy determines the cipher suites. Set them there, and remove this key");
        var policy = new CipherSuitesPolicy(
            from name in listed.List()
            let suite = Enum.TryParse<TlsCipherSuite>(name.Replace("SSL_", "TLS_", StringComparison.Ordinal), out var known) ? known : 0
            where suite != 0 && (IsOfTls13(suite) || IsAvailable(suite))
            select suite);
        var protocols = options.Protocols & policy.AllowedCipherSuites.Select(IsOfTls13)
            .Aggregate(SslProtocols.None, static (all, isNew) => all | (isNew ? SslProtocols.Tls13 : SslProtocols.Tls12));
        return protocols != SslProtocols.None ? options with { CipherSuites = policy, Protocols = protocols } : throw listed.Refused(
            "expected at least one suite that this system supports for the enabled TLS versions, "
            + "such as TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384");

        static bool IsOfTls13(TlsCipherSuite suite) => (int)suite >> 8 == 0x13;

        // Tests whether OpenSSL supports a TLS 1.2 suite by starting a dummy handshake with only that suite. OpenSSL rejects an unsupported
        // suite up front. With a supported one, the handshake fails later with an IOException, because nobody answers.
        static bool IsAvailable(TlsCipherSuite suite)
        {
            using var stream = new SslStream(new MemoryStream());
            return !OperatingSystem.IsLinux() || stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                CipherSuitesPolicy = new([suite]),
                EnabledSslProtocols = SslProtocols.Tls12,
            }).Exception?.InnerException is IOException;
        }
    }
}
