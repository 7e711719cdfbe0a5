using Quorate.Kernel.Consensus;

namespace Quorate.Hosts.Tcp;

/// <summary>The certificate of a server for a kind of connection, and the authorities whose certificates it accepts.</summary>
internal sealed class TlsCertificates
{
    /// <summary>Begins the <see cref="Authority"/> of a certificate that is in the trust store itself.</summary>
    public const string Pinned = "the certificate ";

    public const string KeyStoreKey = "ssl.keyStore.location";

    private const string ServerUsage = "1.3.6.1.5.5.7.3.1", ClientUsage = "1.3.6.1.5.5.7.3.2", AnyUsage = "2.5.29.37.0";
    private const string NetscapeType = "2.16.840.1.113730.1.1";
    private const string Guide = "hosts/docs/operating/security.md, Replace certificates and secrets";

    private static readonly TimeSpan WarnBefore = TimeSpan.FromDays(30), RevocationPatience = TimeSpan.FromSeconds(2);

    private readonly X509Certificate2[] _chain;
    private readonly X509Certificate2 _firstToExpire;
    private readonly string _keyStore, _trustStore;   // the keys with their files, for messages
    private readonly bool _trustEndsFirst, _isRefusedByClients, _isOfOtherMember;
    private volatile X509Certificate2[]? _lastTrusted;
    private volatile bool _distrustsLast;

    private TlsCertificates(TlsOptions options, string prefix, X509Certificate2[]? kept = null)
    {
        var (own, others) = kept is not null ? (kept[0], [.. kept[1..]]) :
            TlsFiles.Identity(options.KeyStore, PasswordOf(options.KeyStorePassword, options.KeyStorePasswordFile), prefix + "keyStore");
        _chain = [own, .. others];
        TrustKey = prefix + "trustStore.location";
        (_keyStore, _trustStore) = ($"{prefix}keyStore.location={options.KeyStore}", $"{TrustKey}={options.TrustStore}");
        _isRefusedByClients = TrustKey != PeerTls.TrustStoreKey
            && ((own.Subject != own.Issuer && !MaySign(own)) || Lacks(own, ServerUsage));
        _isOfOtherMember = IsOfOtherMember(options);
        // .NET sends a single chain, and would end it at a root instead of its cross-signed twin.
        Own = SslStreamCertificateContext.Create(own, [.. others.Where(it => it.Subject != it.Issuer
            || !others.Any(twin => twin.Subject == it.Subject && twin.Subject != twin.Issuer))], offline: true);
        if (Own.IntermediateCertificates is var sent
            && (sent.Count >= ChainScreen.LengthMax || sent.Append(own).Sum(static it => it.RawDataMemory.Length) > 32 << 10))
            throw new StartRefusedException($"{_keyStore}: the chain of {own.Subject} has more than "
                + $"{ChainScreen.LengthMax} certificates or 32 KiB, the limits of Java and of members. Use a smaller one.");
        // Downloads of .NET block the thread. Peers send their intermediate certificates, and Revocation asks the authorities.
        Policy = new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        if (options.TrustStore is not null)
        {
            Policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            Policy.CustomTrustStore.AddRange(TlsFiles.Trusted(
                options.TrustStore, PasswordOf(options.TrustStorePassword, options.TrustStorePasswordFile), prefix + "trustStore"));
        }
        using var chain = Build(_chain, []);
        var needed = chain.ChainElements.Take(TrustAnchors.Verify(chain).Length).Select(static element => element.Certificate);
        _firstToExpire = needed.Select(Renewal).Prepend(own).MinBy(static certificate => certificate.NotAfter)!;
        if (options.Clients != ClientCertificates.None
            && Policy.CustomTrustStore.MaxBy(static certificate => certificate.NotAfter) is { } last
            && last.NotAfter < _firstToExpire.NotAfter)
            (_firstToExpire, _trustEndsFirst) = (last, true);
        // The highest one, so that several authorities below a trusted root count as one.
        var anchor = chain.ChainElements.LastOrDefault(element => Policy.CustomTrustStore.Contains(element.Certificate))?.Certificate;
        Authority = anchor is null ? "" : $"{(anchor.Equals(own) ? Pinned : "")}{anchor.Subject} "
            + $"(key {Convert.ToHexString(SHA256.HashData(anchor.GetPublicKey()), 0, 4)})";
        if (TryHandshake(options) is { } fault)
            throw new StartRefusedException($"{_keyStore}: no TLS handshake succeeds with {own.Subject}"
                + (options.CipherSuites is not null && TryHandshake(options with { CipherSuites = null }) is null
                    ? $", because OpenSSL here lacks the {prefix}ciphersuites, or they need another key. Use another key, or add the suite "
                        + $"TLS_ECDHE_{(own.GetRSAPublicKey() is null ? "ECDSA" : "RSA")}_WITH_AES_256_GCM_SHA384."
                    : $" ({fault}). Use ECDSA with P-256 or P-384, or RSA with 2048 bits or more, signed with SHA-256. "
                        + "If the file has a better key, remove this one."));
    }

