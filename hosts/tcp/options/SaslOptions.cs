namespace Quorate.Hosts.Tcp;

/// <summary>Options for the authentication of clients with SASL.</summary>
internal sealed record SaslOptions
{
    /// <summary>The JAAS file with the users and the Kerberos key of the server (java.security.auth.login.config).</summary>
    public required string JaasFile { get; init; }

    /// <summary>The name of the server's section in the JAAS file (sasl.serverconfig).</summary>
    public string Section { get; init; } = "Server";

    /// <summary>
    /// Whether to strip the host from a Kerberos principal to form the client's identity (kerberos.removeHostFromPrincipal).
    /// </summary>
    public bool RemovesHost { get; init; }

    /// <summary>
    /// Whether to strip the default realm from a Kerberos principal to form the client's identity (kerberos.removeRealmFromPrincipal).
    /// Other realms are kept unless a rule maps them, so that their users are not mistaken for users of the default realm.
    /// </summary>
    public bool RemovesRealm { get; init; }

    /// <summary>The rules that give the principals of clients their short names (security.auth_to_local).</summary>
    public PrincipalRules Rules { get; init; } = PrincipalRules.Default;
}
