using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Frontend;

/// <summary>
/// ACL checks for callers without a session (four-letter words and HTTP), so that they see no more of the tree than a client could.
/// </summary>
/// <param name="tree">The tree.</param>
/// <param name="identities">The identities of the caller, encoded.</param>
/// <param name="skipAcl">Whether access control lists are ignored.</param>
internal sealed class CallerAccess(Tree tree, byte[] identities, bool skipAcl)
{
    private readonly Access _access = new();

    /// <summary>The work of the ACL checks so far, in bytes touched.</summary>
    public long Work => _access.Work.Bytes;

    /// <summary>Returns whether the caller has read permission on the given znode.</summary>
    public bool MayRead(int slot) => _access.Allows(tree.Acls, tree.AclOf(slot), Permissions.Read, identities, skipAcl);

    /// <summary>
    /// Returns whether the given znode may be shown to the caller, which requires read permission on both the znode and its parent.
    /// </summary>
    public bool MayShow(int slot) => MayRead(slot) && (slot == Tree.Root || MayRead(tree.ParentOf(slot)));

    /// <summary>
    /// Returns whether the given path may be shown to the caller. The parent must exist and be readable. If the znode itself exists, it
    /// must be readable too.
    /// </summary>
    public bool MaySee(ReadOnlySpan<byte> path)
    {
        // Never show an invalid path: a client can set a watch on any string, including terminal escape sequences.
        if (!Paths.IsValid(path))
            return false;
        var (parent, slot) = (tree.Find(Paths.Parent(path)), tree.Find(path));
        return parent != Tree.None && MayRead(parent) && (slot == Tree.None || MayRead(slot));
    }
}
