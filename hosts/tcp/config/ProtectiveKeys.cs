namespace Quorate.Hosts.Tcp;

/// <summary>Refuses keys without effect if a server would be less protected than they ask for, or would count another quorum.</summary>
internal static class ProtectiveKeys
{
    private const string OneVote = "every participant has one vote here, so the quorum would change. Remove all group and weight "
        + "lines. Make members that must not vote observers, as in server.4=host:2888:3888:observer";

    /// <summary>The keys, each with a function that returns what to do if its value cannot be ignored, and otherwise null.</summary>
    private static readonly Dictionary<string, Func<ConfigValue, ServerOptionsBuilder, ServerOptions, string?>> All = new()
    {
        ["quorum.auth.enableSasl"] = MemberSasl,
        ["quorum.auth.serverRequireSasl"] = MemberSasl,
        ["quorum.auth.learnerRequireSasl"] = MemberSasl,
        ["oraclePath"] = static (_, _, options) =>
            options.Peers is null ? null : "only a majority decides here. Remove the key, and add a third participant",
        ["db.autocreate"] = static (value, _, _) => Is(value, "false")
            ? "members that are all empty begin a new ensemble here. Remove the key; datadir.autocreate=false requires the folders" : null,
        ["ssl.context.supplier.class"] = static (_, _, options) => options.Tls is null ? null : Supplier("ssl"),
        ["ssl.quorum.context.supplier.class"] = static (_, _, options) => options.Peers?.Tls is null ? null : Supplier("ssl.quorum"),
        ["ssl.authProvider"] = static (value, _, options) =>
            options.Tls is null || value.Value == "x509" ? null : "x509. Java classes cannot check certificates here",
        ["serverCnxnFactory"] = static (value, _, _) => OwnClass(value, "may refuse clients that Quorate would serve"),
        ["audit.impl.class"] = static (value, _, options) => options.AuditsRequests ? OwnClass(value, "would get no audit events") : null,
        ["ssl.quorum.enabled"] = static (value, _, options) =>
            Is(value, "true") && options.Peers is { Tls: null } or { DialsPlain: true } ? "set sslQuorum=true instead" : null,
        ["ssl.revocationEnabled"] = static (value, _, options) =>
            Is(value, "true") && options.Tls is { CheckRevocation: false } ? "set ssl.crl=true instead" : null,
        ["ssl.quorum.revocationEnabled"] = static (value, _, options) =>
            Is(value, "true") && options.Peers?.Tls is { CheckRevocation: false } ? "set ssl.quorum.crl=true instead" : null,
        ["com.sun.net.ssl.checkRevocation"] = Revocation,
        ["ocsp.enable"] = Revocation,
        ["ocsp.responderURL"] = static (_, _, options) => OfJava(options),
        ["jdk.tls.disabledAlgorithms"] = DisabledAlgorithms,
        ["jdk.certpath.disabledAlgorithms"] = DisabledAlgorithms,
        ["jdk.tls.server.protocols"] = static (value, _, options) => !value.Value.Contains("TLSv1.2", StringComparison.Ordinal)
            && (options.Tls is { Protocols: not SslProtocols.Tls13 } || options.Peers?.Tls is { Protocols: not SslProtocols.Tls13 })
                ? "set ssl.protocol=TLSv1.3 for clients, and ssl.quorum.protocol=TLSv1.3 for members" : null,
        ["jdk.tls.server.cipherSuites"] = static (_, _, options) =>
            options.Tls is { CipherSuites: null } || options.Peers?.Tls is { CipherSuites: null }
                ? "set ssl.ciphersuites for clients, and ssl.quorum.ciphersuites for members" : null,
        ["jdk.tls.client.protocols"] = static (value, _, options) => !value.Value.Contains("TLSv1.2", StringComparison.Ordinal)
            && options.Peers?.Tls is { Protocols: not SslProtocols.Tls13 } ? "set ssl.quorum.protocol=TLSv1.3 for members" : null,
        ["jdk.tls.client.SignatureSchemes"] = static (_, _, options) => OfOpenSsl("SignatureAlgorithms", options with { Tls = null }),
        ["jdk.tls.namedGroups"] = static (_, _, options) => OfOpenSsl("Groups", options),
        ["jdk.tls.server.SignatureSchemes"] = static (_, _, options) => OfOpenSsl("SignatureAlgorithms", options),
        ["jdk.tls.allowLegacyMasterSecret"] = static (value, _, options) => Is(value, "false") ? OfJava(options) : null,
        ["sun.security.ssl.allowLegacyHelloMessages"] = static (value, _, options) => Is(value, "false") ? OfJava(options) : null,
        ["jdk.tls.maxCertificateChainLength"] = ChainLength,
        ["jdk.tls.server.maxInboundCertificateChainLength"] = ChainLength,
        ["jdk.tls.client.maxInboundCertificateChainLength"] = ChainLength,
        ["java.security.properties"] = static (value, _, options) =>
            (options.Tls ?? options.Peers?.Tls) is not null && Sets(value, @"jdk\.\S*disabledAlgorithms|ocsp\.(enable\W+true|responderURL)")
                ? "the limits of this file would not apply. Set ssl.protocol, ssl.ciphersuites and ssl.ocsp, the same with ssl.quorum, "
                    + "and other limits in OpenSSL's openssl.cnf. Then remove the key"
            : options.Sasl is not null && Sets(value, @"jdk\.sasl\.disabledMechanisms.*(DIGEST-MD5|GSSAPI)")
                ? "its disabledMechanisms would be allowed. Remove their login modules from the JAAS file. Then remove the key"
            : options.Sasl is null && Sets(value, @"login\.config\.url") ? "set its JAAS file as java.security.auth.login.config" : null,
        ["fips-mode"] = static (value, _, options) =>
            Is(value, "true") && options.Sasl is { } sasl && SaslAccounts.Check(sasl).Passwords.Count > 0
                ? "clients could log in with DIGEST-MD5. Remove the options user_NAME from the JAAS file, or remove the key" : null,
        ["java.security.manager"] = static (value, _, _) => value.Value is "allow" or "disallow" ? null
            : "Java's policy would not apply. Set its limits in a firewall and by file permissions, and remove the key",
        ["java.security.krb5.realm"] = static (_, _, options) => options.Sasl is null ? null
            : "the users of another realm could get short names. Set it as default_realm in krb5.conf, and remove the key",
        ["ssl.allowReverseDnsLookup"] = static (value, _, options) => Is(value, "false") && options.Tls is { VerifiesClientHosts: true }
            ? "ssl.clientHostnameVerification also accepts the DNS name of an address. Remove the key if that is safe" : null,
        ["SASLAuthenticationProvider.superPassword"] = static (_, _, options) =>
            options.Sasl is null ? null : "set the password as user_super in the JAAS file, and remove the key",
        ["java.security.krb5.conf"] = static (value, _, options) =>
            options.Sasl is null || value.Value == (Environment.GetEnvironmentVariable("KRB5_CONFIG") ?? "/etc/krb5.conf") ? null
                : "Kerberos would follow another file, with other ciphers and another realm. Name this one in the environment variable "
                    + "KRB5_CONFIG. Without Kerberos, remove the key",
        ["java.net.preferIPv4Stack"] = static (value, _, options) => !Is(value, "true") ? null
            : options.Peers is { Insecure: true, Listen.Host: null } ? "the peer port would be open on IPv6. Use a secret, not peerInsecure"
            : new[] { options.Clients, options.SecureClients }.FirstOrDefault(static it => it is { Host: null or "::" }) is { } port
                ? $"the port would also be open on IPv6. Set {port.Key}Address=0.0.0.0" : null,
        ["admin.needClientAuth"] = static (value, _, options) => Is(value, "true") && options.Http?.Admin is not null
            ? "the HTTP port has no TLS. Set admin.enableServer=false, or put a proxy before it and remove the key" : null,
        ["metricsProvider.httpsPort"] = MetricsTls,
        ["metricsProvider.ssl.need.client.auth"] = MetricsTls,
    };

