namespace Quorate.Hosts.Embedded;

/// <summary>Rejects unsupported keys if ignoring them would weaken security or change the quorum.</summary>
internal static class ProtectiveKeys
{
    private const string OneVote = "every participant has one vote in Quorate, so the quorum would change. "
        + "Remove all group and weight lines. Configure non-voting members as observers, as in server.4=host:2888:3888:observer";

    /// <summary>
    /// Decides whether an unsupported setting is safe to ignore. Returns null if so, and otherwise the advice for the error message.
    /// </summary>
    private delegate string? Rule(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options);

    private static readonly Dictionary<string, Rule> All = new()
    {
        ["quorum.auth.enableSasl"] = MemberSasl,
        ["quorum.auth.serverRequireSasl"] = MemberSasl,
        ["quorum.auth.learnerRequireSasl"] = MemberSasl,
        ["oraclePath"] = static (_, _, options) =>
            When(options.Peers is not null, "Quorate supports only majority quorums. Remove the key, and add a third participant"),
        ["db.autocreate"] = static (value, _, _) => When(Is(value, "false"),
            "Quorate bootstraps a new cluster if all members are empty. Remove the key; "
            + "set datadir.autocreate=false to require existing directories"),
        ["ssl.context.supplier.class"] = static (_, _, options) => When(options.Tls is not null, Supplier("ssl")),
        ["ssl.quorum.context.supplier.class"] = static (_, _, options) => When(options.Peers?.Tls is not null, Supplier("ssl.quorum")),
        ["ssl.authProvider"] = static (value, _, options) =>
            When(options.Tls is not null && value.Value != "x509", "expected x509. Quorate cannot run Java classes to verify certificates"),
        ["serverCnxnFactory"] = static (value, _, _) => OwnClass(value, "may reject clients that Quorate would serve"),
        ["audit.impl.class"] = static (value, _, options) => options.AuditsRequests ? OwnClass(value,
            "would receive no audit events") : null,
        ["ssl.quorum.enabled"] = static (value, _, options) =>
            When(Is(value, "true") && options.Peers is { Tls: null } or { DialsPlain: true }, "set sslQuorum=true instead"),
        ["ssl.revocationEnabled"] = static (value, _, options) =>
            When(Is(value, "true") && options.Tls is { CheckRevocation: false }, "set ssl.crl=true instead"),
        ["ssl.quorum.revocationEnabled"] = static (value, _, options) =>
            When(Is(value, "true") && options.Peers?.Tls is { CheckRevocation: false }, "set ssl.quorum.crl=true instead"),
        ["com.sun.net.ssl.checkRevocation"] = Revocation,
        ["ocsp.enable"] = Revocation,
        ["ocsp.responderURL"] = static (_, _, options) => OfJava(options),
        ["jdk.tls.disabledAlgorithms"] = DisabledAlgorithms,
        ["jdk.certpath.disabledAlgorithms"] = DisabledAlgorithms,
        ["jdk.tls.server.protocols"] = ServerProtocols,
        ["jdk.tls.server.cipherSuites"] = CipherSuites,
        ["jdk.tls.client.protocols"] = ClientProtocols,
        ["jdk.tls.client.SignatureSchemes"] = static (_, _, options) => OfOpenSsl("SignatureAlgorithms", options with { Tls = null }),
        ["jdk.tls.namedGroups"] = static (_, _, options) => OfOpenSsl("Groups", options),
        ["jdk.tls.server.SignatureSchemes"] = static (_, _, options) => OfOpenSsl("SignatureAlgorithms", options),
        ["jdk.tls.allowLegacyMasterSecret"] = LegacyTls,
        ["sun.security.ssl.allowLegacyHelloMessages"] = LegacyTls,
        ["jdk.tls.maxCertificateChainLength"] = ChainLength,
        ["jdk.tls.server.maxInboundCertificateChainLength"] = ChainLength,
        ["jdk.tls.client.maxInboundCertificateChainLength"] = ChainLength,
        ["java.security.properties"] = SecurityProperties,
        ["fips-mode"] = FipsMode,
        ["java.security.manager"] = static (value, _, _) => When(value.Value is not ("allow" or "disallow"),
            "the Java security policy would not apply. Enforce it with a firewall and file permissions, and remove the key"),
        ["java.security.krb5.realm"] = static (_, _, options) => When(options.Sasl is not null,
            "users from another realm could be mapped to short names. Set it as default_realm in krb5.conf, and remove the key"),
        ["ssl.allowReverseDnsLookup"] = ReverseLookup,
        ["SASLAuthenticationProvider.superPassword"] = static (_, _, options) =>
            When(options.Sasl is not null, "set the password as user_super in the JAAS file, and remove the key"),
        ["java.security.krb5.conf"] = KerberosConfig,
        ["java.net.preferIPv4Stack"] = OnlyIPv4,
        ["admin.needClientAuth"] = AdminTls,
        ["metricsProvider.httpsPort"] = MetricsTls,
        ["metricsProvider.ssl.need.client.auth"] = MetricsTls,
    };

