using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Quorate.Hosts;

/// <summary>Loads PEM private keys in a form that every operating system's TLS stack accepts.</summary>
internal static class PemKeys
{
    /// <summary>Loads the first certificate of a PEM text with its private key.</summary>
    /// <param name="certificates">PEM text, not a path.</param>
    /// <param name="key">PEM text that contains the key. It can be the same text.</param>
    /// <param name="password">The password of an encrypted key; null for an unencrypted one.</param>
    /// <exception cref="CryptographicException">The certificate or the key is missing or malformed, or the password is wrong.</exception>
    /// <exception cref="ArgumentException">The key belongs to another certificate.</exception>
    public static X509Certificate2 Load(string certificates, string key, string? password = null)
    {
        var loaded = password is null
            ? X509Certificate2.CreateFromPem(certificates, key)
            : X509Certificate2.CreateFromEncryptedPem(certificates, key, password);
        return MakeUsable(loaded);
    }

    /// <summary>
    /// Returns an equivalent certificate whose private key the operating system's TLS stack can use. Use only the result afterwards,
    /// because this method may dispose <paramref name="loaded"/>.
    /// </summary>
    public static X509Certificate2 MakeUsable(X509Certificate2 loaded)
    {
        if (!OperatingSystem.IsWindows())
            return loaded;

        // Windows signs handshakes in another process, which cannot use an ephemeral key (dotnet/runtime#23749). A PKCS#12 import
        // keeps the key in the user's key store, until the certificate is disposed or finalized.
        using (loaded)
            return X509CertificateLoader.LoadPkcs12(loaded.Export(X509ContentType.Pkcs12), password: null);
    }

    /// <summary>Loads a certificate with its unencrypted key, and the intermediate certificates that follow it.</summary>
    /// <inheritdoc cref="Load"/>
    public static SslStreamCertificateContext LoadChain(string certificates, string key)
    {
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem(certificates);
        return SslStreamCertificateContext.Create(Load(certificates, key), chain, offline: true);
    }
}