    /// <summary>The server's certificate with its key.</summary>
    public SslStreamCertificateContext Own { get; }

    /// <summary>How the certificates of peers are checked.</summary>
    public X509ChainPolicy Policy { get; }

    /// <summary>When the server's certificate expires, an authority above it, or the last one in the trust store: the earliest.</summary>
    public DateTimeOffset Expires => _firstToExpire.NotAfter;

    /// <summary>Orders the keys of a key store. As in Java, one that is valid now and fit for a server comes first.</summary>
    public static (bool, bool, bool, bool, bool) Flaws(X509Certificate2 own) => (TlsFiles.FaultOfKeyType(own) is not null,
        !IsValidNow(own), Lacks(own, ServerUsage) || !MaySign(own), IsWeak(own), Lacks(own, ClientUsage));

    private static bool IsValidNow(X509Certificate2 own) => own.NotBefore <= DateTime.Now && DateTime.Now <= own.NotAfter;

    /// <summary>Returns the trusted certificate that renews another one with the same key and without a gap, or else that one.</summary>
    private X509Certificate2 Renewal(X509Certificate2 former) => Policy.CustomTrustStore.Where(it =>
            it.Subject == former.Subject && it.NotBefore <= former.NotAfter && it.GetPublicKey().SequenceEqual(former.GetPublicKey()))
        .Prepend(former).MaxBy(static it => it.NotAfter)!;

    /// <summary>Whether the key is RSA below 2048 bits, or the signature has MD5 or SHA-1. OpenSSL refuses these by default.</summary>
    private static bool IsWeak(X509Certificate2 own)
    {
        using var rsa = own.GetRSAPublicKey();
        return rsa?.KeySize < 2048
            || own.SignatureAlgorithm.Value is "1.2.840.113549.1.1.4" or "1.2.840.113549.1.1.5" or "1.2.840.10045.4.1";
    }

    private static bool Lacks(X509Certificate2 own, string usage) => own.Extensions.OfType<X509EnhancedKeyUsageExtension>()
        .Any(listed => !listed.EnhancedKeyUsages.OfType<Oid>().Any(it => it.Value == usage || it.Value == AnyUsage))
        || NetscapeForbids(own, usage);

    /// <summary>The first bit of Netscape's type permits the use by a TLS client, the second by a server. .NET ignores both.</summary>
    private static bool NetscapeForbids(X509Certificate2 own, string? usage) =>
        own.Extensions[NetscapeType]?.RawData is [_, _, _, var bits, ..] && (bits & (usage == ClientUsage ? 0x80 : 0x40)) == 0;

    /// <summary>The name and the key of the certificate in the trust store on which the server's own depends; empty if none.</summary>
    public string Authority { get; }

    /// <summary>The configuration key of the trusted authorities.</summary>
    public string TrustKey { get; }

    public string Untrusted => $"is not from a trusted authority ({TrustKey})";

    /// <summary>Reads the certificates. Later ones are used only if they have no fault that those in use do not have.</summary>
    /// <param name="options">The options of the connections.</param>
    /// <param name="prefix">The prefix of their configuration keys.</param>
    /// <param name="memberHosts">
    /// Null for the client port. For members, it returns the hosts of which the certificate must name one, or null if they are unknown.
    /// </param>
    /// <exception cref="StartRefusedException">A file cannot be used.</exception>
    public static Reloadable<TlsCertificates> Read(TlsOptions options, string prefix, Func<string[]?>? memberHosts = null) => new(
        [($"{prefix}keyStore.location", options.KeyStore), ($"{prefix}keyStore.passwordPath", options.KeyStorePasswordFile),
            ($"{prefix}trustStore.location", options.TrustStore), ($"{prefix}trustStore.passwordPath", options.TrustStorePasswordFile)],
        options.WatchesFiles, () => new(options, prefix),
        (former, next) => next.Succeed(former).RefusalAfter(former, options, memberHosts));

