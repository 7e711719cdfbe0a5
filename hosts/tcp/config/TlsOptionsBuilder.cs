using System.Security.Authentication;

namespace Quorate.Hosts.Tcp;

/// <summary>Builds the TLS options of a kind of connection from the configuration.</summary>
/// <param name="prefix">The prefix of the keys.</param>
internal sealed class TlsOptionsBuilder(string prefix)
{
    private const SslProtocols BothProtocols = SslProtocols.Tls12 | SslProtocols.Tls13;

    public string? KeyStore { get; set; }
    public string? KeyStorePassword { get; set; }
    public string? KeyStorePasswordFile { get; set; }
    public string? TrustStore { get; set; }
    public string? TrustStorePassword { get; set; }
    public string? TrustStorePasswordFile { get; set; }
    public bool WatchesFiles { get; set; } = true;
    public ClientCertificates ClientCertificates { get; set; } = ClientCertificates.Need;
    public SslProtocols? Protocol { get; set; }
    public SslProtocols? EnabledProtocols { get; set; }
    public bool CheckRevocation { get; set; }

    /// <summary>Builds the options.</summary>
    /// <param name="because">The setting that requires TLS, for the error message.</param>
    /// <exception cref="StartRefusedException">There is no certificate.</exception>
    public TlsOptions Build(string because) => new()
    {
        KeyStore = KeyStore ?? throw new StartRefusedException(
            $"{because}, but {prefix}keyStore.location is not set: name a PEM or PKCS#12 file with this server's certificate and key."),
        KeyStorePassword = KeyStorePassword,
        KeyStorePasswordFile = KeyStorePasswordFile,
        TrustStore = TrustStore,
        TrustStorePassword = TrustStorePassword,
        TrustStorePasswordFile = TrustStorePasswordFile,
        WatchesFiles = WatchesFiles,
        Clients = ClientCertificates,
        Protocols = EnabledProtocols ?? Protocol ?? BothProtocols,
        CheckRevocation = CheckRevocation,
    };
}
