using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>A throwaway certificate authority that issues certificates for tests.</summary>
internal sealed class Certificates : IDisposable
{
    private static readonly DateTimeOffset From = DateTimeOffset.UtcNow.AddDays(-1);
    private static readonly DateTimeOffset To = DateTimeOffset.UtcNow.AddDays(30);

    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

    /// <summary>
    /// Installs <c>ChainScreen</c>, the early check of peer certificate chains, as the <c>quorate</c> command does. It affects the whole
    /// process, so installing it here makes TLS tests behave the same in any order.
    /// </summary>
    static Certificates() => ChainScreen.Install();

    /// <summary>Creates a root CA, or an intermediate CA if a parent is given. A root expires in 30 + <c>extraDays</c> days.</summary>
    public Certificates(
        string name = "CN=Test Authority", Certificates? parent = null, int extraDays = 0, X509Extension[]? extensions = null)
    {
        var request = new CertificateRequest(name, _key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        Array.ForEach(extensions ?? [], request.CertificateExtensions.Add);
        Authority = parent is null
            ? request.CreateSelfSigned(From, To.AddDays(extraDays))
            : request.Create(parent.Authority, From, To, RandomNumberGenerator.GetBytes(8)).CopyWithPrivateKey(_key);
    }

    public X509Certificate2 Authority { get; }

    /// <summary>Extra X.509 extensions that <c>Issue</c> adds to each certificate.</summary>
    public List<X509Extension> Extensions { get; } = [];

    /// <summary>
    /// The expiry date that <c>Issue</c> gives to certificates. It may be later than the CA's own expiry, which openssl also allows.
    /// </summary>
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

    /// <summary>
    /// Builds a TLS certificate context for the given certificate. Windows cannot use an in-memory private key for TLS, so there the
    /// certificate is first exported and reloaded as PKCS #12.
    /// </summary>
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