    /// <summary>Says why these certificates must not replace those in use, and what to do; null if they may.</summary>
    private string? RefusalAfter(TlsCertificates former, TlsOptions options, Func<string[]?>? memberHosts)
    {
        var isMember = memberHosts is not null;
        var fault = FaultAfter(former, isMember, memberHosts?.Invoke() ?? former.HostsFor(this, options))
            ?? (isMember && options.CheckRevocation && FindRevoked() is { } revoked && former.FindRevoked() is null ? revoked : null);
        if (fault is null)
            return null;
        var missing = MissingIssuer(former);
        var refusal = $"The certificate {_chain[0].Subject} {fault}{(missing is null || missing == fault ? "" : $". It {missing}")}. "
            + $"Correct the files: {Guide}. A restart would use them as they are.";
        // Only the operator knows whether the former certificate was the wrong one, or whether clients expect the new one.
        if (isMember)
            return $"{refusal} If they are right, and this member is cut off with the former ones, restart it.";
        var isFaulty = _isRefusedByClients || IsOfOtherMember(options) || (missing is not null && Own.IntermediateCertificates.Count == 0)
            || (Verify(_chain, ServerUsage) & ~X509ChainStatusFlags.UntrustedRoot) != 0;
        return isFaulty ? refusal : $"{refusal} If you change hosts or the authority, and clients are prepared for that, restart one "
            + $"member after the other. Try a client after each restart, and run before it: quorate status --changing {KeyStoreKey}";
    }

    /// <summary>Keeps a member's certificate while another member refuses the next. That one may wait for the new trust store.</summary>
    public (TlsCertificates, string?)? KeepIfRefused(TlsCertificates next, TlsOptions options, Func<LinkFailure?> tryNext) =>
        next._chain.SequenceEqual(_chain) || tryNext() is not { } refusal ? null
        : (new TlsCertificates(options, PeerTls.Prefix, _chain).Succeed(this), $"The member at {refusal.Address} refuses the new "
            + $"certificate {next._chain[0].Subject}, so only the new trust store is in use ({refusal.Why}). Do not restart this server. "
            + "If the certificate does not name the host of this member, replace it. Otherwise put its authority "
            + $"into {TrustKey} on all members; this server then takes it. Or put the former one back.");

    /// <summary>Notes that the trust store has accepted a certificate, which its intermediate certificates follow.</summary>
    public void NoteTrusted(X509Certificate2[] chain) => (_lastTrusted, _distrustsLast) = (chain, false);

    /// <summary>A trust store for clients must count at once, as it may remove a stolen authority. So a doubt is only reported.</summary>
    private TlsCertificates Succeed(TlsCertificates former)
    {
        _distrustsLast = (_lastTrusted = former._lastTrusted) is { } last && TrustKey != PeerTls.TrustStoreKey
            && Verify(last).HasFlag(X509ChainStatusFlags.UntrustedRoot);
        return this;
    }

    private bool IsOfOtherMember(TlsOptions options) =>
        Array.FindAll(HostsOf(_chain[0]), static host => !HostName.IsLoopback(host)) is [_, ..] named
        && !named.Except(options.MemberHosts, StringComparer.OrdinalIgnoreCase).Any()
        && !options.OwnHosts().Any(host => !HostName.IsLoopback(host) && IsFor(host));

    /// <summary>Describes an intermediate certificate that the former chain has, and at which this one breaks off; or null.</summary>
    private string? MissingIssuer(TlsCertificates former) =>
        (Own.IntermediateCertificates is [.., var last] ? last : _chain[0]).Issuer is var issuer
        && former.Own.IntermediateCertificates.Any(it => it.Subject == issuer)
            ? $"is in a file without the intermediate certificate {issuer}" : null;

    /// <summary>Whether a certificate names a host. As in ZooKeeper, its common name counts only if it lists no hosts at all.</summary>
    public static bool Names(X509Certificate2 certificate, string host) => Uri.CheckHostName(host) != UriHostNameType.Unknown
        && certificate.MatchesHostname(host, allowCommonName: HostsOf(certificate).Length == 0);

    /// <summary>Returns the faults of a certificate, which its intermediate certificates follow, for all of some key usages.</summary>
    public X509ChainStatusFlags Verify(X509Certificate2[] certificates, params string[] usages)
    {
        using var chain = Build(certificates, usages);
        return VerifySigner(chain).Faults;
    }

