using System.Security.Cryptography.X509Certificates;

namespace Quorate.Hosts;

/// <summary>Chains of certificates that end at any certificate of a trust store, as in Java. .NET itself trusts only roots.</summary>
internal static class TrustAnchors
{
    private const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>The size of the shortest encoding of an RSA key with 1024 bits.</summary>
    private const int RsaKeyBytesMin = 138;

    /// <summary>Returns the faults of a built chain up to its first trusted certificate, and the number of certificates up to it.</summary>
    /// <remarks>A chain without a trusted certificate has the fault UntrustedRoot.</remarks>
    public static (X509ChainStatusFlags Faults, int Length) Verify(X509Chain chain)
    {
        var (faults, length) = (X509ChainStatusFlags.NoError, 0);
        foreach (var element in chain.ChainElements)
        {
            length++;
            faults = element.ChainElementStatus.Aggregate(faults, static (all, status) => all | status.Status);
            var isAnchor = chain.ChainPolicy.CustomTrustStore.Any(it => it.RawDataMemory.Span.SequenceEqual(element.Certificate.RawData));
            if (CanBeForged(element.Certificate, needsSignature: !isAnchor && length < chain.ChainElements.Count))
                faults |= X509ChainStatusFlags.HasWeakSignature;
            if (isAnchor)
                return (faults & ~NoRoot, length);
        }
        faults = chain.ChainStatus.Aggregate(faults, static (all, status) => all | status.Status);
        var isTrusted = chain.ChainPolicy.TrustMode == X509ChainTrustMode.System && length > 0 && (faults & NoRoot) == 0;
        return (isTrusted ? faults : (faults & ~NoRoot) | X509ChainStatusFlags.UntrustedRoot, length);
    }

    /// <summary>Java refuses RSA below 1024 bits, and signatures with MD2, MD4 or MD5. .NET on Linux accepts them.</summary>
    private static bool CanBeForged(X509Certificate2 certificate, bool needsSignature) =>
        (certificate.GetKeyAlgorithm() is "1.2.840.113549.1.1.1" or "1.2.840.113549.1.1.10"
            && certificate.GetPublicKey().Length < RsaKeyBytesMin)
        || (needsSignature && HasBrokenHash(certificate.SignatureAlgorithm.Value));

    /// <summary>Whether the OID of a signature algorithm is that of RSA with MD2, MD4 or MD5.</summary>
    public static bool HasBrokenHash(string? oid) => oid is "1.2.840.113549.1.1.2" or "1.2.840.113549.1.1.3" or "1.2.840.113549.1.1.4";
}
