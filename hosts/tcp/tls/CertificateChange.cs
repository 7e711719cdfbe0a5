using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using static Quorate.Hosts.Tcp.TlsCertificates;

namespace Quorate.Hosts.Tcp;

/// <summary>
/// Decides whether reloaded certificates may replace those in use. They are rejected only for a fault that the current certificates do not
/// already have.
/// </summary>
/// <remarks>A fault is returned as text that completes the sentence "The certificate X ...". Null means no fault.</remarks>
internal sealed class CertificateChange(TlsCertificates former, TlsCertificates next)
{
    private static readonly TimeSpan RevocationTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns why the new peer TLS files must not replace those in use, with a remedy; null if they are acceptable.</summary>
    /// <param name="options">The options of the connections.</param>
    /// <param name="hosts">The certificate must match one of these hosts; null if they are unknown.</param>
    public FileRefusal? RefusalForMembers(TlsOptions options, string[]? hosts)
    {
        var fault = FaultForMembers(hosts ?? HostsToKeep(options));
        if (fault is null && options.CheckRevocation)
            fault = NewRevocation();
        if (fault is null)
            return null;

        // The previous certificate may be the wrong one. Only the operator can tell, so the message explains how to force the change.
        return new($"{Refusal(fault)} If they are correct, and the previous files leave this member cut off, restart it.");
    }

    /// <summary>
    /// Returns why the client port's new TLS files must not replace those in use, with a remedy; null if they are acceptable.
    /// </summary>
    public FileRefusal? RefusalForClients(TlsOptions options)
    {
        if (FaultForClients(HostsToKeep(options)) is not { } fault)
            return null;
        if (IsWrongForAnyClient(options))
            return new(Refusal(fault));

        // This may be a planned change of host name or CA. Only the operator knows whether the clients are ready for it, so it takes a
        // restart.
        var why = $"{Refusal(fault)} If you are changing hosts or the CA, and clients are prepared for that, restart the members one at a "
            + $"time. Test a client after each restart. Before each restart, run: quorate status --changing {KeyStoreKey}";
        return new(why, MayBePlanned: true);
    }

    /// <summary>Returns why members with the previous files and options would reject a member that restarts with the new ones.</summary>
    public string? FaultAfterRestart(TlsOptions now, TlsOptions then, string[] hosts)
    {
        if (FaultForMembers(hosts) is { } fault)
            return fault;
        var newFaults = former.Verify(next.Chain) & ~former.Verify(former.Chain);
        if (newFaults != X509ChainStatusFlags.NoError)
            return former.Describe(newFaults, next.Leaf);
        if (next.TryHandshake(then, ofCaller: now) is not null)
            return "is not offered with any TLS version or cipher suite that they allow";
        var isCheckedAlready = now.CheckRevocation && then.KeyStore == now.KeyStore;
        return then.CheckRevocation && !isCheckedAlready ? FindRevoked(next) : null;
    }

    private string Refusal(string fault)
    {
        if (MissingIssuer() is { } missing && missing != fault)
            fault += $". It {missing}";
        return $"The certificate {next.Leaf.Subject} {fault}. Correct the files (see {Guide}). A restart would use them as they are.";
    }

    private string? FaultForMembers(string[] hosts)
    {
        if (LostHosts(hosts) is { } lost)
            return lost;
        if (TrustsOnlyItselfNow())
            return $"has replaced its CA as the only certificate in {next.TrustKey}, so this member would reject the others";

        var faultsBefore = former.Verify(former.Chain, ServerUsage, ClientUsage);
        var newFaults = next.Verify(next.Chain, ServerUsage, ClientUsage) & ~faultsBefore;
        if (newFaults != X509ChainStatusFlags.NoError)
            return next.Describe(newFaults, next.Leaf);

        var wasTrusted = !faultsBefore.HasFlag(X509ChainStatusFlags.UntrustedRoot);
        var othersRefuseNext = former.Verify(next.Chain, ServerUsage, ClientUsage).HasFlag(X509ChainStatusFlags.UntrustedRoot);
        if (wasTrusted && othersRefuseNext && next.Distrusts(former.Chain))
            return $"and {next.TrustKey} switch CAs at the same time, which would cut this member off from members with the previous files";
        return null;
    }

    /// <summary>
    /// Whether the new trust store contains only this member's own certificate instead of the CA, and so would reject a peer that was
    /// trusted before.
    /// </summary>
    private bool TrustsOnlyItselfNow()
    {
        var trustsOnlyItself = next.Policy.CustomTrustStore is [var only] && only.Equals(next.Leaf);
        return trustsOnlyItself && !former.IsPinned && former.LastTrusted is { } peer && next.Distrusts(peer);
    }