    /// <summary>As <see cref="TrustAnchors.Verify"/>. As in Java, an issued certificate must also permit signatures.</summary>
    public static (X509ChainStatusFlags Faults, int Length) VerifySigner(X509Chain chain)
    {
        var (faults, length) = TrustAnchors.Verify(chain);
        var own = chain.ChainElements[0].Certificate;
        var isMisused = length > 1
            && (!MaySign(own) || chain.ChainPolicy.ApplicationPolicy.OfType<Oid>().Any(it => NetscapeForbids(own, it.Value)));
        return (isMisused ? faults | X509ChainStatusFlags.NotValidForUsage : faults, length);
    }

    /// <summary>Describes the faults of a certificate, as the end of a sentence; null if there are none.</summary>
    public string? Describe(X509ChainStatusFlags faults, X509Certificate2 certificate) => faults switch
    {
        X509ChainStatusFlags.NoError => null,
        _ when (faults & (X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.NotSignatureValid)) != 0 => Untrusted
            + (!Policy.CustomTrustStore.Any(it => it.Subject == certificate.Issuer) ? ""
            : ", although one has the name of its issuer: the keys differ, or an extension is malformed, or key identifiers are missing"),
        _ when faults.HasFlag(X509ChainStatusFlags.NotTimeValid) => certificate.NotAfter < DateTime.Now ? "has expired"
            : certificate.NotBefore > DateTime.Now ? "is not valid yet (compare the clocks)"
            : $"depends on an authority that has expired, or is not valid yet (in its chain or in {TrustKey})",
        _ when faults.HasFlag(X509ChainStatusFlags.NotValidForUsage) =>
            "is not valid for this use: keyUsage, extendedKeyUsage, nsCertType or requireExplicitPolicy forbids that, in this certificate "
            + "or in that of an authority above it (an extendedKeyUsage needs serverAuth for a server, clientAuth for a client, and both "
            + "for a member; anyExtendedKeyUsage alone permits nothing)",
        _ when faults.HasFlag(X509ChainStatusFlags.HasWeakSignature) =>
            "depends on MD5, on RSA or DSA below 1024 bits, or on a curve below 224 bits. Issue a new one",
        _ when faults.HasFlag(X509ChainStatusFlags.InvalidBasicConstraints) =>
            "depends on an issuer whose basicConstraints lack CA:true, or forbid a chain of this length",
        X509ChainStatusFlags.HasNotSupportedCriticalExtension => "depends on a critical extension that is unknown",
        _ => $"is not valid: {faults}",
    };

    /// <summary>Describes why a member with this trust store would refuse the certificate, apart from its dates; otherwise null.</summary>
    public string? FaultAsMember(string? host) => host is not null && !IsFor(host) ? $"does not name {host}"
        : Describe(Verify(_chain, ServerUsage, ClientUsage) & ~X509ChainStatusFlags.NotTimeValid, _chain[0]);

    /// <summary>Describes why members with these files would refuse one that starts with others; null if they would not.</summary>
    public string? FaultOfSuccessor(TlsOptions now, TlsOptions then, TlsCertificates next, string[] hosts) =>
        next.FaultAfter(this, isMember: true, hosts) ?? Describe(Verify(next._chain) & ~Verify(_chain), next._chain[0])
        ?? (next.TryHandshake(then, now) is not null ? "is offered with no TLS version or cipher suite that they allow"
            : then.CheckRevocation && (!now.CheckRevocation || then.KeyStore != now.KeyStore) ? next.FindRevoked() : null);

    /// <summary>Says what to do if something expires soon or has expired, or if clients are locked out; otherwise null.</summary>
    public string? FindWarning(DateTimeOffset now)
    {
        var when = FormattableString.Invariant($"{(Expires <= now ? "has expired" : "expires")} on {Expires.UtcDateTime:yyyy-MM-dd}");
        return FindFault(now) is { } fault ? fault
            : Expires > now + WarnBefore ? null
            : _trustEndsFirst ? $"{_trustStore}: the last authority, {_firstToExpire.Subject}, {when}. After that date, no certificate "
                + "is accepted. Add a new authority to that file, and issue new certificates with it."
            : _firstToExpire == _chain[0] ? $"{_keyStore}: the certificate {when}. Replace the file; the server reads it again."
            : $"{_keyStore}: its authority {_firstToExpire.Subject} {when}. Get a chain with a renewed one, or change the authority: "
                + $"{Guide}.";
    }

    /// <summary>Whether the certificates would outlast a restart, so that a warning of their expiry need not hold one up.</summary>
    public bool StillWork(DateTimeOffset now) => FindFault(now) is null && Expires > now.AddHours(1);

