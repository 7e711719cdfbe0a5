using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts;

namespace Quorate;

/// <summary>TLS options that can reload their PEM files. The inherited properties keep the values that were loaded first.</summary>
internal sealed class PemTlsOptions : SslClientAuthenticationOptions
{
    private static readonly RemoteCertificateValidationCallback TrustsIntermediates = static (_, _, chain, errors) =>
        (errors & ~SslPolicyErrors.RemoteCertificateChainErrors) == 0 && TrustAnchors.Verify(chain!).Faults == 0;

    private readonly PemSource<X509Certificate2Collection>? _authorities;
    private readonly PemSource<SslStreamCertificateContext>? _identity;
    private readonly X509ChainPolicy? _policy;

    /// <inheritdoc cref="ClientTls.FromPem"/>
    public PemTlsOptions(string? authorityFile, string? certificateFile, string? keyFile, Func<string, Stream> open)
    {
        if (authorityFile is not null)
        {
            _authorities = new([authorityFile], open, static texts => ParseAuthorities(texts[0]));
            _policy = new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
            _policy.CustomTrustStore.AddRange(_authorities.Initial);
            CertificateChainPolicy = _policy;
            RemoteCertificateValidationCallback = ValidationFor(_authorities.Initial);
        }
        if (certificateFile is not null)
        {
            _identity = new([certificateFile, keyFile ?? certificateFile], open, static texts => ParseIdentity(texts[0], texts[1]));
            ClientCertificateContext = _identity.Initial;
        }
    }

    /// <summary>Why the last connection could not use the current files; null if it could.</summary>
    public string? Problem => _identity?.Problem ?? _authorities?.Problem;

    /// <summary>
    /// Reloads the files into a copy of these options. Properties that the application has overridden are left unchanged.
    /// </summary>
    public void ReloadInto(SslClientAuthenticationOptions copy)
    {
        if (_identity is not null && ClientCertificateContext == _identity.Initial)
            copy.ClientCertificateContext = _identity.Reload();
        if (_authorities is null || CertificateChainPolicy != _policy)
            return;
        var authorities = _authorities.Reload();
        if (authorities == _authorities.Initial)
            return;
        var policy = _policy!.Clone();
        policy.CustomTrustStore.Clear();
        policy.CustomTrustStore.AddRange(_policy.CustomTrustStore.Except(_authorities.Initial).Concat(authorities).ToArray());
        copy.CertificateChainPolicy = policy;
        if (RemoteCertificateValidationCallback == ValidationFor(_authorities.Initial))
            copy.RemoteCertificateValidationCallback = ValidationFor(authorities);
    }

    private static RemoteCertificateValidationCallback? ValidationFor(X509Certificate2Collection authorities) =>
        authorities.Any(static authority => authority.Subject != authority.Issuer) ? TrustsIntermediates : null;

    private static X509Certificate2Collection ParseAuthorities(string pem)
    {
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPem(pem);
        return authorities.Count > 0 ? authorities : throw new ArgumentException("It has no certificate (-----BEGIN CERTIFICATE-----).");
    }

    private static SslStreamCertificateContext ParseIdentity(string certificates, string key)
    {
        var isEncrypted = key.Contains("ENCRYPTED PRIVATE KEY-----", StringComparison.Ordinal)
            || key.Contains("Proc-Type: 4,ENCRYPTED", StringComparison.Ordinal);
        if (isEncrypted)
            throw new ArgumentException("Its key is encrypted. Decrypt it: openssl pkey -in FILE -out NEWFILE.");
        return PemKeys.LoadChain(certificates, key);
    }
}
