using System.Security.Cryptography.X509Certificates;

namespace Quorate.Hosts;

/// <summary>Chains of certificates that end at any certificate of a trust store, as in Java. .NET itself trusts only roots.</summary>
internal static class TrustAnchors
{
    private const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>Returns the faults of a built chain up to its first trusted certificate, and the number of certificates up to it.</summary>
    /// <remarks>A chain without a trusted certificate has the fault UntrustedRoot.</remarks>
    public static (X509ChainStatusFlags Faults, int Length) Verify(X509Chain chain)
    {
        var (faults, length) = (X509ChainStatusFlags.NoError, 0);
        foreach (var element in chain.ChainElements)
        {
            length++;
            faults = element.ChainElementStatus.Aggregate(faults, static (all, status) => all | status.Status);
            if (chain.ChainPolicy.CustomTrustStore.Any(anchor => anchor.RawDataMemory.Span.SequenceEqual(element.Certificate.RawData)))
                return (faults & ~NoRoot, length);
        }
        faults = chain.ChainStatus.Aggregate(faults, static (all, status) => all | status.Status);
        var isTrusted = chain.ChainPolicy.TrustMode == X509ChainTrustMode.System && length > 0 && (faults & NoRoot) == 0;
        return (isTrusted ? faults : (faults & ~NoRoot) | X509ChainStatusFlags.UntrustedRoot, length);
    }
}
