namespace Quorate.Hosts.Embedded;

/// <summary>
/// The identifiers under which members report their settings to each other for comparison. A setting that a single configuration key
/// controls uses that key as its identifier.
/// </summary>
internal static class SettingIds
{
    /// <summary>The prefix of a value that is a hash of secrets or file contents. Such values never appear in messages.</summary>
    public const char Hashed = '#';

    public const string AcceptedSecrets = "quorate.peerSecretFile";
    public const string OwnSecret = "own-secret";
    public const string ClientHost = "clientPortAddress";
    public const string RequiredSchemes = "required-schemes";
    public const string SuperDigest = "DigestAuthenticationProvider.superDigest";
    public const string MemberAuthority = "member-authority";
    public const string ClientAuthority = "client-authority";

    /// <summary>
    /// Reported by a member whose own certificate is in its trust store (pinned). This entry is not compared between members. If each
    /// member pins its own certificate, they are not required to have the same CA.
    /// </summary>
    public const string PinnedCertificate = "pinned-certificate";

    /// <summary>Returns the display name of the setting with the given id, and the configuration keys that control it.</summary>
    public static (string Name, string[] Keys) Describe(string id) => id switch
    {
        OwnSecret => ($"the first line of {AcceptedSecrets}", [AcceptedSecrets]),
        ClientHost => (
            "clientPortAddress or the client host in the server line (after a reconfig, only quorate members add changes that line)",
            [id]),
        RequiredSchemes => AnyOf(
            "enforce.auth.schemes", "enforce.auth.enabled", "sessionRequireClientSASLAuth", "quorate.closed",
            "java.security.auth.login.config"),
        MemberAuthority => ("the CA that issued their certificates (ssl.quorum.keyStore.location)", ["ssl.quorum.keyStore.location"]),
        ClientAuthority => ("the CA that issued their client-facing certificates (ssl.keyStore.location)", ["ssl.keyStore.location"]),
        "maxSessionTimeout" => ("maxSessionTimeout (or tickTime)", [id, "tickTime"]),
        "ssl.crl" => AnyOf(id, "ssl.ocsp"),
        "ssl.quorum.crl" => AnyOf(id, "ssl.quorum.ocsp"),
        "ssl.enabledProtocols" => AnyOf(id, "ssl.protocol"),
        "ssl.quorum.enabledProtocols" => AnyOf(id, "ssl.quorum.protocol"),
        _ => (id, [id]),
    };

    private static (string Name, string[] Keys) AnyOf(params string[] keys) => ($"{string.Join(", ", keys[..^1])} or {keys[^1]}", keys);
}
