namespace Quorate.Kernel.Trees;

/// <summary>The rules for deleting unused containers and expired TTL znodes (docs/semantics.md#containers-and-ttls).</summary>
/// <remarks>
/// The rules are checked twice. The leader uses its own clock and settings to choose znodes to delete. Each member checks again when it
/// applies the deletion, using only the log entry's timestamp, because a client may have added a child or set the data in between.
/// </remarks>
internal static class ContainerRules
{
    /// <summary>
    /// Returns the age at which a znode becomes due for deletion; zero for an emptied container, whose age does not matter.
    /// </summary>
    public static TimeSpan LifetimeOf(Tree tree, int slot, TimeSpan neverUsed)
    {
        var owner = tree.OwnerOf(slot);
        if (EphemeralType.IsTtl(owner))
            return TimeSpan.FromMilliseconds(EphemeralType.TtlOf(owner));
        return WasUsed(tree, slot) ? TimeSpan.Zero : neverUsed;
    }

    /// <summary>Whether the leader should propose to delete a znode.</summary>
    /// <param name="tree">The tree.</param>
    /// <param name="slot">Any znode.</param>
    /// <param name="now">The current time.</param>
    /// <param name="neverUsed">The age at which a container that never had a child is deleted; zero if it is never deleted.</param>
    public static bool IsDue(Tree tree, int slot, WallTime now, TimeSpan neverUsed) =>
        MayDelete(tree, slot, now) && !KeepsData(tree, slot)
        && (EphemeralType.IsTtl(tree.OwnerOf(slot)) || WasUsed(tree, slot) || IsOlder(tree, slot, now, neverUsed));

    /// <summary>
    /// Whether the given znode is a container that is exempt from cleanup, because a client stored non-empty data in it with setData.
    /// </summary>
    /// <remarks>
    /// Data passed to create does not count, because some clients give every znode default data, such as their address. Data also does not
    /// count once the container's last child has expired by TTL, because Curator's PersistentTtlNode relies on the container being deleted
    /// then.
    /// </remarks>
    public static bool KeepsData(Tree tree, int slot)
    {
        if (tree.IsExpiredContainer(slot))
            return false;
        // Neither check detects setData by itself: the version can wrap around to 0, and mzxid equals czxid if one multi both created the
        // znode and set its data.
        var wasSet = tree.VersionOf(slot) != 0 || tree.MzxidOf(slot) != tree.CzxidOf(slot);
        return wasSet && tree.OwnerOf(slot) == EphemeralType.Container && !tree.DataOf(slot, out _).IsEmpty;
    }

    /// <summary>Whether a proposed deletion still applies: the znode is a container or an expired TTL znode, and has no children.</summary>
    public static bool MayDelete(Tree tree, int slot, WallTime now)
    {
        if (tree.ChildCountOf(slot) != 0)
            return false;
        var owner = tree.OwnerOf(slot);
        return owner == EphemeralType.Container || (EphemeralType.IsTtl(owner) && Age(tree, slot, now) > EphemeralType.TtlOf(owner));
    }

    private static bool WasUsed(Tree tree, int slot) => tree.ChildrenCreatedOf(slot) > tree.FirstSequenceNumber;

    private static bool IsOlder(Tree tree, int slot, WallTime now, TimeSpan span) =>
        span > TimeSpan.Zero && Age(tree, slot, now) > (long)span.TotalMilliseconds;

    private static long Age(Tree tree, int slot, WallTime now) => now.Milliseconds - tree.MtimeOf(slot);
}
