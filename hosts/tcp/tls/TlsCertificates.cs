using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;

namespace Quorate.Hosts.Tcp;

/// <summary>The server's certificate and its trusted CAs, for either client or peer connections.</summary>
internal sealed class TlsCertificates
{
    public const string KeyStoreKey = "ssl.keyStore.location";

    public const string ServerUsage = "1.3.6.1.5.5.7.3.1", ClientUsage = "1.3.6.1.5.5.7.3.2";
    public const string Guide = "hosts/docs/operating/security.md, Secret and certificate rotation";

    private const string AnyUsage = "2.5.29.37.0", NetscapeType = "2.16.840.1.113730.1.1";
    private const string Md5WithRsa = "1.2.840.113549.1.1.4", Sha1WithRsa = "1.2.840.113549.1.1.5", Sha1WithEcdsa = "1.2.840.10045.4.1";
    private const int ChainBytesMax = 32 << 10;

    /// <summary>The limit on the CA names in a certificate request. Each connection keeps a copy, which is not in its budget.</summary>
    private const int AuthorityNameBytesMax = 2 << 10;

    private static readonly TimeSpan WarnBefore = TimeSpan.FromDays(30);

    private readonly X509Certificate2 _firstToExpire;
    private readonly string _keyStore, _trustStore;   // "configuration key=path", for messages
    private readonly bool _trustEndsFirst;
    // Stored as encoded bytes, because a connection disposes its certificate objects when it closes.
    private volatile ReadOnlyMemory<byte>[]? _lastTrusted;
    private volatile bool _distrustsLast;

    /// <summary>
    /// Reads the key store and the trust store. If <paramref name="kept"/> is given, that chain is used instead of reading the key store.
    /// </summary>
    private TlsCertificates(TlsOptions options, string prefix, X509Certificate2[]? kept = null)
    {
        Chain = kept ?? ReadKeyStore(options, prefix);
        TrustKey = prefix + "trustStore.location";
        _keyStore = $"{prefix}keyStore.location={options.KeyStore}";
        _trustStore = $"{TrustKey}={options.TrustStore}";

        var isIssuedWithoutSignatures = !IsSelfSigned(Leaf) && !MaySign(Leaf);
        IsRefusedByClients = !IsForMembers && (isIssuedWithoutSignatures || Lacks(Leaf, ServerUsage));
        WasOfOtherMember = IsOfOtherMember(options);
        Policy = ReadTrustStore(options, prefix);
        Own = CreateContext();

        using var chain = Build(Chain, []);
        _firstToExpire = FirstToExpire(chain);
        var lastAuthority = Policy.CustomTrustStore.MaxBy(static certificate => certificate.NotAfter);
        if (options.Clients != ClientCertificates.None && lastAuthority is not null && lastAuthority.NotAfter < _firstToExpire.NotAfter)
        {
            _firstToExpire = lastAuthority;
            _trustEndsFirst = true;
        }

        // Take the trusted certificate closest to the root, so that different intermediate CAs under one trusted root count as the same CA.
        var anchor = chain.ChainElements.LastOrDefault(element => Policy.CustomTrustStore.Contains(element.Certificate))?.Certificate;
        IsPinned = Leaf.Equals(anchor);
        Authority = anchor is null ? "" : NameOfAuthority(anchor);
        RefuseFailingHandshake(options, prefix);
    }

    /// <summary>The server's certificate with its key.</summary>
    public SslStreamCertificateContext Own { get; }

    /// <summary>The certificates of the key store, the server's own first.</summary>
    public X509Certificate2[] Chain { get; }

    /// <summary>The server's certificate.</summary>
    public X509Certificate2 Leaf => Chain[0];

    /// <summary>How the certificates of peers are checked.</summary>
    public X509ChainPolicy Policy { get; }

    /// <summary>
    /// The earliest expiry of the server's certificate, the CAs in its chain, and the longest-lived CA in the trust store.
    /// </summary>
    public DateTimeOffset Expires => _firstToExpire.NotAfter;

    /// <summary>
    /// The subject and key fingerprint of the trust store entry that the server's certificate chains to; empty if there is none.
    /// </summary>
    public string Authority { get; }

