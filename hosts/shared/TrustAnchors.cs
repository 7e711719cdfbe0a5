using System.Security.Cryptography.X509Certificates;

namespace Quorate.Hosts;

/// <summary>
/// Validates certificate chains, accepting any certificate in the trust store as an anchor, as Java does. .NET trusts only roots.
/// </summary>
internal static class TrustAnchors
{
    private const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>The minimum encoded sizes of 1024-bit RSA and DSA public keys, and of a 224-bit elliptic curve coordinate.</summary>
    private const int RsaKeyBytesMin = 138, DsaKeyBytesMin = 126, CoordinateBytesMin = 28;

    /// <summary>
    /// Walks the given chain from the leaf to the first trusted certificate, and returns the errors and the number of certificates in that
    /// part.
    /// </summary>
    /// <remarks>A chain without a trusted certificate has the fault UntrustedRoot.</remarks>
    public static (X509ChainStatusFlags Faults, int Length) Verify(X509Chain chain)
    {
        var faults = X509ChainStatusFlags.NoError;
        var length = 0;
        foreach (var element in chain.ChainElements)
        {
            length++;
            faults = element.ChainElementStatus.Aggregate(faults, static (all, status) => all | status.Status);
            var isAnchor = chain.ChainPolicy.CustomTrustStore.Any(it => it.RawDataMemory.Span.SequenceEqual(element.Certificate.RawData));
            if (CanBeForged(element.Certificate, needsSignature: !isAnchor && length < chain.ChainElements.Count))
                faults |= X509ChainStatusFlags.HasWeakSignature;
            // OpenSSL lets the top of a chain issue certificates without basicConstraints. Like Java, reject that for X.509 v3
            // certificates.
            if (length > 1 && element.Certificate.Version >= 3 && !IsAuthority(element.Certificate))
                faults |= X509ChainStatusFlags.InvalidBasicConstraints;
            if (isAnchor)
                return (faults & ~NoRoot, length);
        }
        faults = chain.ChainStatus.Aggregate(faults, static (all, status) => all | status.Status);
        var isTrusted = chain.ChainPolicy.TrustMode == X509ChainTrustMode.System && length > 0 && (faults & NoRoot) == 0;
        return (isTrusted ? faults : (faults & ~NoRoot) | X509ChainStatusFlags.UntrustedRoot, length);
    }

    /// <summary>Whether the certificate's basicConstraints extension has CA:true.</summary>
    public static bool IsAuthority(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509BasicConstraintsExtension>().Any(static it => it.CertificateAuthority);

    /// <summary>Detects short keys and MD2, MD4 or MD5 signatures, which Java rejects but .NET on Linux accepts.</summary>
    private static bool CanBeForged(X509Certificate2 certificate, bool needsSignature) =>
        (needsSignature && HasBrokenHash(certificate.SignatureAlgorithm.Value))
        || (certificate.GetPublicKey() is var key && key.Length < certificate.GetKeyAlgorithm() switch
        {
            "1.2.840.113549.1.1.1" or "1.2.840.113549.1.1.10" => RsaKeyBytesMin,
            "1.2.840.10040.4.1" => DsaKeyBytesMin,
            "1.2.840.10045.2.1" => 1 + (key is [2 or 3, ..] ? 1 : 2) * CoordinateBytesMin,   // a compressed point has one coordinate
            _ => 0,
        });

    /// <summary>Whether the OID of a signature algorithm is that of RSA with MD2, MD4 or MD5.</summary>
    public static bool HasBrokenHash(string? oid) => oid is "1.2.840.113549.1.1.2" or "1.2.840.113549.1.1.3" or "1.2.840.113549.1.1.4";
}
