namespace Quorate.Hosts.Tcp;

/// <summary>The settings that must be alike on all members, because the safety, the members or the clients depend on them.</summary>
internal static class SharedSettings
{
    /// <summary>Begins a value that is a hash of secrets or of the content of a file. No message shows it.</summary>
    private const char Hashed = '#';

    private const int TextLengthMax = 512;
    private const string Differ = "The members differ in ";
    private const string SecretsKey = "quorate.peerSecretFile", OwnSecretKey = "the first line of " + SecretsKey;
    private const string ClientHostKey =
        "clientPortAddress or the host for clients in the server line (after a reconfig, only quorate members add changes that line)";
    private const string SchemesKey =
        "enforce.auth.schemes, enforce.auth.enabled, sessionRequireClientSASLAuth, quorate.closed or java.security.auth.login.config";
    private const string AuthorityKey = "the authority of their certificates (ssl.quorum.keyStore.location)";
    private const string ClientAuthorityKey = $"the authority of their certificates for clients ({TlsCertificates.KeyStoreKey})";

    /// <summary>Returns the values of a server by their keys. A server without TLS or SASL has no keys for their details.</summary>
    /// <remarks>The endpoints for clients count only if members run on other machines. Otherwise pass none.</remarks>
    public static Dictionary<string, string> Of(ServerOptions options, IEnumerable<Reloadable> files, IReadOnlyList<IPEndPoint> forClients)
    {
        var own = options.Settings;
        Dictionary<string, object?> all = new()
        {
            ["quorate.closed"] = own.ClosedRoot,
            ["quorate.digestFile"] = Hash([]),
            ["quorate.probationUntil"] = own.ProbationEnd.Milliseconds > DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() ? "not over" : null,
            ["quorate.maxIdentityBytes"] = options.Limits.IdentityBytes,
            ["quorate.electionTimeout"] = own.ElectionTimeout.TotalMilliseconds,
            ["jute.maxbuffer"] = options.Limits.FrameBytes,
            ["quorate.maxEphemeralsPerSession"] = options.Limits.EphemeralsPerSession,
            ["quorate.maxMultiOperations"] = options.Limits.MultiOperations,
            ["quorate.maxPathLevels"] = options.Limits.PathDepth,
            ["quorate.maxAclEntries"] = options.Limits.AclEntries,
            ["quorate.maxBytesPerAcl"] = options.Limits.BytesPerAcl,
            ["clientPort"] = options.Clients is null ? "closed" : "open",
            ["secureClientPort"] = options.SecureClients is null ? "closed" : "open",
            ["java.security.auth.login.config"] = null,
            [SchemesKey] = List(own.RequiredSchemes),
            ["4lw.commands.whitelist"] = List(own.FourLetterWordsAllowed.Except(["isro"])),
            ["audit.enable"] = options.AuditsRequests,
            ["skipACL"] = own.SkipAcl ? "yes" : "no",
            ["forceSync"] = own.FlushBeforeReply ? "yes" : "no",
            ["enforceQuota"] = own.EnforceQuota,
            ["extendedTypesEnabled"] = own.ExtendedTypes,
            ["quorate.linearizableReads"] = own.LinearizableReads,
            ["maxSessionTimeout (or tickTime)"] = own.MaxSessionTimeout.TotalMilliseconds,
            ["client.portUnification"] = options.Tls?.UnifiesPort == true,
            ["reconfigEnabled"] = own.ReconfigEnabled,
            ["ensembleAuthName"] = List(own.EnsembleNames ?? []),
            ["superUser"] = List(own.SuperSasl),
            ["allowSaslFailedClients"] = own.ServesAfterFailedSasl,
            ["X509AuthenticationProvider.superUser"] = own.SuperX509,
            ["DigestAuthenticationProvider.superDigest"] = Hash([own.SuperDigest]),
            ["DigestAuthenticationProvider.digestAlg"] = own.DigestAlgorithm,
            ["DigestAuthenticationProvider.enabled"] = own.DigestEnabled,
            ["sslQuorum"] = options.Peers is { Tls: not null, DialsPlain: false },
            ["portUnification"] = options.Peers?.Tls?.UnifiesPort == true,
        };
        foreach (var (port, bound) in new[] { options.Clients, options.SecureClients }.OfType<ListenAddress>().Zip(forClients))
            all[port == options.Clients ? ClientHostKey : "secureClientPortAddress"] =
                IPAddress.IsLoopback(bound.Address) ? "only loopback" : "a network";
        if (options.Sasl is { } sasl)
            (all["kerberos.removeHostFromPrincipal"], all["kerberos.removeRealmFromPrincipal"], all["security.auth_to_local"]) =
                (sasl.RemovesHost, sasl.RemovesRealm, sasl.Rules.Text);
        if (options.Tls is { } clients)
            (all["ssl.clientAuth"], all["ssl.clientHostnameVerification"]) = (clients.Clients, clients.VerifiesClientHosts);
        if (options.Peers is { Tls: not null } peers)
            all["ssl.quorum.hostnameVerification"] = peers.VerifyHostNames;
        foreach (var (prefix, tls) in new[] { ("ssl.", options.Tls), ("ssl.quorum.", options.Peers?.Tls) })
            if (tls is not null)
            {
                all[$"{prefix}crl or {prefix}ocsp"] = tls.CheckRevocation;
                all[$"{prefix}enabledProtocols or {prefix}protocol"] = tls.Protocols;
                all[$"{prefix}ciphersuites"] = OperatingSystem.IsWindows() ? "" : List(tls.CipherSuites?.AllowedCipherSuites ?? []);
            }
        var secrets = files.OfType<Reloadable<PeerSecrets>>().FirstOrDefault()?.Current ?? new(options.Peers?.Secret);
        all[SecretsKey] = List(secrets.Accepted.Select(static secret => Hash([Convert.ToHexString(secret)])));
        // What a member shows counts, too. The last step of a change removes the old secret or authority, and cuts off who still uses it.
        all[OwnSecretKey] = Hash([Convert.ToHexString(secrets.Own)]);
        foreach (var file in files)
            if (file is Reloadable<TlsCertificates> { Current: var certificates })
            {
                all[certificates.TrustKey] = Hash(certificates.Policy.CustomTrustStore.Select(static anchor => anchor.Thumbprint));
                if (certificates.TrustKey == PeerTls.TrustStoreKey)
                    all[AuthorityKey] = certificates.Authority;
                else
                    all[ClientAuthorityKey] = certificates.Authority is "" ? "unknown to ssl.trustStore.location" : "trusted";
            }
            else if (file is Reloadable<SaslAccounts> accounts)
                all["java.security.auth.login.config"] = Hash(accounts.Current.Passwords.Select(static user => $"{user}"));
            else if (file is Reloadable<HashSet<string>> digests)
                all["quorate.digestFile"] = Hash(digests.Current);
        return all.ToDictionary(static it => it.Key, static it => Text(it.Value));
    }