    /// <summary>The unsupported keys that have a rule. Excludes group.N and weight.N, which are checked separately.</summary>
    public static IEnumerable<string> Names => All.Keys;

    /// <summary>Whether this value of a supported key is more secure than the default.</summary>
    public static bool Tightens(string key, ConfigValue value)
    {
        if (key is "DigestAuthenticationProvider.enabled" or "admin.enableServer" or "datadir.autocreate")
            return Is(value, "false");
        if (key.StartsWith(KeyNames.Provider, StringComparison.Ordinal))
            return !value.Value.StartsWith(ZooConfig.OwnProviders, StringComparison.Ordinal);
        if (Is(value, "false"))
            return false;
        if (key.EndsWith("trustStore.location", StringComparison.Ordinal) || key is "enforce.auth.enabled" or "audit.enable")
            return true;
        var lastWord = key.Split('.')[^1];
        return lastWord is "closed" or "sslQuorum" or "ciphersuites" or "enabledProtocols" or "crl" or "ocsp" or "secureClientPort"
            or "clientHostnameVerification" or "sessionRequireClientSASLAuth" or "protocol" or "ensembleAuthName" or "digestAlg"
            or "clientPortAddress" or "secureClientPortAddress" or "peerSecret" or "peerSecretFile" or "forceHttps" or "enforceQuota";
    }

    /// <summary>
    /// Whether startup must fail if this setting would be lost, because its key is misspelled or is inside another key's value.
    /// </summary>
    /// <remarks>
    /// This covers the settings for which <c>Tightens</c> is true. It also covers supported keys whose names match the pattern below,
    /// unless their value is false. It does not cover every access control key: superUser and skipACL, for example, are not covered.
    /// </remarks>
    public static bool MustNotBeLost(string key, ConfigValue value)
    {
        if (Tightens(key, value))
            return true;
        var isAboutAccess = Regex.IsMatch(key, @"(?i)ssl|sasl|auth|digest|portUnification|whitelist|Cnxns");
        return isAboutAccess && !Is(value, "false") && !All.ContainsKey(key);
    }

    /// <summary>
    /// Checks that each of the <paramref name="ignored"/> settings can be ignored without weakening security or changing the quorum.
    /// </summary>
    /// <exception cref="StartRefusedException">A value cannot be ignored. The message says what to do.</exception>
    public static void Check(IReadOnlyList<ConfigValue> ignored, ServerOptionsBuilder draft, ServerOptions options)
    {
        foreach (var value in ignored)
            if (All.TryGetValue(value.Key, out var rule) && rule(value, draft, options) is { } advice)
                throw value.Refused(advice);

        long[] voters = [.. options.Settings.Ensemble.Where(static it => !it.IsObserver).Select(static it => (long)it.Id.Value)];
        if (voters.Length == 0)
            return;
        var unequal = UnequalWeight(ignored, voters) ?? UnequalGroup(ignored, voters);
        if (unequal is not null)
            throw unequal.Refused(OneVote);
    }

    /// <summary>Returns the member id N of a weight.N key; -1 for any other key.</summary>
    public static long WeightedMember(string key) => SuffixOf(key, "weight") is { } id ? Number(id) : -1;

    private static ConfigValue? UnequalWeight(IReadOnlyList<ConfigValue> ignored, long[] voters)
    {
        // A null entry stands for a voter without a weight.N line, which has the default weight of 1.
        var lines = voters.SelectMany(id => ignored.Where(value => WeightedMember(value.Key) == id).DefaultIfEmpty()).ToArray();
        var weights = Array.ConvertAll(lines, WeightOf);
        if (weights.All(weight => weight > 0 && weight == weights[0]))
            return null;
        return lines.First(static line => WeightOf(line) != 1);

        static long WeightOf(ConfigValue? line) => line is null ? 1 : Number(line.Value);
    }

