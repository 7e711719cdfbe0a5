using Quorate.Kernel;
using Quorate.Kernel.Machines;
using Quorate.Kernel.Trees;

namespace Quorate.Hosts.Http;

/// <summary>The permissions of a client without any identity. The HTTP ports show nothing else. Kernel thread only.</summary>
internal sealed class AnonymousAccess(Settings settings)
{
    private readonly Access _access = new();

    /// <summary>Whether clients must authenticate before they may read anything.</summary>
    public bool IsRefused => settings.RequiredSchemes.Count > 0;

    /// <summary>Returns whether a znode may be read.</summary>
    public bool MayRead(Tree tree, int slot) =>
        !IsRefused && _access.Allows(tree.Acls, tree.AclOf(slot), Permissions.Read, [], settings.SkipAcl);

    /// <summary>Returns whether a path may be shown: its parent exists and may be read, and so may its znode if there is one.</summary>
    public bool MaySee(Tree tree, ReadOnlySpan<byte> path)
    {
        var slash = path.LastIndexOf((byte)'/');
        var (parent, slot) = (tree.Find(slash > 0 ? path[..slash] : "/"u8), tree.Find(path));
        return parent != Tree.None && MayRead(tree, parent) && (slot == Tree.None || MayRead(tree, slot));
    }
}
