using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Importing;

/// <summary>Finds znodes that deny READ to an identity that has some permission on the znode or on one of its descendants.</summary>
/// <remarks>
/// ZooKeeper before 3.8.4 allows <c>exists</c> without the READ permission, but Quorate does not. Clients such as Curator call
/// <c>exists</c> on each ancestor of a path, so they would fail below these znodes after the import.
/// </remarks>
internal sealed class UnreadableParents(Tree tree)
{
    private const int NamedMax = 50;
    private const string Anyone = "world:anyone";

    /// <summary>The identities to which an ACL grants any permission, and those to which it grants READ.</summary>
    private sealed record Grants(List<string> Users, HashSet<string> Readers);

    private readonly Grants?[] _grants = new Grants?[tree.Acls.HighWater];   // cached per ACL, because most znodes share a few ACLs

    /// <summary>Returns a warning that lists the znodes on which the operator should grant READ; null if there are none.</summary>
    public string? Describe()
    {
        var paths = FindPaths();
        if (paths.Count == 0)
            return null;
        var named = string.Join(", ", paths.GetRange(0, Math.Min(paths.Count, NamedMax)));
        var others = paths.Count > NamedMax ? FormattableString.Invariant($" and {paths.Count - NamedMax} more") : "";
        return "exists requires the READ permission, unlike in ZooKeeper before 3.8.4. Clients that check each ancestor of a path, such as "
            + $"Curator, fail with NoAuth below a znode that they may not read. Grant them READ on: {named}{others}";
    }

    private List<string> FindPaths()
    {
        var paths = new List<string>();
        var found = new HashSet<int>();
        for (var slot = Tree.Root; slot != Tree.None; slot = tree.NextInSubtree(slot, Tree.Root))
        {
            var users = GrantsOf(slot).Users;
            var inheritsUsers = slot != Tree.Root && tree.AclOf(slot) == tree.AclOf(tree.ParentOf(slot));
            // If the znode has the same ACL as its parent, its ancestors were already checked for the same identities.
            var top = inheritsUsers ? slot : Tree.Root;
            for (var above = slot; above != Tree.None; above = above == top ? Tree.None : tree.ParentOf(above))
                if (!MayAllRead(users, above) && found.Add(above))
                    paths.Add(Encoding.UTF8.GetString(tree.PathOf(above)));
        }
        paths.Sort(StringComparer.Ordinal);
        return paths;
    }

    private bool MayAllRead(List<string> users, int slot)
    {
        var readers = GrantsOf(slot).Readers;
        return readers.Contains(Anyone) || users.TrueForAll(readers.Contains);
    }

    private Grants GrantsOf(int slot) => _grants[tree.AclOf(slot)] ??= Read(tree.Acls[tree.AclOf(slot)]);

    private static Grants Read(AclList acl)
    {
        if (acl.Count == 0)
            return new([Anyone], [Anyone]);   // an empty ACL permits everything
        var grants = new Grants([], []);
        foreach (var entry in acl)
        {
            var identity = $"{Encoding.UTF8.GetString(entry.Scheme)}:{Encoding.UTF8.GetString(entry.Id)}";
            if (entry.Permissions != Permissions.None)
                grants.Users.Add(identity);
            if ((entry.Permissions & Permissions.Read) != 0)
                grants.Readers.Add(identity);
        }
        return grants;
    }
}