    /// <summary>
    /// Returns a group.N line if the groups define a hierarchical quorum that differs from a plain majority; otherwise null. The two are
    /// equivalent if one group holds all voters, or if each voter has its own group.
    /// </summary>
    private static ConfigValue? UnequalGroup(IReadOnlyList<ConfigValue> ignored, long[] voters)
    {
        // Also count observers and former members that have a nonzero weight. ZooKeeper adds their weight to their group's total, which
        // changes the quorum.
        var weighted = ignored.Where(static it => Number(it.Value) != 0).Select(static it => WeightedMember(it.Key)).Where(id => id >= 0);
        var counted = voters.Concat(weighted).ToArray();

        var lines = ignored.Where(static value => SuffixOf(value.Key, "group") is not null).ToArray();
        var groups = lines
            .Select(line => line.Value.Split(':').Select(Number).Intersect(counted).ToArray())
            .Where(static group => group.Length > 0)
            .ToArray();
        var hasEachVoterOnce = groups.SelectMany(static group => group).Order().SequenceEqual(voters.Order());
        var isPlainMajority = hasEachVoterOnce && (groups.Length == 1 || groups.Length == voters.Length);
        return isPlainMajority ? null : lines.FirstOrDefault();
    }

    private static string? MemberSasl(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options)
    {
        if (!Is(value, "true") || options.Peers is not { } peers)
            return null;
        var authenticates = peers.Secret is not null || peers is { Tls.UnifiesPort: false, VerifyHostNames: true };
        return When(!authenticates,
            "Quorate members do not use SASL. Set quorate.peerSecretFile=FILE, with the same secret on all members");
    }

    private static string? Revocation(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options)
    {
        var isUnchecked = options.Tls is { CheckRevocation: false } || options.Peers?.Tls is { CheckRevocation: false };
        return When(Is(value, "true") && isUnchecked, "set ssl.crl=true for clients, and ssl.quorum.crl=true for members");
    }

    private static string? DisabledAlgorithms(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options)
    {
        var areDisabledHere = value.Value.Split(',').All(static it => it.Trim() is "" or "SSLv3" or "TLSv1" or "TLSv1.1");
        return areDisabledHere ? null : OfJava(options);
    }

    private static string? ServerProtocols(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options) =>
        When(ForbidsTls12(value) && (AllowsTls12(options.Tls) || AllowsTls12(options.Peers?.Tls)),
            "set ssl.protocol=TLSv1.3 for clients, and ssl.quorum.protocol=TLSv1.3 for members");

    private static string? ClientProtocols(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options) =>
        When(ForbidsTls12(value) && AllowsTls12(options.Peers?.Tls), "set ssl.quorum.protocol=TLSv1.3 for members");

    private static bool ForbidsTls12(ConfigValue protocols) => !protocols.Value.Contains("TLSv1.2", StringComparison.Ordinal);

    private static bool AllowsTls12(TlsOptions? tls) => tls is { Protocols: not SslProtocols.Tls13 };

    private static string? CipherSuites(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options)
    {
        var usesDefaultSuites = options.Tls is { CipherSuites: null } || options.Peers?.Tls is { CipherSuites: null };
        return When(usesDefaultSuites, "set ssl.ciphersuites for clients, and ssl.quorum.ciphersuites for members");
    }

    private static string? LegacyTls(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options) =>
        Is(value, "false") ? OfJava(options) : null;

    private static string? ChainLength(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options) =>
        // Quorate allows 10 certificates, like Java's default, so it cannot enforce a lower limit.
        Number(value.Value) < 10 ? OfJava(options) : null;

    private static string? SecurityProperties(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options)
    {
        if (UsesTls(options) && Sets(value, @"jdk\.\S*disabledAlgorithms|ocsp\.(enable\W+true|responderURL)"))
            return "the restrictions in this file would not apply. Set ssl.protocol, ssl.ciphersuites, "
                + "ssl.ocsp and their ssl.quorum equivalents, and put any other restrictions in openssl.cnf. Then remove the key";
        if (options.Sasl is not null && Sets(value, @"jdk\.sasl\.disabledMechanisms.*(DIGEST-MD5|GSSAPI)"))
            return "its disabledMechanisms would be allowed. Remove their login modules from the JAAS file. Then remove the key";
        if (options.Sasl is null && Sets(value, @"login\.config\.url"))
            return "set java.security.auth.login.config to its JAAS file";
        return null;
    }