    /// <summary>The names of the keys, without group and weight.</summary>
    public static IEnumerable<string> Names => All.Keys;

    /// <summary>Whether the value, given to a key that has an effect, would protect more than the default does.</summary>
    public static bool Tightens(string key, ConfigValue value) =>
        key is "DigestAuthenticationProvider.enabled" or "admin.enableServer" or "datadir.autocreate" ? Is(value, "false")
        : key.StartsWith(ZooConfig.ProviderKey, StringComparison.Ordinal)
            ? !value.Value.StartsWith(ZooConfig.OwnProviders, StringComparison.Ordinal)
        : !Is(value, "false") && key.Split('.')[^1] is var last
        && (key.EndsWith("trustStore.location", StringComparison.Ordinal) || key is "enforce.auth.enabled" or "audit.enable"
            || last is "closed" or "sslQuorum" or "ciphersuites" or "enabledProtocols" or "crl" or "ocsp" or "secureClientPort"
                or "clientHostnameVerification" or "sessionRequireClientSASLAuth" or "protocol" or "ensembleAuthName" or "digestAlg"
                or "clientPortAddress" or "secureClientPortAddress" or "peerSecret" or "peerSecretFile" or "forceHttps" or "enforceQuota");

    /// <summary>Whether a server must not start if this setting is lost by a typo. That holds for all keys about access.</summary>
    public static bool MustNotBeLost(string key, ConfigValue value) => Tightens(key, value)
        || (!Is(value, "false") && !All.ContainsKey(key)
            && Regex.IsMatch(key, @"(?i)ssl|sasl|auth|digest|portUnification|whitelist|Cnxns"));

    /// <summary>Checks the values of the keys that have no effect.</summary>
    /// <exception cref="StartRefusedException">A value cannot be ignored. The message says what to do.</exception>
    public static void Check(IReadOnlyList<ConfigValue> ignored, ServerOptionsBuilder draft, ServerOptions options)
    {
        foreach (var value in ignored)
            if (All.GetValueOrDefault(value.Key)?.Invoke(value, draft, options) is { } advice)
                throw value.Refused(advice);
        long[] voters = [.. options.Settings.Ensemble.Where(static it => !it.IsObserver).Select(static it => (long)it.Id.Value)];
        if (voters.Length > 0 && (UnequalWeight(ignored, voters) ?? UnequalGroup(ignored, voters)) is { } unequal)
            throw unequal.Refused(OneVote);
    }

