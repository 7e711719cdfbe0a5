namespace Quorate.Kernel.Trees;

/// <summary>The znodes that exist from the beginning and cannot be deleted (docs/semantics.md#system-znodes).</summary>
internal static class SystemNodes
{
    /// <summary>The number of system znodes, including the root.</summary>
    public const int Count = 4;

    public static ReadOnlySpan<byte> ZooKeeper => "/zookeeper"u8;

    public static ReadOnlySpan<byte> Quota => "/zookeeper/quota"u8;

    public static ReadOnlySpan<byte> Config => "/zookeeper/config"u8;

    /// <summary>The encoded ACL of /zookeeper/config. It grants only READ to world:anyone, so only the super user may write.</summary>
    public static ReadOnlySpan<byte> ConfigAcl => "\0\0\0\u0001\0\0\0\u0001\0\0\0\u0005world\0\0\0\u0006anyone"u8;

    /// <summary>Whether a path is /zookeeper or lies below it.</summary>
    public static bool Contains(ReadOnlySpan<byte> path) => path.StartsWith(ZooKeeper) && path[ZooKeeper.Length..] is [] or [(byte)'/', ..];

    /// <summary>Whether the given path is one of the system znodes, which cannot be deleted.</summary>
    public static bool IsReserved(ReadOnlySpan<byte> path) =>
        path.SequenceEqual("/"u8) || path.SequenceEqual(ZooKeeper) || path.SequenceEqual(Quota) || path.SequenceEqual(Config);

    /// <summary>Creates the system znodes in a tree with only a root. Their Stats are zero, because no transaction created them.</summary>
    public static void CreateIn(Tree tree)
    {
        var home = Create(tree, Tree.Root, ZooKeeper, AclTable.OpenToAll);
        Create(tree, home, Config, tree.Acls.InternBytes(ConfigAcl));
        Create(tree, home, Quota, AclTable.OpenToAll);
    }

    /// <summary>Whether all system znodes exist in the given tree as ordinary persistent znodes.</summary>
    public static bool AreIn(Tree tree) =>
        IsPersistent(tree, "/"u8) && IsPersistent(tree, ZooKeeper) && IsPersistent(tree, Config) && IsPersistent(tree, Quota);

    private static bool IsPersistent(Tree tree, ReadOnlySpan<byte> path)
    {
        var slot = tree.Find(path);
        return slot != Tree.None && tree.OwnerOf(slot) == 0;
    }

    private static int Create(Tree tree, int parent, ReadOnlySpan<byte> path, int acl)
    {
        var znode = new Znode { Parent = parent, Acl = acl, Aversion = acl == AclTable.OpenToAll ? 0 : -1 };
        return tree.Insert(znode, path, data: default, dataIsNull: false);
    }
}
