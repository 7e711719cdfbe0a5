using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>A certificate authority for a test, and its certificates.</summary>
internal sealed class Certificates : IDisposable
{
    private static readonly DateTimeOffset From = DateTimeOffset.UtcNow.AddDays(-1);
    private static readonly DateTimeOffset To = DateTimeOffset.UtcNow.AddDays(30);

    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

    /// <summary>Installs <c>ChainScreen</c> as the quorate command does. It is process-wide, so all TLS tests must run with it.</summary>
    static Certificates() => ChainScreen.Install();

    /// <summary>Creates a root CA, or an intermediate CA if a parent is given. A root expires in 30 + <c>extraDays</c> days.</summary>
    public Certificates(string name = "CN=Test Authority", Certificates? parent = null, int extraDays = 0)
    {
        var request = new CertificateRequest(name, _key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        Authority = parent is null
            ? request.CreateSelfSigned(From, To.AddDays(extraDays))
            : request.Create(parent.Authority, From, To, RandomNumberGenerator.GetBytes(8)).CopyWithPrivateKey(_key);
    }

    public X509Certificate2 Authority { get; }

    /// <summary>Further extensions of the certificates that are issued from now on.</summary>
    public List<X509Extension> Extensions { get; } = [];

    /// <summary>The expiry date of certificates issued from now on. As with openssl, it may be later than the CA's own.</summary>
    public DateTimeOffset IssuesUntil { get; set; } = To.AddDays(-1);

    public X509Certificate2 Issue(string name, string host = "localhost", params string[] otherHosts)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(name, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, false));
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(host);
        foreach (var other in otherHosts)
            names.AddDnsName(other);
        if (host == "localhost")
            names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        Extensions.ForEach(request.CertificateExtensions.Add);
        using var issued = request.Create(
            Authority.SubjectName, X509SignatureGenerator.CreateForECDsa(_key), From, IssuesUntil, RandomNumberGenerator.GetBytes(8));
        return issued.CopyWithPrivateKey(key);
    }

    /// <summary>Returns a root certificate with this CA's name and key, valid for a year starting <c>fromDay</c> days from now.</summary>
    public X509Certificate2 Renew(int fromDay)
    {
        var request = new CertificateRequest(Authority.SubjectName, _key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(Authority.Extensions[0]);
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(fromDay), DateTimeOffset.UtcNow.AddDays(fromDay + 365));
    }

    /// <summary>Returns the PEM of a self-signed certificate and its key. It expires in the given number of days.</summary>
    public static string SelfSignedPem(int days, string name = "CN=localhost")
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate =
            new CertificateRequest(name, key, HashAlgorithmName.SHA256).CreateSelfSigned(From, From.AddDays(1 + days));
        return Pem(certificate);
    }

    /// <summary>Prepares a certificate for a handshake. Windows rejects the ephemeral key with which it was issued.</summary>
    public static SslStreamCertificateContext ContextOf(X509Certificate2 own, params X509Certificate2[] intermediates)
    {
        var usable = OperatingSystem.IsWindows() ? X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null) : own;
        return SslStreamCertificateContext.Create(usable, [.. intermediates], offline: true);
    }

    public static string Pem(X509Certificate2 certificate, string? password = null)
    {
        using var key = certificate.GetECDsaPrivateKey()!;
        var keyPem = password is null
            ? key.ExportPkcs8PrivateKeyPem()
            : key.ExportEncryptedPkcs8PrivateKeyPem(
                password, new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1000));
        return certificate.ExportCertificatePem() + "\n" + keyPem + "\n";
    }

    public void Dispose()
    {
        Authority.Dispose();
        _key.Dispose();
    }
}
