using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Quorate.Hosts.Tcp;

/// <summary>
/// Reads certificates and keys from PEM and PKCS#12 files. The format is detected from the content, not from the file name.
/// </summary>
internal static class TlsFiles
{
    private static readonly byte[] JavaKeyStore = [0xfe, 0xed, 0xfe, 0xed];

    /// <summary>Reads the server's own certificate with its key, and the intermediate certificates.</summary>
    /// <exception cref="StartRefusedException">The file cannot be used. The message names it and says what to do.</exception>
    public static (X509Certificate2 Own, X509Certificate2Collection Others) Identity(
        string path, string? password, string key)
    {
        var all = Load(path, password, key);
        var own = all.FirstOrDefault(static certificate => certificate.HasPrivateKey)
            ?? throw new StartRefusedException($"{key}.location={path}: the file has no private key, only certificates.");
        all.Remove(own);
        return (own, all);
    }

    /// <summary>Reads the certificates of the trusted authorities.</summary>
    /// <exception cref="StartRefusedException">The file cannot be used. The message names it and says what to do.</exception>
    public static X509Certificate2Collection Trusted(string path, string? password, string key)
    {
        var all = Load(path, password, key);
        return all.Count > 0 ? all : throw new StartRefusedException($"{key}.location={path}: the file has no certificate.");
    }

    private static X509Certificate2Collection Load(string path, string? password, string key)
    {
        try
        {
            var bytes = File.ReadAllBytes(path);
            if (bytes.AsSpan().StartsWith(JavaKeyStore))
                throw new StartRefusedException(
                    $"{key}.location={path} is a Java key store (JKS), which only Java can read. Convert it: keytool -importkeystore "
                    + $"-srckeystore {path} -destkeystore {Path.ChangeExtension(path, ".p12")} -deststoretype PKCS12");
            return bytes.AsSpan().IndexOf("-----BEGIN "u8) >= 0 ? Pem(path, bytes, password, key) : Pkcs12(bytes, password);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new StartRefusedException(
                $"{key}.location={path}: the file is not PEM or PKCS#12, or {key}.password is wrong ({e.Message}).", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException($"{key}.location={path}: {e.Message}", e);
        }
    }

    private static X509Certificate2Collection Pem(string path, ReadOnlySpan<byte> bytes, string? password, string key)
    {
        var all = new X509Certificate2Collection();
        all.ImportFromPemFile(path);
        if (all.Count == 0 || bytes.IndexOf("PRIVATE KEY-----"u8) < 0)
            return all;
        var isEncrypted = bytes.IndexOf("-----BEGIN ENCRYPTED PRIVATE KEY-----"u8) >= 0;
        if (isEncrypted && string.IsNullOrEmpty(password))
            throw new StartRefusedException(
                $"{key}.location={path}: the private key is encrypted. Set {key}.password, or {key}.passwordPath.");
        // The first certificate of the file is the server's own; the key belongs to it.
        all[0] = isEncrypted ? X509Certificate2.CreateFromEncryptedPemFile(path, password) : X509Certificate2.CreateFromPemFile(path);
        return all;
    }

    private static X509Certificate2Collection Pkcs12(byte[] bytes, string? password) =>
        X509CertificateLoader.LoadPkcs12Collection(bytes, password, X509KeyStorageFlags.DefaultKeySet);
}
