using System.Net.Security;

namespace Quorate;

/// <summary>Creates TLS options from PEM files.</summary>
public static class ClientTls
{
    /// <summary>Creates TLS options from PEM files that contain the trusted CA certificates and an optional client certificate.</summary>
    /// <remarks>
    /// The Quorate client reloads the files for each new connection, so certificate rotation does not require a restart. If a file is
    /// missing or partially written, or the key does not match the certificate, the client keeps using the last version it loaded.
    /// </remarks>
    /// <param name="authorityFile">The trusted CA certificates, or <see langword="null"/> to use the system trust store.</param>
    /// <param name="certificateFile">
    /// The client certificate, or <see langword="null"/> for none. Servers may use it as the session's x509 identity.
    /// </param>
    /// <param name="keyFile">The private key, or <see langword="null"/> if <paramref name="certificateFile"/> contains it.</param>
    /// <exception cref="ArgumentException">A file cannot be used. The message names the file and the reason.</exception>
    public static SslClientAuthenticationOptions FromPem(string? authorityFile, string? certificateFile = null, string? keyFile = null) =>
        new PemTlsOptions(authorityFile, certificateFile, keyFile, OpenShared);

    /// <summary>Opens a file with sharing flags that let certificate rotation replace it on Windows.</summary>
    private static FileStream OpenShared(string path) => new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
}