    /// <summary>Whether the server's certificate is trusted because it is itself in the trust store, rather than through a CA.</summary>
    public bool IsPinned { get; }

    /// <summary>The configuration key of the trust store, for messages.</summary>
    public string TrustKey { get; }

    public string Untrusted => $"was not issued by a trusted CA ({TrustKey})";

    /// <summary>Whether this is the certificate of the client port, and lacks a key usage that clients require.</summary>
    public bool IsRefusedByClients { get; }

    /// <summary>
    /// Whether the certificate named only other members' hosts when the files were read (see <see cref="IsOfOtherMember"/>).
    /// </summary>
    public bool WasOfOtherMember { get; }

    /// <summary>
    /// The certificate chain of the most recently accepted client or peer; null if there is none. It is kept across reloads, to test a new
    /// trust store against it.
    /// </summary>
    public X509Certificate2[]? LastTrusted => _lastTrusted?.Select(static it => X509CertificateLoader.LoadCertificate(it.Span)).ToArray();

    private bool IsForMembers => TrustKey == PeerOptions.TrustStoreKey;

    /// <summary>Reads the certificates. A reload is applied only if it introduces no new fault.</summary>
    /// <param name="options">The options of the connections.</param>
    /// <param name="prefix">The prefix of their configuration keys.</param>
    /// <param name="memberHosts">
    /// Null for the client port. For members, it returns the hosts that the certificate may match, or null if they are unknown.
    /// </param>
    /// <exception cref="StartRefusedException">A file cannot be used.</exception>
    public static Reloadable<TlsCertificates> Read(TlsOptions options, string prefix, Func<string[]?>? memberHosts = null)
    {
        (string Key, string? Path)[] files =
        [
            ($"{prefix}keyStore.location", options.KeyStore),
            ($"{prefix}keyStore.passwordPath", options.KeyStorePasswordFile),
            ($"{prefix}trustStore.location", options.TrustStore),
            ($"{prefix}trustStore.passwordPath", options.TrustStorePasswordFile),
        ];
        return new(files, options.WatchesFiles, () => new(options, prefix), FindRefusal);

        FileRefusal? FindRefusal(TlsCertificates former, TlsCertificates next)
        {
            next.InheritLastTrusted(former);
            var change = new CertificateChange(former, next);
            return memberHosts is null ? change.RefusalForClients(options) : change.RefusalForMembers(options, memberHosts());
        }
    }

    private static X509Certificate2[] ReadKeyStore(TlsOptions options, string prefix)
    {
        var password = PasswordOf(options.KeyStorePassword, options.KeyStorePasswordFile);
        var (own, others) = TlsFiles.Identity(options.KeyStore, password, prefix + "keyStore");
        return [own, .. others];
    }

    private static X509ChainPolicy ReadTrustStore(TlsOptions options, string prefix)
    {
        // Disable .NET's own downloads of issuers and CRLs, which block the thread. They are not needed: peers send their intermediate
        // certificates, and the Revocation class does the revocation checks.
        var policy = new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        if (options.TrustStore is null)
            return policy;
        var password = PasswordOf(options.TrustStorePassword, options.TrustStorePasswordFile);
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(TlsFiles.Trusted(options.TrustStore, password, prefix + "trustStore"));
        return policy;
    }

