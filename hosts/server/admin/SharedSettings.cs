namespace Quorate.Hosts.Embedded;

/// <summary>The settings that must match on all members, because safety, peer connections or clients depend on them.</summary>
internal static class SharedSettings
{
    private const int TextLengthMax = 512;

    /// <summary>
    /// Returns the settings that members compare with each other, keyed by configuration key or <see cref="SettingIds"/>. TLS and SASL
    /// details are omitted if those features are off.
    /// </summary>
    /// <remarks>
    /// Pass the client endpoints in <paramref name="forClients"/> only if some members run on other machines. Otherwise pass an empty list,
    /// so that client listen addresses are not compared.
    /// </remarks>
    public static Dictionary<string, string> Of(ServerOptions options, IEnumerable<Reloadable> files, IReadOnlyList<IPEndPoint> forClients)
    {
        var own = options.Settings;
        Dictionary<string, object?> all = new()
        {
            ["quorate.closed"] = own.ClosedRoot,
            ["quorate.digestFile"] = Hash([]),
            ["quorate.rollbackWindowEnd"] =
                own.RollbackWindowEnd.Milliseconds > DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() ? "not over" : null,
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
            [SettingIds.RequiredSchemes] = List(own.RequiredSchemes),
            ["4lw.commands.whitelist"] = List(own.FourLetterWordsAllowed.Except(["isro"])),
            ["audit.enable"] = options.AuditsRequests,
            ["skipACL"] = own.SkipAcl ? "yes" : "no",
            ["forceSync"] = own.FlushBeforeReply ? "yes" : "no",
            ["enforceQuota"] = own.EnforceQuota,
            ["extendedTypesEnabled"] = own.ExtendedTypes,
            ["quorate.linearizableReads"] = own.LinearizableReads,
            ["maxSessionTimeout"] = own.MaxSessionTimeout.TotalMilliseconds,
            ["client.portUnification"] = options.Tls?.UnifiesPort == true,
            ["quorate.autopilot"] = own.Autopilot,
            ["reconfigEnabled"] = own.ReconfigEnabled,
            ["ensembleAuthName"] = List(own.EnsembleNames ?? []),
            ["superUser"] = List(own.SuperSasl),
            ["allowSaslFailedClients"] = own.ServesAfterFailedSasl,
            ["X509AuthenticationProvider.superUser"] = own.SuperX509,
            [SettingIds.SuperDigest] = Hash([own.SuperDigest]),
            ["DigestAuthenticationProvider.digestAlg"] = own.DigestAlgorithm,
            ["DigestAuthenticationProvider.enabled"] = own.DigestEnabled,
            ["sslQuorum"] = options.Peers is { Tls: not null, DialsPlain: false },
            ["portUnification"] = options.Peers?.Tls?.UnifiesPort == true,
        };
        foreach (var (port, bound) in new[] { options.Clients, options.SecureClients }.OfType<ListenAddress>().Zip(forClients))
            all[port == options.Clients ? SettingIds.ClientHost : "secureClientPortAddress"] =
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
                all[$"{prefix}crl"] = tls.CheckRevocation;
                all[$"{prefix}enabledProtocols"] = tls.Protocols;
                all[$"{prefix}ciphersuites"] = OperatingSystem.IsWindows() ? "" : List(tls.CipherSuites?.AllowedCipherSuites ?? []);
            }
        var secrets = files.OfType<Reloadable<PeerSecrets>>().FirstOrDefault()?.Current ?? new(options.Peers?.Secret);
        all[SettingIds.AcceptedSecrets] = List(secrets.Accepted.Select(static secret => Hash([Convert.ToHexString(secret)])));
        // Compare the credential that each member presents, and not just those that it accepts. A rotation ends by removing the old secret
        // or CA, which disconnects any member that still presents the old credential.
        all[SettingIds.OwnSecret] = Hash([Convert.ToHexString(secrets.Own)]);
        foreach (var file in files)
            if (file is Reloadable<TlsCertificates> { Current: { } certificates })
                AddCertificates(all, certificates);
            else if (file is Reloadable<SaslAccounts> accounts)
                all["java.security.auth.login.config"] = Hash(accounts.Current.Passwords.Select(static user => $"{user}"));
            else if (file is Reloadable<HashSet<string>> digests)
                all["quorate.digestFile"] = Hash(digests.Current);
        return all.ToDictionary(static it => it.Key, static it => Text(it.Value));
    }

    /// <summary>
    /// Whether a server with <paramref name="options"/> and a member with the settings <paramref name="other"/> can connect: either they
    /// agree on sslQuorum, or both enable portUnification.
    /// </summary>
    public static bool Connects(ServerOptions options, Dictionary<string, string> other)
    {
        var own = Of(options, [], []);
        var bothAcceptEither = own["portUnification"] is "true" && other.GetValueOrDefault("portUnification") is "true";
        return bothAcceptEither || own["sslQuorum"] == other.GetValueOrDefault("sslQuorum");
    }

    private static void AddCertificates(Dictionary<string, object?> all, TlsCertificates certificates)
    {
        all[certificates.TrustKey] = Hash(certificates.Policy.CustomTrustStore.Select(static anchor => anchor.Thumbprint));
        if (certificates.TrustKey != PeerOptions.TrustStoreKey)
        {
            all[SettingIds.ClientAuthority] = certificates.Authority is "" ? "unknown to ssl.trustStore.location" : "trusted";
            return;
        }
        all[SettingIds.MemberAuthority] = certificates.Authority;
        if (certificates.IsPinned)
            all[SettingIds.PinnedCertificate] = true;
    }

    /// <summary>
    /// Formats a setting's value. A long value, such as hundreds of Kerberos name rules, is replaced by its hash, so that it fits in the
    /// report sent to other members.
    /// </summary>
    private static string Text(object? value) => value switch
    {
        true => "true",
        false => "false",
        string { Length: > TextLengthMax } and not [SettingIds.Hashed, ..] => Hash([$"{value}"]),
        _ => $"{value}",
    };

    private static string List<T>(IEnumerable<T> values) =>
        string.Join(',', values.Select(static value => $"{value}").Distinct().Order(StringComparer.Ordinal));

    private static string Hash(IEnumerable<string?> values) =>
        SettingIds.Hashed + Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(List(values))), 0, 8);
}