    private string? FaultForClients(string[] hosts)
    {
        if (LostHosts(hosts) is { } lost)
            return lost;
        // Java clients require the digitalSignature key usage, but .NET's chain validation does not check it.
        if (MaySign(former.Leaf) && !MaySign(next.Leaf))
            return "is missing the digitalSignature keyUsage, which clients require";
        if (!Lacks(former.Leaf, ServerUsage) && Lacks(next.Leaf, ServerUsage))
            return next.Describe(X509ChainStatusFlags.NotValidForUsage, next.Leaf);

        // The client port's trust store exists to verify clients, so it may legitimately drop the CA of the server's certificate. A chain
        // error therefore counts only if both the old and the new trust store report it.
        var faultsBefore = former.Verify(former.Chain, ServerUsage);
        var newFaults = next.Verify(next.Chain, ServerUsage) & former.Verify(next.Chain, ServerUsage) & ~faultsBefore;
        if (newFaults != X509ChainStatusFlags.NoError)
            return next.Describe(newFaults, next.Leaf);
        return faultsBefore.HasFlag(X509ChainStatusFlags.NotTimeValid) ? null : OtherAuthority();
    }

    /// <summary>Whether the new certificate has a fault that no change on the clients could accommodate.</summary>
    private bool IsWrongForAnyClient(TlsOptions options)
    {
        if (next.IsRefusedByClients || next.IsOfOtherMember(options))
            return true;
        if (MissingIssuer() is not null && next.Own.IntermediateCertificates.Count == 0)
            return true;
        var faults = next.Verify(next.Chain, ServerUsage) & ~X509ChainStatusFlags.UntrustedRoot;
        return faults != X509ChainStatusFlags.NoError;
    }

    /// <summary>
    /// Returns why a client that trusts only the previous certificate's CA would reject the new certificate; null if the CA is unchanged,
    /// or if the old or the new trust store trusts both chains.
    /// </summary>
    private string? OtherAuthority()
    {
        // A self-signed certificate has no CA, so its replacement cannot be required to have the same one.
        if (IsSelfSigned(former.Leaf))
            return null;
        var top = TopOf(former);
        if (next.Own.IntermediateCertificates.Prepend(next.Leaf).Any(sent => HaveSameIssuer(sent, top)))
            return null;
        if (MissingIssuer() is { } missing)
            return missing;
        if (TrustsBoth(former) || TrustsBoth(next))
            return null;
        return $"has a different CA than the previous one, which was issued by {top.Issuer}, and {next.TrustKey} does not trust both";

        bool TrustsBoth(TlsCertificates store) => !store.Distrusts(former.Chain) && !store.Distrusts(next.Chain);
    }

    /// <summary>Reports an intermediate certificate that the previous chain included, and that the new chain needs but lacks.</summary>
    private string? MissingIssuer()
    {
        var issuer = TopOf(next).Issuer;
        var wasSent = former.Own.IntermediateCertificates.Any(it => it.Subject == issuer);
        return wasSent ? $"is in a file without the intermediate certificate {issuer}" : null;
    }

    private string? LostHosts(string[] hosts)
    {
        var isLost = hosts.Any(former.IsFor) && !hosts.Any(next.IsFor);
        return isLost ? $"does not match {string.Join(" or ", hosts)}" : null;
    }

    /// <summary>Returns the previous certificate's hosts. The new certificate must match at least one of them.</summary>
    private string[] HostsToKeep(TlsOptions options)
    {
        // If the previous certificate matches one of this server's own hosts and the new one does not, require that host, so that the
        // change is rejected.
        foreach (var own in options.OwnHosts())
            if (!HostName.IsLoopback(own) && former.IsFor(own) && !next.IsFor(own))
                return [own];
        if (former.WasOfOtherMember)
            return [];

        // Also consider the new certificate's names, since it may name one host that the old wildcard covered. Loopback names are used only
        // if there are no others.
        var commonName = former.Leaf.GetNameInfo(X509NameType.SimpleName, forIssuer: false);
        string[] names = [.. HostsOf(former.Leaf), .. HostsOf(next.Leaf), commonName];
        string[] hosts = [.. names.Where(former.IsFor).Distinct()];
        var remote = Array.FindAll(hosts, static host => !HostName.IsLoopback(host));
        return remote.Length > 0 ? remote : hosts;
    }

    private string? NewRevocation() => FindRevoked(next) is { } revoked && FindRevoked(former) is null ? revoked : null;

    /// <summary>
    /// Checks the given certificates for revocation, waiting at most <c>RevocationTimeout</c>. A slower CRL or OCSP download continues in
    /// the background, and the next check uses its result.
    /// </summary>
    private static string? FindRevoked(TlsCertificates certificates) =>
        certificates.FindRevoked(RevocationTimeout, RevocationTimeout).GetAwaiter().GetResult();

    /// <summary>Returns the certificate closest to the root in the chain that the server sends.</summary>
    private static X509Certificate2 TopOf(TlsCertificates certificates) =>
        certificates.Own.IntermediateCertificates is [.., var last] ? last : certificates.Leaf;

    private static bool HaveSameIssuer(X509Certificate2 one, X509Certificate2 other)
    {
        if (one.Issuer != other.Issuer)
            return false;
        if (IssuerKeyOf(one) is not { } key || IssuerKeyOf(other) is not { } otherKey)
            return true;
        return key.Span.SequenceEqual(otherKey.Span);
    }

    private static ReadOnlyMemory<byte>? IssuerKeyOf(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier;
}