    private SslStreamCertificateContext CreateContext()
    {
        // Leave out a self-signed root if the key store also has a cross-signed certificate for it. .NET sends only one chain, and would
        // end it at the root without the cross-signed certificate.
        var others = Chain[1..];
        X509Certificate2Collection issuers = [.. others.Where(it => !IsRootWithTwin(it))];
        var context = SslStreamCertificateContext.Create(Leaf, issuers, offline: true);
        var sent = context.IntermediateCertificates;
        var bytes = sent.Append(Leaf).Sum(static it => it.RawDataMemory.Length);
        if (sent.Count >= ChainScreen.LengthMax || bytes > ChainBytesMax)
            throw new StartRefusedException($"{_keyStore}: the chain for {Leaf.Subject} exceeds {ChainScreen.LengthMax} certificates or 32 "
                + "KiB, the limits that Java and members enforce. Use a shorter chain.");
        if (NamedAuthorities() is not { } authorities)
            return context;

        // .NET also builds the server's own chain from the named CAs, and may then drop a cross-signed certificate that clients need.
        var withNames = SslStreamCertificateContext.Create(Leaf, issuers, offline: true, authorities);
        var sendsSameChain = withNames.IntermediateCertificates.Select(ThumbprintOf).SequenceEqual(sent.Select(ThumbprintOf));
        return sendsSameChain ? withNames : context;

        static string ThumbprintOf(X509Certificate2 certificate) => certificate.Thumbprint;

        bool IsRootWithTwin(X509Certificate2 root) =>
            IsSelfSigned(root) && others.Any(twin => twin.Subject == root.Subject && !IsSelfSigned(twin));
    }

    /// <summary>
    /// Returns the CAs that the client port names in its certificate request, so that a client with several certificates can choose one;
    /// null to name none, which lets a client send any certificate.
    /// </summary>
    private SslCertificateTrust? NamedAuthorities()
    {
        // Windows can name only the CAs of a system store.
        if (IsForMembers || OperatingSystem.IsWindows())
            return null;
        // Java sends no certificate unless its issuer is named. That would lock out a client whose own certificate is in the trust store.
        var trusted = Policy.CustomTrustStore;
        if (trusted.Count == 0 || trusted.Any(MayBelongToClient))
            return null;
        var nameBytes = trusted.Sum(static it => sizeof(ushort) + it.SubjectName.RawData.Length);
        return nameBytes > AuthorityNameBytesMax ? null : SslCertificateTrust.CreateForX509Collection(trusted, sendTrustInHandshake: true);

        // openssl req marks every certificate as a CA by default. Only a real intermediate CA also has the key usage keyCertSign.
        bool MayBelongToClient(X509Certificate2 entry)
        {
            var isIssuerNamed = trusted.Any(issuer => issuer.Subject == entry.Issuer);
            var signsCertificates = entry.Extensions.OfType<X509KeyUsageExtension>()
                .Any(static it => it.KeyUsages.HasFlag(X509KeyUsageFlags.KeyCertSign));
            return !TrustAnchors.IsAuthority(entry) || !(isIssuerNamed || signsCertificates);
        }
    }

    private X509Certificate2 FirstToExpire(X509Chain chain)
    {
        var needed = chain.ChainElements.Take(TrustAnchors.Verify(chain).Length).Select(static element => element.Certificate);
        return needed.Select(Renewal).Prepend(Leaf).MinBy(static certificate => certificate.NotAfter)!;
    }

    /// <summary>
    /// Returns the trusted renewal of a certificate (same key, no validity gap), or the certificate itself if there is none.
    /// </summary>
    private X509Certificate2 Renewal(X509Certificate2 former)
    {
        return Policy.CustomTrustStore.Where(Renews).Prepend(former).MaxBy(static it => it.NotAfter)!;

        bool Renews(X509Certificate2 next) =>
            next.Subject == former.Subject && next.NotBefore <= former.NotAfter && next.GetPublicKey().SequenceEqual(former.GetPublicKey());
    }

    private string NameOfAuthority(X509Certificate2 anchor)
    {
        var key = Convert.ToHexString(SHA256.HashData(anchor.GetPublicKey()), 0, 4);
        var name = $"{anchor.Subject} (key {key})";
        return IsPinned ? $"the certificate {name}" : name;
    }

    private void RefuseFailingHandshake(TlsOptions options, string prefix)
    {
        if (TryHandshake(options) is not { } fault)
            return;
        var failure = $"{_keyStore}: cannot complete a TLS handshake with {Leaf.Subject}";
        var isDueToSuites = options.CipherSuites is not null && TryHandshake(options with { CipherSuites = null }) is null;
        if (isDueToSuites)
        {
            var keyType = Leaf.GetRSAPublicKey() is null ? "ECDSA" : "RSA";
            throw new StartRefusedException($"{failure}, because the system's OpenSSL does not support the {prefix}ciphersuites, "
                + $"or they need a different key type. Use another key, or add the suite TLS_ECDHE_{keyType}_WITH_AES_256_GCM_SHA384.");
        }
        throw new StartRefusedException($"{failure} ({fault}). Use ECDSA with P-256 or P-384, or RSA with 2048 bits or more, signed with "
            + "SHA-256. If the file has a better key, remove this one.");
    }

