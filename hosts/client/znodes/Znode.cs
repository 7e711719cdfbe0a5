namespace Quorate;

/// <summary>Represents a znode's data and Stat.</summary>
/// <param name="Data">The data, or an empty array if the znode's data is <see langword="null"/>.</param>
/// <param name="Stat">The Stat.</param>
public readonly record struct ZnodeData(byte[] Data, Stat Stat);

/// <summary>Represents a znode's children.</summary>
/// <param name="Names">The names of the children, without the parent's path, in no particular order.</param>
/// <param name="Stat">The parent's Stat.</param>
public readonly record struct ZnodeChildren(IReadOnlyList<string> Names, Stat Stat);

/// <summary>Represents a newly created znode.</summary>
/// <param name="Path">The path, including the sequence number if the znode is sequential.</param>
/// <param name="Stat">The Stat.</param>
public readonly record struct CreatedZnode(string Path, Stat Stat);

/// <summary>Represents a znode's access control list.</summary>
/// <param name="Entries">The entries.</param>
/// <param name="Stat">The znode's Stat. Its Aversion is the version that SetAclAsync checks.</param>
public readonly record struct ZnodeAcl(IReadOnlyList<AclRule> Entries, Stat Stat);

/// <summary>Represents an access control list entry.</summary>
/// <param name="Permissions">The permissions to grant.</param>
/// <param name="Scheme">The scheme: world, auth, digest, ip or x509.</param>
/// <param name="Id">The identity, in the scheme's format.</param>
public readonly record struct AclRule(Permissions Permissions, string Scheme, string Id)
{
    /// <summary>Gets an ACL that grants all permissions to everyone. It is the default outside a private chroot.</summary>
    public static IReadOnlyList<AclRule> Open { get; } = [new(Permissions.All, "world", "anyone")];

    /// <summary>Gets an ACL that grants read permission to everyone.</summary>
    public static IReadOnlyList<AclRule> ReadOnly { get; } = [new(Permissions.Read, "world", "anyone")];

    /// <summary>
    /// Gets an ACL that grants all permissions to the creator's identities, which come from its credential and its client certificate, and
    /// none to anyone else.
    /// </summary>
    public static IReadOnlyList<AclRule> Creator { get; } = [new(Permissions.All, "auth", "")];
}

/// <summary>Represents an identity associated with a session.</summary>
/// <param name="Scheme">The authentication scheme.</param>
/// <param name="Id">The ID. For the digest scheme, this is just the user name.</param>
public readonly record struct QuorateIdentity(string Scheme, string Id);

/// <summary>Represents a change to a watched znode.</summary>
/// <param name="Kind">The kind of change.</param>
/// <param name="Path">The path of the znode.</param>
/// <param name="Zxid">The zxid of the change, or −1 if the server does not send it or the change was missed while reconnecting.</param>
public readonly record struct ZnodeEvent(WatchEvent Kind, string Path, Zxid Zxid);
