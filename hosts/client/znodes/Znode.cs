namespace Quorate;

/// <summary>A znode's data and Stat.</summary>
/// <param name="Data">The data; empty if the znode has null.</param>
/// <param name="Stat">The Stat.</param>
public readonly record struct ZnodeData(byte[] Data, Stat Stat);

/// <summary>A znode's children.</summary>
/// <param name="Names">The names of the children, without the parent's path, in no particular order.</param>
/// <param name="Stat">The parent's Stat.</param>
public readonly record struct ZnodeChildren(IReadOnlyList<string> Names, Stat Stat);

/// <summary>A created znode.</summary>
/// <param name="Path">The path, with the sequence number of a sequential znode.</param>
/// <param name="Stat">The Stat.</param>
public readonly record struct CreatedZnode(string Path, Stat Stat);

/// <summary>A znode's access control list.</summary>
/// <param name="Entries">The entries.</param>
/// <param name="Stat">The znode's Stat. SetAclAsync compares its Aversion.</param>
public readonly record struct ZnodeAcl(IReadOnlyList<AclRule> Entries, Stat Stat);

/// <summary>An entry of an access control list.</summary>
/// <param name="Permissions">The permissions that it grants.</param>
/// <param name="Scheme">The scheme: world, auth, digest, ip or x509.</param>
/// <param name="Id">The identity, in the format of the scheme.</param>
public readonly record struct AclRule(Permissions Permissions, string Scheme, string Id)
{
    /// <summary>All permissions for everyone. The default for new znodes.</summary>
    public static IReadOnlyList<AclRule> Open { get; } = [new(Permissions.All, "world", "anyone")];

    /// <summary>Read permission for everyone.</summary>
    public static IReadOnlyList<AclRule> ReadOnly { get; } = [new(Permissions.Read, "world", "anyone")];

    /// <summary>All permissions for the creator, under all identities added with AddAuthAsync, and none for others.</summary>
    public static IReadOnlyList<AclRule> Creator { get; } = [new(Permissions.All, "auth", "")];
}

/// <summary>An identity of a session.</summary>
/// <param name="Scheme">The authentication scheme.</param>
/// <param name="Id">The id; for the scheme digest, the user name only.</param>
public readonly record struct ZooIdentity(string Scheme, string Id);

/// <summary>A change of a watched znode.</summary>
/// <param name="Kind">The kind of change.</param>
/// <param name="Path">The path of the znode.</param>
/// <param name="Zxid">
/// The zxid of the change; −1 if the server does not send it, and for changes that were missed during a reconnect.
/// </param>
public readonly record struct ZnodeEvent(WatchEvent Kind, string Path, Zxid Zxid);