    /// <summary>Returns the id of the member to which a key gives a weight, or -1.</summary>
    public static long WeightedMember(string key) => SuffixOf(key, "weight") is { } id ? Number(id) : -1;

    /// <summary>Returns what follows the first dot. ZooKeeper compares only the stem, so weights.1 is weight.1 there.</summary>
    private static string? SuffixOf(string key, string stem) =>
        key.StartsWith(stem, StringComparison.Ordinal) && key.Split('.', 2) is [_, var suffix] ? suffix : null;

    private static string? OfOpenSsl(string command, ServerOptions options) => (options.Tls ?? options.Peers?.Tls) is null ? null
        : $"OpenSSL decides that here. Set {command} in the section system_default of its openssl.cnf, and remove the key";

    /// <summary>Whether a line of the file that the value names begins with a pattern.</summary>
    private static bool Sets(ConfigValue value, string pattern) =>
        value.Value.TrimStart('=').Replace("file:", "", StringComparison.Ordinal) is var file && File.Exists(file)
        && Regex.IsMatch(Regex.Replace(ConfigValue.ReadFile(file), @"(?m)^\s*#.*|\\\r?\n", ""), $@"(?m)^\s*({pattern})");

    private static string? OfJava(ServerOptions options) =>
        (options.Tls ?? options.Peers?.Tls) is null ? null : "this limit of Java's TLS would not apply. Remove the key if that is safe";

    private static string? MetricsTls(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options) =>
        !Is(value, "false") && options.Http?.Metrics is not null && draft.Http.MetricsPort is null
            ? "the HTTP ports have no TLS. Set metricsProvider.httpPort: to 0, or to a port for metrics without TLS" : null;

    private static string? Revocation(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options) =>
        Is(value, "true") && (options.Tls is { CheckRevocation: false } || options.Peers?.Tls is { CheckRevocation: false })
            ? "set ssl.crl=true for clients, and ssl.quorum.crl=true for members" : null;

    private static string? DisabledAlgorithms(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options) =>
        value.Value.Split(',').All(static it => it.Trim() is "" or "SSLv3" or "TLSv1" or "TLSv1.1") ? null : OfJava(options);

    private static string? ChainLength(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options) =>
        Number(value.Value) < 10 ? OfJava(options) : null;   // Java's default, and the limit here

    private static ConfigValue? UnequalWeight(IReadOnlyList<ConfigValue> ignored, long[] voters)
    {
        var lines = voters.SelectMany(id => ignored.Where(value => WeightedMember(value.Key) == id).DefaultIfEmpty()).ToArray();
        var weights = Array.ConvertAll(lines, static line => line is null ? 1 : Number(line.Value));
        return weights.All(it => it > 0 && it == weights[0]) ? null : lines.First(it => it is not null && Number(it.Value) != 1);
    }

    /// <summary>A majority of the majorities of groups is a plain majority with one group of all, or with a group for each voter.</summary>
    private static ConfigValue? UnequalGroup(IReadOnlyList<ConfigValue> ignored, long[] voters)
    {
        var lines = ignored.Where(static value => SuffixOf(value.Key, "group") is not null).ToArray();
        // ZooKeeper adds the weight of an observer or a former member to that of its group.
        var weighted = ignored.Where(static it => Number(it.Value) != 0).Select(static it => WeightedMember(it.Key)).Where(id => id >= 0);
        var groups = lines.Select(line => line.Value.Split(':').Select(Number).Intersect(voters.Concat(weighted)).ToArray())
            .Where(static group => group.Length > 0).ToArray();
        return groups.SelectMany(static it => it).Order().SequenceEqual(voters.Order())
            && (groups.Length == 1 || groups.Length == voters.Length) ? null : lines.FirstOrDefault();
    }

    private static string? MemberSasl(ConfigValue value, ServerOptionsBuilder draft, ServerOptions options) =>
        Is(value, "true") && options.Peers is { Secret: null } and not { Tls.UnifiesPort: false, VerifyHostNames: true }
            ? "members do not use SASL here. Let them authenticate with quorate.peerSecretFile=FILE, the same on all of them" : null;

    private static string? OwnClass(ConfigValue value, string risk) => value.Value.Split('.') is [""] or ["org", "apache", "zookeeper", ..]
        ? null : $"Java classes cannot run here, and this one {risk}. Remove the key if that is safe";

    private static string Supplier(string prefix) =>
        $"Java classes cannot supply keys here. Remove the key, and set {prefix}.keyStore.location and {prefix}.trustStore.location";

    private static bool Is(ConfigValue value, string word) => value.Value.Equals(word, StringComparison.OrdinalIgnoreCase);

    private static long Number(string text) => long.TryParse(   // Java reads the digits of all scripts
        Regex.Replace(text, @"\d", static it => $"{char.GetNumericValue(it.Value, 0)}"), CultureInfo.InvariantCulture, out var n) ? n : -1;
}