    /// <summary>
    /// Returns a sort key for choosing among a key store's entries; lower is better. As in Java, a certificate that is currently valid and
    /// usable by a TLS server is preferred.
    /// </summary>
    public static (bool, bool, bool, bool, bool) Flaws(X509Certificate2 own)
    {
        var hasOddKeyType = TlsFiles.FaultOfKeyType(own) is not null;
        var isUnfitForServer = Lacks(own, ServerUsage) || !MaySign(own);
        return (hasOddKeyType, !IsValidNow(own), isUnfitForServer, IsWeak(own), Lacks(own, ClientUsage));
    }

    private static bool IsValidNow(X509Certificate2 own) => own.NotBefore <= DateTime.Now && DateTime.Now <= own.NotAfter;

    /// <summary>Whether the key is RSA below 2048 bits, or the signature has MD5 or SHA-1. OpenSSL refuses these by default.</summary>
    private static bool IsWeak(X509Certificate2 own)
    {
        using var rsa = own.GetRSAPublicKey();
        return rsa?.KeySize < 2048 || own.SignatureAlgorithm.Value is Md5WithRsa or Sha1WithRsa or Sha1WithEcdsa;
    }

    public static bool IsSelfSigned(X509Certificate2 certificate) => certificate.Subject == certificate.Issuer;

    public static bool MaySign(X509Certificate2 certificate) => certificate.Extensions.OfType<X509KeyUsageExtension>()
        .All(static extension => extension.KeyUsages.HasFlag(X509KeyUsageFlags.DigitalSignature));

    /// <summary>Whether the certificate's extendedKeyUsage or nsCertType extension rules out the given usage.</summary>
    public static bool Lacks(X509Certificate2 own, string usage)
    {
        return !own.Extensions.OfType<X509EnhancedKeyUsageExtension>().All(Permits) || NetscapeForbids(own, usage);

        bool Permits(X509EnhancedKeyUsageExtension listed) =>
            listed.EnhancedKeyUsages.OfType<Oid>().Any(it => it.Value == usage || it.Value == AnyUsage);
    }

    /// <summary>
    /// Whether the legacy nsCertType extension, which .NET ignores, rules out the given usage. Its first bit permits use by a TLS client,
    /// and its second by a TLS server.
    /// </summary>
    private static bool NetscapeForbids(X509Certificate2 own, string? usage)
    {
        var permission = usage == ClientUsage ? 0x80 : 0x40;
        return own.Extensions[NetscapeType]?.RawData is [_, _, _, var bits, ..] && (bits & permission) == 0;
    }

    /// <summary>
    /// If a peer rejects the new certificate, returns the current certificate combined with the new trust store, and an explanation;
    /// otherwise null. The peer may simply not have its new trust store yet.
    /// </summary>
    public (TlsCertificates, string?)? KeepIfRefused(TlsCertificates next, TlsOptions options, Func<LinkFailure?> tryNext)
    {
        if (next.Chain.SequenceEqual(Chain) || tryNext() is not { } refusal)
            return null;
        var interim = new TlsCertificates(options, PeerOptions.TlsPrefix, kept: Chain);
        interim.InheritLastTrusted(this);
        var why = $"The member at {refusal.Address} rejects the new certificate {next.Leaf.Subject}, so only the new trust store is in use "
            + $"({refusal.Why}). Do not restart this server. If the certificate does not match this member's host, replace it. "
            + $"Otherwise add its CA to {TrustKey} on all members, and this server will start using it. Alternatively, "
            + "restore the previous certificate.";
        return (interim, why);
    }

