using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests that the server rejects certificate chains that an attacker could forge or misuse. A .NET client may refuse to send such chains,
/// so most tests call the verification code directly.
/// </summary>
public sealed class WeakCertificateTests
{
    private const string Weak = "relies on MD5, on RSA or DSA below 1024 bits, or on a curve below 224 bits. Issue a new one";

    [Theory]
    [InlineData(2048, 1024, "SHA256", false)]
    [InlineData(2048, 512, "SHA256", true)]
    [InlineData(768, 1024, "SHA256", true)]
    [InlineData(1024, 1024, "MD5", true)]
    public void A_chain_with_a_short_RSA_key_or_an_MD5_signature_is_rejected(int issuerBits, int clientBits, string hash, bool isRefused)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "other systems have their own rules for weak keys");
        using var folder = new TempFolder();
        using var root = new Certificates();
        using var rootKey = root.Authority.GetECDsaPrivateKey()!;
        using var issuerKey = RSA.Create(issuerBits);
        using var clientKey = RSA.Create(clientBits);
        var (since, until) = (DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddDays(1));
        var request = new CertificateRequest("CN=issuer", issuerKey, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using var issuer = request.Create(root.Authority.SubjectName, X509SignatureGenerator.CreateForECDsa(rootKey), since, until, [1]);
        using var client = new CertificateRequest("CN=client", clientKey, new HashAlgorithmName(hash), RSASignaturePadding.Pkcs1)
            .Create(issuer.SubjectName, new RsaSigner(issuerKey), since, until, [2]);
        using var server = root.Issue("CN=server");
        var (key, trust) = (folder.Write("key", Certificates.Pem(server)), folder.Write("trust", root.Authority.ExportCertificatePem()));
        var certificates = TlsCertificates.Read(new() { KeyStore = key, TrustStore = trust }, "ssl.").Current;

        var fault = certificates.Describe(certificates.Verify([client, issuer]), client);

        Assert.Equal(isRefused ? Weak : null, fault);
    }

    [Theory]
    [InlineData("1.3.132.0.6", true, Weak), InlineData("1.2.840.10045.3.1.1", true, Weak), InlineData("1.3.132.0.33", true, null)]
    [InlineData("1.2.840.10045.3.1.7", false, "depends on an issuer whose basicConstraints lack CA:true, or forbid a chain of this length")]
    public void A_trusted_certificate_can_issue_others_only_if_it_is_a_CA_with_a_strong_key(string curve, bool isAuthority, string? fault)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "other systems have their own rules for weak keys");
        using var folder = new TempFolder();
        using var root = new Certificates();
        using var server = root.Issue("CN=server");
        using var key = ECDsa.Create(ECCurve.CreateFromValue(curve));
        var (since, until) = (DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddDays(1));
        var request = new CertificateRequest("CN=trusted", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(isAuthority ? new X509BasicConstraintsExtension(true, false, 0, true)
            : new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyCertSign, critical: true));
        using var trusted = request.CreateSelfSigned(since, until);
        using var client = new CertificateRequest(new("CN=admin"), server.PublicKey, HashAlgorithmName.SHA256)
            .Create(trusted.SubjectName, X509SignatureGenerator.CreateForECDsa(key), since, until, [1]);
        var (own, trust) = (folder.Write("key", Certificates.Pem(server)), folder.Write("trust", trusted.ExportCertificatePem()));
        var certificates = TlsCertificates.Read(new() { KeyStore = own, TrustStore = trust }, "ssl.").Current;

        Assert.Equal(fault, certificates.Describe(certificates.Verify([client]), client));
        Assert.Equal(fault is Weak ? Weak : null, certificates.Describe(certificates.Verify([trusted]), trusted));
    }

    [Theory]
    [InlineData(X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyAgreement, false, true)]
    [InlineData(X509KeyUsageFlags.NonRepudiation, false, false)]
    [InlineData(X509KeyUsageFlags.CrlSign, false, false)]
    [InlineData(X509KeyUsageFlags.NonRepudiation, true, true)]
    public void A_certificate_without_digitalSignature_is_accepted_only_if_it_is_pinned(
        X509KeyUsageFlags usages, bool isPinned, bool isAccepted)
    {
        using var folder = new TempFolder();
        using var root = new Certificates();
        using var server = root.Issue("CN=server");
        root.Extensions.Add(new X509KeyUsageExtension(usages, critical: true));
        using var client = root.Issue("CN=client");
        var options = new TlsOptions
        {
            KeyStore = folder.Write("key", Certificates.Pem(server)),
            TrustStore = folder.Write("trust", (isPinned ? client : root.Authority).ExportCertificatePem()),
        };
        var certificates = TlsCertificates.Read(options, "ssl.");
        using var chain = new X509Chain { ChainPolicy = certificates.Current.Policy.Clone() };
        _ = chain.Build(client);
        var accepts = new TlsHandshake(options, certificates).AuthenticationOptions().RemoteCertificateValidationCallback!;

        Assert.Equal(isAccepted, accepts(this, client, chain, SslPolicyErrors.None));
        Assert.Equal(isAccepted, certificates.Current.Verify([client]) == X509ChainStatusFlags.NoError);
    }

    [Theory]
    [InlineData(0x40, false), InlineData(0x80, true), InlineData(0xC0, true)]
    public async Task A_client_certificate_is_rejected_if_its_nsCertType_allows_only_server_use(byte type, bool isServed)
    {
        await using var port = new TlsPort();
        await port.Start();
        port.Authority.Extensions.Add(new X509Extension("2.16.840.1.113730.1.1", [0x03, 0x02, 0x06, type], critical: false));
        Assert.Equal(isServed, await port.Serves(TlsPort.As(port.Authority.Issue("CN=client"))));
    }

    /// <summary>A custom signer, because .NET's own signature generator does not support MD5.</summary>
    private sealed class RsaSigner(RSA key) : X509SignatureGenerator
    {
        public override byte[] GetSignatureAlgorithmIdentifier(HashAlgorithmName hashAlgorithm) =>
            Convert.FromHexString(hashAlgorithm.Name == "MD5" ? "300d06092a864886f70d0101040500" : "300d06092a864886f70d01010b0500");

        public override byte[] SignData(byte[] data, HashAlgorithmName hashAlgorithm) =>
            key.SignData(data, hashAlgorithm, RSASignaturePadding.Pkcs1);

        protected override PublicKey BuildPublicKey() => new(key);
    }
}
