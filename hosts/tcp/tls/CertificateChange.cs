using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using static Quorate.Hosts.Tcp.TlsCertificates;

namespace Quorate.Hosts.Tcp;

/// <summary>Decides whether new certificates may replace those in use: they must have no fault that the former ones lack.</summary>
/// <remarks>A fault is described as the end of a sentence about the new certificate. Null stands for none.</remarks>
internal sealed class CertificateChange(TlsCertificates former, TlsCertificates next)
{
    private static readonly TimeSpan RevocationTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Says why the files for members must not replace those in use, and what to do; null if they may.</summary>
    /// <param name="options">The options of the connections.</param>
    /// <param name="hosts">The certificate must match one of these hosts; null if they are unknown.</param>
    public FileRefusal? RefusalForMembers(TlsOptions options, string[]? hosts)
    {
        var fault = FaultForMembers(hosts ?? HostsToKeep(options));
        if (fault is null && options.CheckRevocation)
            fault = NewRevocation();
        if (fault is null)
            return null;

        // Only the operator knows whether the former certificate was the wrong one.
        return new($"{Refusal(fault)} If they are correct, and the previous files leave this member cut off, restart it.");
    }

    /// <summary>Says why the files for clients must not replace those in use, and what to do; null if they may.</summary>
    public FileRefusal? RefusalForClients(TlsOptions options)
    {
        if (FaultForClients(HostsToKeep(options)) is not { } fault)
            return null;
        if (IsWrongForAnyClient(options))
            return new(Refusal(fault));

        // Only the operator knows whether clients expect the new certificate.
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

    /// <summary>Whether the member's own certificate has replaced the authority in the trust store, which a peer depends on.</summary>
    private bool TrustsOnlyItselfNow()
    {
        var trustsOnlyItself = next.Policy.CustomTrustStore is [var only] && only.Equals(next.Leaf);
        return trustsOnlyItself && !former.IsPinned && former.LastTrusted is { } peer && next.Distrusts(peer);
    }

    private string? FaultForClients(string[] hosts)
    {
        if (LostHosts(hosts) is { } lost)
            return lost;
        // .NET does not check this, but Java does.
        if (MaySign(former.Leaf) && !MaySign(next.Leaf))
            return "is missing the digitalSignature keyUsage, which clients require";
        if (!Lacks(former.Leaf, ServerUsage) && Lacks(next.Leaf, ServerUsage))
            return next.Describe(X509ChainStatusFlags.NotValidForUsage, next.Leaf);

        // The client port's trust store is for verifying clients, and may drop the server's CA. So a fault counts only if both the old and
        // the new store report it.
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

    /// <summary>Describes why a client that trusts only the top of the former chain would refuse the next one.</summary>
    private string? OtherAuthority()
    {
        // A self-signed certificate has no authority that its renewal could keep.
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
        // It must not lose a host of the server itself.
        foreach (var own in options.OwnHosts())
            if (!HostName.IsLoopback(own) && former.IsFor(own) && !next.IsFor(own))
                return [own];
        if (former.WasOfOtherMember)
            return [];

        // The new certificate may name a single host that the old wildcard covered. Loopback counts only if there are no other hosts.
        var commonName = former.Leaf.GetNameInfo(X509NameType.SimpleName, forIssuer: false);
        string[] names = [.. HostsOf(former.Leaf), .. HostsOf(next.Leaf), commonName];
        string[] hosts = [.. names.Where(former.IsFor).Distinct()];
        var remote = Array.FindAll(hosts, static host => !HostName.IsLoopback(host));
        return remote.Length > 0 ? remote : hosts;
    }

    private string? NewRevocation() => FindRevoked(next) is { } revoked && FindRevoked(former) is null ? revoked : null;

    /// <summary>Waits only briefly. The download continues, and the next check uses its result.</summary>
    private static string? FindRevoked(TlsCertificates certificates) =>
        certificates.FindRevoked(RevocationTimeout, RevocationTimeout).GetAwaiter().GetResult();

    /// <summary>Returns the last certificate that the server sends.</summary>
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