    private string? FindFault(DateTimeOffset now) =>
        _chain[0].NotBefore > now ? $"{_keyStore}: the certificate is not valid yet. Check the clock, or replace the file."
        : _isRefusedByClients ? $"{_keyStore}: the certificate lacks the key usage serverAuth or digitalSignature, so clients refuse "
            + "it. An nsCertType must include server. Replace the file; the server reads it again."
        : _isOfOtherMember ? $"{_keyStore}: the certificate names only other members ({string.Join(", ", HostsOf(_chain[0]))}), so "
            + "clients refuse it. If myid is right, replace the file; the server reads it again."
        : _distrustsLast ? $"{_trustStore}: the changed file refuses the last client, and has accepted no other. If that is a mistake, "
            + "correct the file. Otherwise connect a client with a trusted certificate to this server."
        : null;

    /// <summary>Returns why a handshake with this server itself fails, or null. Only the system knows which keys it refuses.</summary>
    private string? TryHandshake(TlsOptions options, TlsOptions? ofCaller = null)
    {
        try
        {
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            using var caller = new TcpClient(AddressFamily.InterNetwork);
            caller.Connect((IPEndPoint)listener.LocalEndpoint);
            using SslStream client = new(caller.GetStream()), server = new(new NetworkStream(listener.AcceptSocket(), ownsSocket: true));
            var calling = client.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                EnabledSslProtocols = ofCaller?.Protocols ?? default,
                CipherSuitesPolicy = (ofCaller ?? options).CipherSuites,
                CertificateChainPolicy = Policy,
                RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate is not null,
            });
            _ = calling.ContinueWith(static failed => failed.Exception, TaskScheduler.Default);
            if (calling.IsFaulted)   // the system refuses the options, and the server would wait in vain
                calling.GetAwaiter().GetResult();
            server.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
            {
                ServerCertificateContext = Own,
                EnabledSslProtocols = options.Protocols,
                CipherSuitesPolicy = options.CipherSuites,
            }).WaitAsync(PeerLinks.HandshakeTimeout).GetAwaiter().GetResult();
            return null;
        }
        catch (Exception e)
        {
            // A busy machine, or one without a loopback address, says nothing about the certificate.
            return e is SocketException or IOException or TimeoutException ? null : e.GetBaseException().Message.TrimEnd('.');
        }
    }

    private X509Chain Build(X509Certificate2[] certificates, string[] usages)
    {
        var chain = new X509Chain { ChainPolicy = Policy.Clone() };
        chain.ChainPolicy.ExtraStore.AddRange(certificates[1..]);
        foreach (var usage in usages)
            chain.ChainPolicy.ApplicationPolicy.Add(new(usage));
        chain.Build(certificates[0]);
        return chain;
    }

    /// <summary>Describes why those who accept the former certificate would refuse this one; null if nothing suggests that.</summary>
    private string? FaultAfter(TlsCertificates former, bool isMember, string[] hosts)
    {
        if (hosts.Any(former.IsFor) && !hosts.Any(IsFor))
            return $"does not name {string.Join(" or ", hosts)}";
        if (isMember && Policy.CustomTrustStore is [var only] && only.Equals(_chain[0]) && former._lastTrusted is { } peer
            && !former.Authority.StartsWith(Pinned, StringComparison.Ordinal) && Verify(peer).HasFlag(X509ChainStatusFlags.UntrustedRoot))
            return $"is the only one in {TrustKey}, in the place of its authority, so this member would refuse the others";
        // .NET does not check this, but Java does.
        if (!isMember && MaySign(former._chain[0]) && !MaySign(_chain[0]))
            return "lacks the keyUsage digitalSignature, which clients require";
        if (!isMember && !Lacks(former._chain[0], ServerUsage) && Lacks(_chain[0], ServerUsage))
            return Describe(X509ChainStatusFlags.NotValidForUsage, _chain[0]);
        string[] usages = isMember ? [ServerUsage, ClientUsage] : [ServerUsage];
        var (had, has, hadWithNew) = (former.Verify(former._chain, usages), Verify(_chain, usages), former.Verify(_chain, usages));
        // The trust store of the client port is about clients: it may drop the authority of the server.
        return Describe((isMember ? has : has & hadWithNew) & ~had, _chain[0])
            ?? (isMember && (hadWithNew & Verify(former._chain) & ~had).HasFlag(X509ChainStatusFlags.UntrustedRoot)
                ? $"and {TrustKey} change the authority at once, which cuts this member off from those with the former files"
                : null)
            ?? (isMember || had.HasFlag(X509ChainStatusFlags.NotTimeValid) ? null : AuthorityFaultAfter(former));
    }

    /// <summary>Describes why a client that trusts only the top of the former chain would refuse this one; otherwise null.</summary>
    private string? AuthorityFaultAfter(TlsCertificates former)
    {
        X509Certificate2[] sent = [_chain[0], .. Own.IntermediateCertificates];
        var top = former.Own.IntermediateCertificates is [.., var last] ? last : former._chain[0];
        // A self-signed certificate has no authority that its renewal could keep.
        if (former._chain[0].Subject == former._chain[0].Issuer || Array.Exists(sent, it => HaveSameIssuer(it, top)))
            return null;
        if (MissingIssuer(former) is { } missing)
            return missing;
        return new[] { former, this }.All(it => (it.Verify(former._chain) | it.Verify(_chain)).HasFlag(X509ChainStatusFlags.UntrustedRoot))
            ? $"has another authority than the former one, which is from {top.Issuer}, and {TrustKey} does not trust both" : null;
    }

    /// <summary>Describes why members that check revocations would refuse this certificate; null if they would not.</summary>
    public async Task<string?> FindRevoked(TimeSpan? ageMax, TimeSpan patience)
    {
        using var chain = Build(_chain, []);
        using var late = new CancellationTokenSource(patience);
        return await Revocation.FindFault([.. chain.ChainElements.Select(static it => it.Certificate)],
            TrustAnchors.Verify(chain).Length - 1, ageMax, patience / 2, isDoubtEnough: true, late.Token);
    }

    /// <summary>Waits only briefly. The download continues, and the next look has its answer.</summary>
    private string? FindRevoked() => FindRevoked(RevocationPatience, RevocationPatience).GetAwaiter().GetResult();

    private static bool MaySign(X509Certificate2 certificate) => certificate.Extensions.OfType<X509KeyUsageExtension>()
        .All(static extension => extension.KeyUsages.HasFlag(X509KeyUsageFlags.DigitalSignature));

    private static bool HaveSameIssuer(X509Certificate2 one, X509Certificate2 other) => one.Issuer == other.Issuer
        && (IssuerKeyOf(one) is not { } key || IssuerKeyOf(other) is not { } otherKey || key.Span.SequenceEqual(otherKey.Span));

    private static ReadOnlyMemory<byte>? IssuerKeyOf(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier;

    private bool IsFor(string host) => Names(_chain[0], host.Replace('*', 'x'))   // any label stands for a wildcard
        && (TrustKey == PeerTls.TrustStoreKey || IPAddress.TryParse(host, out _) || HostsOf(_chain[0]) is not [_, ..] names
            || names.Intersect(NamesForClients(host.TrimEnd('.')), StringComparer.OrdinalIgnoreCase).Any());

    /// <summary>Clients with OpenSSL are stricter than members: no final dot, no wildcard such as *.local, and none for a "_".</summary>
    private static string[] NamesForClients(string host) => [host, Regex.Replace(host, @"^[^._]+(?=\.[^.]+\.)", "*")];

    /// <summary>Returns the hosts of this certificate, of which the next must name one. Loopback counts only without others.</summary>
    /// <remarks>The next one may name a single host below a wildcard of this one. It must not lose a host of the server itself.</remarks>
    private string[] HostsFor(TlsCertificates next, TlsOptions options)
    {
        if (Array.Find(options.OwnHosts(), host => !HostName.IsLoopback(host) && IsFor(host) && !next.IsFor(host)) is { } lost)
            return [lost];
        string[] names = [.. HostsOf(_chain[0]), .. HostsOf(next._chain[0]), _chain[0].GetNameInfo(X509NameType.SimpleName, false)];
        string[] hosts = [.. names.Where(host => IsFor(host) && !_isOfOtherMember).Distinct()];
        return Array.TrueForAll(hosts, HostName.IsLoopback) ? hosts : Array.FindAll(hosts, static host => !HostName.IsLoopback(host));
    }

    private static string[] HostsOf(X509Certificate2 certificate) =>
        [.. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().SelectMany(static names =>
            names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(static address => address.ToString())))];

    private static string? PasswordOf(string? password, string? file) =>
        file is null ? password : ConfigValue.ReadFile(file, $"The file with the password, {file},").TrimEnd('\r', '\n');
}