    /// <summary>
    /// Whether the properties file named by <paramref name="value"/> has a line that starts with the regular expression
    /// <paramref name="pattern"/>.
    /// </summary>
    private static bool Sets(ConfigValue value, string pattern)
    {
        var file = value.Value.TrimStart('=').Replace("file:", "", StringComparison.Ordinal);
        if (!File.Exists(file))
            return false;
        var lines = Regex.Replace(ConfigFiles.ReadFile(file), @"(?m)^\s*#.*|\\\r?\n", "");   // without comments and continuations
        return Regex.IsMatch(lines, $@"(?m)^\s*({pattern})");
    }

    private static string? FipsMode(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options)
    {
        if (!Is(value, "true") || options.Sasl is not { } sasl)
            return null;
        return When(SaslAccounts.Check(sasl).Passwords.Count > 0,
            "clients could log in with DIGEST-MD5. Remove the user_NAME options from the JAAS file, or remove the key");
    }

    private static string? ReverseLookup(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options) =>
        When(Is(value, "false") && options.Tls is { VerifiesClientHosts: true },
            "ssl.clientHostnameVerification also accepts reverse DNS names. Remove the key if that is safe");

    private static string? KerberosConfig(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options)
    {
        var fileInUse = Environment.GetEnvironmentVariable("KRB5_CONFIG") ?? "/etc/krb5.conf";
        if (options.Sasl is null || value.Value == fileInUse)
            return null;
        return "Kerberos would read a different file, with different ciphers and a different realm. "
            + "Point the KRB5_CONFIG environment variable at this file. If you do not use Kerberos, remove the key";
    }

    private static string? OnlyIPv4(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options)
    {
        if (!Is(value, "true"))
            return null;
        if (options.Peers is { Insecure: true, Listen.Host: null })
            return "the peer port would be open on IPv6. Use a secret, not peerInsecure";
        foreach (var port in new[] { options.Clients, options.SecureClients, options.Http?.Admin, options.Http?.Metrics })
            if (port is { IsOnAllAddresses: true })
                return $"the port would also be open on IPv6. Remove the key if that is safe, or set {port.HostKey} to one IPv4 address";
        return null;
    }

    private static string? AdminTls(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options) =>
        When(Is(value, "true") && options.Http?.Admin is not null,
            "the HTTP port does not support TLS. Set admin.enableServer=false, or put a proxy in front of it and remove the key");

    private static string? MetricsTls(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options)
    {
        var opensPortByDefault = options.Http?.Metrics is not null && draft.Http.MetricsPort is null;
        return When(!Is(value, "false") && opensPortByDefault,
            "the HTTP ports do not support TLS. Set metricsProvider.httpPort to 0, or to a port for unencrypted metrics");
    }

    private static string? OfOpenSsl(string command, ServerOptions options) => When(UsesTls(options),
        $"Quorate leaves this to OpenSSL. Set {command} in the system_default section of openssl.cnf, and remove the key");

    private static string? OfJava(ServerOptions options) =>
        When(UsesTls(options), "this Java TLS restriction would not apply. Remove the key if that is safe");

    private static string? OwnClass(ConfigValue value, string risk)
    {
        var isOfZooKeeper = value.Value.Split('.') is [""] or ["org", "apache", "zookeeper", ..];
        return When(!isOfZooKeeper, $"Quorate cannot run Java classes, and this one {risk}. Remove the key if that is safe");
    }

    private static string Supplier(string prefix) =>
        $"Quorate cannot load keys from Java classes. Remove the key, and set {prefix}.keyStore.location and {prefix}.trustStore.location";

    private static string? When(bool isRefused, string advice) => isRefused ? advice : null;

    private static bool UsesTls(ServerOptions options) => options.Tls is not null || options.Peers?.Tls is not null;

    private static bool Is(ConfigValue value, string word) => value.Value.Equals(word, StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// If <paramref name="key"/> starts with <paramref name="stem"/>, returns the text after its first dot; otherwise null. ZooKeeper also
    /// matches only the prefix, so it treats weights.1 as weight.1.
    /// </summary>
    private static string? SuffixOf(string key, string stem) =>
        key.StartsWith(stem, StringComparison.Ordinal) && key.Split('.', 2) is [_, var suffix] ? suffix : null;

    /// <summary>Reads a number as Java does, accepting any Unicode digits; -1 if the text is not a number.</summary>
    private static long Number(string text)
    {
        var ascii = Regex.Replace(text, @"\d", static digit => $"{char.GetNumericValue(digit.Value, 0)}");
        return long.TryParse(ascii, CultureInfo.InvariantCulture, out var number) ? number : -1;
    }
}