    /// <summary>Records that the trust store has accepted a chain, given leaf first.</summary>
    public void RecordTrusted(X509Certificate2[] chain)
    {
        _lastTrusted = Array.ConvertAll(chain, static it => it.RawDataMemory);
        _distrustsLast = false;
    }

    /// <summary>
    /// Carries the last accepted chain over from the previous certificates, and notes whether the new client trust store rejects it. That
    /// only causes a warning: a new trust store must apply immediately, because it may remove a compromised CA.
    /// </summary>
    private void InheritLastTrusted(TlsCertificates former)
    {
        _lastTrusted = former._lastTrusted;
        _distrustsLast = !IsForMembers && LastTrusted is { } last && Distrusts(last);
    }

    /// <summary>Whether the certificate names only other members' hosts, ignoring loopback.</summary>
    public bool IsOfOtherMember(TlsOptions options)
    {
        var named = Array.FindAll(HostsOf(Leaf), static host => !HostName.IsLoopback(host));
        var namesOnlyMembers = named.Length > 0 && !named.Except(options.MemberHosts, StringComparer.OrdinalIgnoreCase).Any();
        return namesOnlyMembers && !options.OwnHosts().Any(host => !HostName.IsLoopback(host) && IsFor(host));
    }

    /// <summary>
    /// Whether the certificate matches the given host. As in ZooKeeper, the common name is used only if there are no DNS or IP subject
    /// alternative names.
    /// </summary>
    public static bool Names(X509Certificate2 certificate, string host) =>
        Uri.CheckHostName(host) != UriHostNameType.Unknown
        && certificate.MatchesHostname(host, allowCommonName: HostsOf(certificate).Length == 0);

    /// <summary>Whether the trust store has no CA for a chain, given leaf first.</summary>
    public bool Distrusts(X509Certificate2[] certificates) => Verify(certificates).HasFlag(X509ChainStatusFlags.UntrustedRoot);

    /// <summary>Returns the faults of a chain, given leaf first, that must be valid for all the given key usages.</summary>
    public X509ChainStatusFlags Verify(X509Certificate2[] certificates, params string[] usages)
    {
        using var chain = Build(certificates, usages);
        return VerifySigner(chain).Faults;
    }

    /// <summary>
    /// Validates a chain with <see cref="TrustAnchors.Verify"/>. As in Java, a CA-issued leaf must also allow digital signatures, and its
    /// nsCertType must allow the required usages.
    /// </summary>
    public static (X509ChainStatusFlags Faults, int Length) VerifySigner(X509Chain chain)
    {
        var (faults, length) = TrustAnchors.Verify(chain);
        var isIssued = length > 1;
        if (!isIssued)
            return (faults, length);
        var own = chain.ChainElements[0].Certificate;
        var usages = chain.ChainPolicy.ApplicationPolicy.OfType<Oid>();
        if (!MaySign(own) || usages.Any(usage => NetscapeForbids(own, usage.Value)))
            faults |= X509ChainStatusFlags.NotValidForUsage;
        return (faults, length);
    }

    /// <summary>Describes chain errors in words that complete the sentence "The certificate ..."; null if there are none.</summary>
    public string? Describe(X509ChainStatusFlags faults, X509Certificate2 certificate) => faults switch
    {
        X509ChainStatusFlags.NoError => null,
        _ when faults.HasFlag(X509ChainStatusFlags.UntrustedRoot) => DescribeUntrusted(certificate),
        _ when faults.HasFlag(X509ChainStatusFlags.NotSignatureValid) => DescribeUntrusted(certificate),
        _ when faults.HasFlag(X509ChainStatusFlags.NotTimeValid) => DescribeDates(certificate),
        _ when faults.HasFlag(X509ChainStatusFlags.NotValidForUsage) =>
            "is not valid for this use: keyUsage, extendedKeyUsage, nsCertType or requireExplicitPolicy forbids it, in this certificate or "
            + "in a CA certificate above it (an extendedKeyUsage needs serverAuth for a server, clientAuth for a client, "
            + "and both for a member; anyExtendedKeyUsage alone permits nothing)",
        _ when faults.HasFlag(X509ChainStatusFlags.HasWeakSignature) =>
            "relies on MD5, on RSA or DSA below 1024 bits, or on a curve below 224 bits. Issue a new one",
        _ when faults.HasFlag(X509ChainStatusFlags.InvalidBasicConstraints) =>
            "depends on an issuer whose basicConstraints lack CA:true, or forbid a chain of this length",
        X509ChainStatusFlags.HasNotSupportedCriticalExtension => "depends on an unknown critical extension",
        _ => $"is not valid: {faults}",
    };

