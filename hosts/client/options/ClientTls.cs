using System.Net.Security;

namespace Quorate;

/// <summary>Creates TLS options from PEM files.</summary>
public static class ClientTls
{
    /// <summary>Creates TLS options from PEM files: the authorities to trust, and the client's certificate if it has one.</summary>
    /// <remarks>
    /// Quorate's client reads the files again for each new connection, so certificate rotation needs no restart. While a file is missing
    /// or half written, or the key does not match the certificate, the client uses what it last loaded.
    /// </remarks>
    /// <param name="authorityFile">The certificates of the trusted authorities; null for those that the system trusts.</param>
    /// <param name="certificateFile">
    /// The client's certificate; null for none. Servers may use it as an identity of the session (x509).
    /// </param>
    /// <param name="keyFile">The private key; null if <paramref name="certificateFile"/> contains it.</param>
    /// <exception cref="ArgumentException">A file cannot be used. The message names the file and the reason.</exception>
    public static SslClientAuthenticationOptions FromPem(string? authorityFile, string? certificateFile = null, string? keyFile = null) =>
        new PemTlsOptions(authorityFile, certificateFile, keyFile, OpenShared);

    /// <summary>Opens a file without blocking its renewal on Windows.</summary>
    private static FileStream OpenShared(string path) => new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
}
