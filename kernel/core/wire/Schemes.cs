namespace Quorate.Kernel.Wire;

/// <summary>The schemes of identities and ACL entries that a server supports, as encoded on the wire.</summary>
internal static class Schemes
{
    /// <summary>The scheme that matches every client. Its only id is <see cref="Anyone"/>.</summary>
    public static ReadOnlySpan<byte> World => "world"u8;
    public static ReadOnlySpan<byte> Anyone => "anyone"u8;
    /// <summary>In an ACL sent by a client, a placeholder that the server replaces with the client's authenticated identities.</summary>
    public static ReadOnlySpan<byte> Auth => "auth"u8;
    /// <summary>Password authentication. The id is the user name, a colon, and a base64-encoded hash of the credentials.</summary>
    public static ReadOnlySpan<byte> Digest => "digest"u8;
    /// <summary>The address of the client.</summary>
    public static ReadOnlySpan<byte> Ip => "ip"u8;
    /// <summary>The subject of a client certificate.</summary>
    public static ReadOnlySpan<byte> X509 => "x509"u8;
    /// <summary>The user or the Kerberos principal of a SASL exchange.</summary>
    public static ReadOnlySpan<byte> Sasl => "sasl"u8;
    /// <summary>The name of the ensemble that the client expects. It does not authenticate the client.</summary>
    public static ReadOnlySpan<byte> Ensemble => "ensemble"u8;
    /// <summary>The scheme of the superuser, who bypasses all ACL checks. It never appears in an ACL.</summary>
    public static ReadOnlySpan<byte> Super => "super"u8;
    /// <summary>
    /// The id, in the super scheme, of an operator on the server's own machine who can read the data directory. All other superusers have
    /// an empty id.
    /// </summary>
    public static ReadOnlySpan<byte> LocalOperator => "local"u8;

    /// <summary>Whether the scheme is always available in ACL entries, regardless of the configuration.</summary>
    public static bool IsInLists(ReadOnlySpan<byte> scheme) =>
        scheme.SequenceEqual(World) || scheme.SequenceEqual(Digest) || scheme.SequenceEqual(Ip) || scheme.SequenceEqual(X509);
}