    private string DescribeUntrusted(X509Certificate2 certificate)
    {
        if (!Policy.CustomTrustStore.Any(it => it.Subject == certificate.Issuer))
            return Untrusted;
        return $"{Untrusted}, although a trusted CA has the same name as its issuer: the keys differ, an extension is malformed, "
            + "or key identifiers are missing";
    }

    private string DescribeDates(X509Certificate2 certificate)
    {
        if (certificate.NotAfter < DateTime.Now)
            return "has expired";
        if (certificate.NotBefore > DateTime.Now)
            return "is not valid yet (check for clock skew)";
        return $"depends on a CA certificate that has expired or is not valid yet (in its chain or in {TrustKey})";
    }

    /// <summary>
    /// Returns why a peer with the same trust store would reject this server's certificate, ignoring validity dates; null if it would
    /// accept it.
    /// </summary>
    public string? FaultAsMember(string? host)
    {
        if (host is not null && !IsFor(host))
            return $"does not match {host}";
        return Describe(Verify(Chain, ServerUsage, ClientUsage) & ~X509ChainStatusFlags.NotTimeValid, Leaf);
    }

    /// <summary>Returns why members with these files would reject a member that restarts with the new files; otherwise null.</summary>
    public string? FaultOfSuccessor(TlsOptions now, TlsOptions then, TlsCertificates next, string[] hosts) =>
        new CertificateChange(this, next).FaultAfterRestart(now, then, hosts);

    /// <summary>
    /// Returns a warning with a remedy if the server's certificate or a CA has expired or expires soon, or if clients are locked out;
    /// otherwise null.
    /// </summary>
    public string? FindWarning(DateTimeOffset now)
    {
        if (FindFault(now) is { } fault)
            return fault;
        if (Expires > now + WarnBefore)
            return null;

        var verb = Expires <= now ? "expired" : "expires";
        var when = FormattableString.Invariant($"{verb} on {Expires.UtcDateTime:yyyy-MM-dd}");
        if (_trustEndsFirst)
            return $"{_trustStore}: the last CA certificate, {_firstToExpire.Subject}, {when}. After that date, "
                + "no certificate is accepted. Add a new CA to that file, and issue new certificates from it.";
        if (_firstToExpire == Leaf)
            return $"{_keyStore}: the certificate {when}. Replace the file; the server will reload it.";
        return $"{_keyStore}: its CA certificate {_firstToExpire.Subject} {when}. Obtain a chain with a renewed CA certificate, "
            + $"or switch CAs (see {Guide}).";
    }

    /// <summary>
    /// Whether the certificates have no fault and stay valid for over an hour. If so, an expiry warning is no reason to hold off a restart.
    /// </summary>
    public bool StillWork(DateTimeOffset now) => !HasFault(now) && Expires > now.AddHours(1);

    /// <summary>Whether clients or peers are locked out for a reason other than certificate expiry.</summary>
    public bool HasFault(DateTimeOffset now) => FindFault(now) is not null;

    private string? FindFault(DateTimeOffset now)
    {
        if (Leaf.NotBefore > now)
            return $"{_keyStore}: the certificate is not valid yet. Check the clock, or replace the file.";
        if (IsRefusedByClients)
            return $"{_keyStore}: the certificate is missing the serverAuth or digitalSignature key usage, so clients reject it. "
                + "An nsCertType must include server. Replace the file; the server will reload it.";
        if (WasOfOtherMember)
            return $"{_keyStore}: the certificate matches only other members ({string.Join(", ", HostsOf(Leaf))}), so clients reject it. "
                + "If myid is correct, replace the file; the server will reload it.";
        if (_distrustsLast)
            return $"{_trustStore}: the changed file rejects the most recent client, and no other client has been accepted since. "
                + "If that is a mistake, correct the file. Otherwise connect a client with a trusted certificate to this server.";
        return null;
    }

