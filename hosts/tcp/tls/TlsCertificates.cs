using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Quorate.Hosts.Tcp;

/// <summary>The certificate of a server for a kind of connection, and the authorities whose certificates it accepts.</summary>
internal sealed class TlsCertificates
{
    private static readonly TimeSpan WarnBefore = TimeSpan.FromDays(30);

    private TlsCertificates(TlsOptions options, string prefix)
    {
        var (own, others) =
            TlsFiles.Identity(options.KeyStore, PasswordOf(options.KeyStorePassword, options.KeyStorePasswordFile), prefix + "keyStore");
        Own = SslStreamCertificateContext.Create(own, others, offline: true);
        Policy = new()
        {
            RevocationMode = options.CheckRevocation ? X509RevocationMode.Online : X509RevocationMode.NoCheck,
            // The certificate of a peer must not make the server download anything. Peers send their intermediate certificates.
            DisableCertificateDownloads = true,
        };
        if (options.TrustStore is null)
            return;
        Policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        Policy.CustomTrustStore.AddRange(TlsFiles.Trusted(
            options.TrustStore, PasswordOf(options.TrustStorePassword, options.TrustStorePasswordFile), prefix + "trustStore"));
    }

    /// <summary>The server's certificate with its key.</summary>
    public SslStreamCertificateContext Own { get; }

    /// <summary>How the certificates of peers are checked.</summary>
    public X509ChainPolicy Policy { get; }

    /// <summary>When the server's certificate expires.</summary>
    public DateTimeOffset Expires => Own.TargetCertificate.NotAfter;

    /// <summary>Reads the certificates.</summary>
    /// <param name="options">The options of the connections.</param>
    /// <param name="prefix">The prefix of their configuration keys.</param>
    /// <exception cref="StartRefusedException">A file cannot be used.</exception>
    public static Reloadable<TlsCertificates> Read(TlsOptions options, string prefix) => new(
        $"{prefix}keyStore.location={options.KeyStore}",
        [options.KeyStore, options.KeyStorePasswordFile, options.TrustStore, options.TrustStorePasswordFile],
        options.WatchesFiles, () => new(options, prefix));

    /// <summary>Describes when the certificate expires, if that is soon or has happened, as the end of a sentence.</summary>
    public string? DescribeExpiry(DateTimeOffset now) =>
        Expires <= now ? string.Create(CultureInfo.InvariantCulture, $"has expired on {Expires.UtcDateTime:yyyy-MM-dd}")
        : Expires <= now + WarnBefore ? string.Create(CultureInfo.InvariantCulture, $"expires on {Expires.UtcDateTime:yyyy-MM-dd}")
        : null;

    private static string? PasswordOf(string? password, string? file)
    {
        if (file is null)
            return password;
        try
        {
            return File.ReadAllText(file).TrimEnd('\r', '\n');
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException($"The file with the password, {file}, cannot be read: {e.Message}", e);
        }
    }
}
