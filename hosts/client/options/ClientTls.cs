using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts;

namespace Quorate;

/// <summary>Creates TLS options from PEM files.</summary>
public static class ClientTls
{
    /// <summary>Creates TLS options from PEM files: the authorities to trust, and the client's certificate if it has one.</summary>
    /// <param name="authorityFile">The certificates of the trusted authorities; null for those that the system trusts.</param>
    /// <param name="certificateFile">
    /// The client's certificate; null for none. Servers may use it as an identity of the session (x509).
    /// </param>
    /// <param name="keyFile">The private key; null if <paramref name="certificateFile"/> contains it.</param>
    /// <exception cref="ArgumentException">A file cannot be used. The message names the file and the reason.</exception>
    public static SslClientAuthenticationOptions FromPem(string? authorityFile, string? certificateFile = null, string? keyFile = null)
    {
        var options = new SslClientAuthenticationOptions();
        if (authorityFile is not null)
        {
            var authorities = new X509Certificate2Collection();
            Load(authorityFile, pem => authorities.ImportFromPem(pem));
            if (authorities.Count == 0)
                throw new ArgumentException(
                    $"'{authorityFile}' holds no certificate; expected: PEM, -----BEGIN CERTIFICATE-----.", nameof(authorityFile));
            options.CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
            };
            options.CertificateChainPolicy.CustomTrustStore.AddRange(authorities);
            if (authorities.Any(static authority => authority.Subject != authority.Issuer))
                options.RemoteCertificateValidationCallback = static (_, _, chain, errors) =>
                    (errors & ~SslPolicyErrors.RemoteCertificateChainErrors) == 0 && TrustAnchors.Verify(chain!).Faults == 0;
        }
        string? key = null;
        if (certificateFile is not null && keyFile is not null)
            Load(keyFile, pem => key = pem);
        if (certificateFile is not null)
            Load(certificateFile, pem =>
            {
                if ((key ?? pem).Contains("ENCRYPTED PRIVATE KEY-----", StringComparison.Ordinal)
                    || (key ?? pem).Contains("Proc-Type: 4,ENCRYPTED", StringComparison.Ordinal))
                    throw new ArgumentException("Its key is encrypted. Make a plain one: openssl pkey -in FILE -out NEWFILE.");
                options.ClientCertificateContext = PemKeys.LoadChain(pem, key ?? pem);
            });
        return options;
    }

    private static void Load(string file, Action<string> load)
    {
        try
        {
            load(BoundedInput.ReadText(File.OpenRead(file)));
        }
        catch (Exception problem)
            when (problem is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new ArgumentException(
                $"'{file}' cannot be used for TLS: {problem.Message} " +
                "Expected: a PEM file with a certificate, and with its key if the file is the client's own.", problem);
        }
    }
}