    /// <summary>
    /// Runs a trial TLS handshake over loopback with this certificate, and returns why it failed, or null. That is the only way to learn
    /// whether the system's TLS library accepts the key.
    /// </summary>
    public string? TryHandshake(TlsOptions options, TlsOptions? ofCaller = null)
    {
        try
        {
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            using var caller = new TcpClient(AddressFamily.InterNetwork);
            caller.Connect((IPEndPoint)listener.LocalEndpoint);
            using var client = new SslStream(caller.GetStream());
            using var server = new SslStream(new NetworkStream(listener.AcceptSocket(), ownsSocket: true));
            var calling = client.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                EnabledSslProtocols = ofCaller?.Protocols ?? default,
                CipherSuitesPolicy = (ofCaller ?? options).CipherSuites,
                CertificateChainPolicy = Policy,
                RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate is not null,
            });
            _ = calling.ContinueWith(static failed => failed.Exception, TaskScheduler.Default);
            // If the TLS library has already rejected the client's options, throw now. Otherwise the server side would wait until the
            // timeout.
            if (calling.IsFaulted)
                calling.GetAwaiter().GetResult();
            server.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
            {
                ServerCertificateContext = Own,
                EnabledSslProtocols = options.Protocols,
                CipherSuitesPolicy = options.CipherSuites,
            }).WaitAsync(PeerOptions.HandshakeTimeout).GetAwaiter().GetResult();
            return null;
        }
        catch (Exception e) when (e is SocketException or IOException or TimeoutException)
        {
            return null;   // a busy machine, or one without a loopback address, says nothing about the certificate
        }
        catch (Exception e)
        {
            return e.GetBaseException().Message.TrimEnd('.');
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

    /// <summary>Describes why members that check revocations would refuse this certificate; null if they would not.</summary>
    public async Task<string?> FindRevoked(TimeSpan? ageMax, TimeSpan timeout)
    {
        using var chain = Build(Chain, []);
        using var late = new CancellationTokenSource(timeout);
        X509Certificate2[] certificates = [.. chain.ChainElements.Select(static it => it.Certificate)];
        var issued = TrustAnchors.Verify(chain).Length - 1;
        return await Revocation.FindFault(certificates, issued, ageMax, timeout / 2, isDoubtEnough: true, late.Token);
    }

    /// <summary>Whether this port's clients or peers would accept the server's certificate as matching the given host.</summary>
    public bool IsFor(string host)
    {
        if (!Names(Leaf, host.Replace('*', 'x')))   // test a wildcard with an arbitrary label
            return false;
        if (IsForMembers || IPAddress.TryParse(host, out _))
            return true;
        var names = HostsOf(Leaf);
        return names.Length == 0 || names.Intersect(NamesForClients(host.TrimEnd('.')), StringComparer.OrdinalIgnoreCase).Any();
    }

    /// <summary>
    /// Returns the certificate names that an OpenSSL client accepts for the given host: the host itself and its wildcard. These clients are
    /// stricter than members: they accept no trailing dot, no wildcard such as *.local, and no wildcard match for a label with an
    /// underscore.
    /// </summary>
    private static string[] NamesForClients(string host) => [host, Regex.Replace(host, @"^[^._]+(?=\.[^.]+\.)", "*")];

    /// <summary>Returns the names and addresses that a certificate lists as alternative names.</summary>
    public static string[] HostsOf(X509Certificate2 certificate)
    {
        var hosts = new List<string>();
        foreach (var names in certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>())
        {
            hosts.AddRange(names.EnumerateDnsNames());
            hosts.AddRange(names.EnumerateIPAddresses().Select(static address => address.ToString()));
        }
        return [.. hosts];
    }

    private static string? PasswordOf(string? password, string? file) =>
        file is null ? password : ConfigFiles.ReadFile(file, $"The password file {file}").TrimEnd('\r', '\n');
}