    /// <summary>Returns a few sentences for each setting in which the members differ that have reported it.</summary>
    public static IEnumerable<string> Differences(IEnumerable<MemberStatus> members) =>
        from member in members
        from setting in member.Host?.Settings ?? []
        group (member.Id, setting.Value) by setting.Key into key
        let values = key.GroupBy(static it => it.Value, static it => it.Id).Select(Describe).ToArray()
        where values.Length > 1
        // As in ZooKeeper's guide, each member may have a certificate of its own in the trust store.
        where values.Length < key.Count()
            || key.Any(static it => it.Value?.StartsWith(TlsCertificates.Pinned, StringComparison.Ordinal) != true)
        select $"{Differ}{key.Key}: {string.Join("; ", values)}. One of them can then admit strangers or refuse requests, or be cut "
            + "off at the next restart or change. Make it the same on all members. A member reads a changed file itself or at a SIGHUP, "
            + "and a changed key at a restart. Between such restarts: quorate status --changing "
            + WordsOf(key.Key).FirstOrDefault(static word => !word.All(char.IsLower), key.Key);

    /// <summary>Returns a key that decides whether clients need an identity, and in which two servers differ; null for none.</summary>
    public static string? FindOtherAccess(Dictionary<string, string> own, Dictionary<string, string>? other) =>
        own.Keys.Where(static key => key is "quorate.closed" or "skipACL" or "ssl.clientAuth" or SchemesKey)
            .FirstOrDefault(key => other?.GetValueOrDefault(key) is { } value && value != own[key]);

    /// <summary>Whether each of two members accepts the other's kind of connection: with TLS or without.</summary>
    public static bool Connects(ServerOptions options, Dictionary<string, string> other) =>
        Of(options, [], []) is var own && (own["sslQuorum"] == other.GetValueOrDefault("sslQuorum")
            || (own["portUnification"], other.GetValueOrDefault("portUnification")) is ("true", "true"));

    public static bool IsDifference(string problem) => problem.StartsWith(Differ, StringComparison.Ordinal);

    /// <summary>Describes the first member whose secret another does not accept. No step of a planned change has that.</summary>
    public static IEnumerable<string> RefusedSecrets(IEnumerable<MemberStatus> members) => (
        from member in members
        from other in members
        where member.Host?.Settings?.GetValueOrDefault(OwnSecretKey) is { } own
            && other.Host?.Settings?.GetValueOrDefault(SecretsKey)?.Contains(own, StringComparison.Ordinal) == false
        select $"Member {other.Id} does not accept the secret of member {member.Id}, so their link can end. Give all members the "
            + $"same {SecretsKey}. hosts/docs/operating/security.md has the steps for a change of all members.").Take(1);

    /// <summary>Whether a problem is that the members differ in one of some keys, or one that a restart with its new value ends.</summary>
    public static bool IsAbout(string problem, string[] keys) => IsDifference(problem)
        ? WordsOf(problem[Differ.Length..].Split(':')[0]).Any(keys.Contains)
        : keys.Any(key => problem.EndsWith($"--changing {key}", StringComparison.Ordinal)
            // A member that has moved is not at its former address, which the others try until their restart.
            || (key.Split('.') is ["server", var id] && problem.StartsWith($"Member {id} has not been reached", StringComparison.Ordinal)));

    private static string[] WordsOf(string setting) => setting.Split([' ', ',', '(', ')'], StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Formats a value. A long one, such as hundreds of rules for principals, would not fit into a report.</summary>
    private static string Text(object? value) => value is bool flag ? flag ? "true" : "false"
        : value is string { Length: > TextLengthMax } and not [Hashed, ..] ? Hash([$"{value}"]) : $"{value}";

    private static string Describe(IGrouping<string, int> same, int index) =>
        (same.Key is [Hashed, ..] ? $"variant {index + 1}" : same.Key is null or "" ? "none" : same.Key)
        + $" at member {string.Join(", ", same)}";

    private static string List<T>(IEnumerable<T> values) =>
        string.Join(',', values.Select(static value => $"{value}").Distinct().Order(StringComparer.Ordinal));

    private static string Hash(IEnumerable<string?> values) =>
        Hashed + Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(List(values))), 0, 8);
}
