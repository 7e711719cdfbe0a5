namespace Quorate.Hosts.Tcp;

/// <summary>Options for the authentication of clients with SASL.</summary>
internal sealed record SaslOptions
{
    /// <summary>The JAAS file with the users and the Kerberos key of the server (java.security.auth.login.config).</summary>
    public required string JaasFile { get; init; }

    /// <summary>The name of the section for the server (sasl.serverconfig).</summary>
    public string Section { get; init; } = "Server";

    /// <summary>Whether the identity of a Kerberos client lacks the host of its principal (kerberos.removeHostFromPrincipal).</summary>
    public bool RemovesHost { get; init; }

    /// <summary>
    /// Whether the identity of a Kerberos client lacks the realm of its principal (kerberos.removeRealmFromPrincipal). Other realms are
    /// kept unless a rule maps them, so that their users are not mistaken for users of the default realm.
    /// </summary>
    public bool RemovesRealm { get; init; }

    /// <summary>The rules that give the principals of clients their short names (security.auth_to_local).</summary>
    public PrincipalRules Rules { get; init; } = PrincipalRules.Default;
}
