using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Importing;

/// <summary>
/// The charset in which ZooKeeper hashes paths: its JVM's default. No file records it, and it can change with a restart or a new leader. So
/// it is inferred from the digests.
/// </summary>
/// <param name="tree">The imported tree.</param>
/// <param name="candidates">The charsets to try after UTF-8.</param>
internal sealed class PathCharset(Tree tree, IEnumerable<Encoding> candidates)
{
    private Encoding _current = Encoding.UTF8;
    private bool _hasSeenNonAscii;

    /// <summary>What the changes of charset have added to the sum of all contributions.</summary>
    public ulong Correction { get; private set; }

    /// <summary>Returns a znode's contribution to the tree digest in the current charset.</summary>
    public uint ContributionOf(int slot)
    {
        _hasSeenNonAscii = _hasSeenNonAscii || !Ascii.IsValid(tree.PathOf(slot));
        return ZooKeeperDigest.Of(tree, slot, _current);
    }

    /// <summary>Switches to a charset in which the tree's digest is higher by <paramref name="difference"/>, if there is one.</summary>
    public bool TryExplain(ulong difference)
    {
        if (!_hasSeenNonAscii)
            return false;
        var affected = new List<int>();
        for (var slot = Tree.Root; slot != Tree.None; slot = tree.NextInSubtree(slot, Tree.Root))
            if (!Ascii.IsValid(tree.PathOf(slot)))
                affected.Add(slot);
        var wanted = Sum(affected, _current) + difference;
        foreach (var charset in (Encoding[])[Encoding.UTF8, .. candidates])
        {
            if (Sum(affected, charset) != wanted)
                continue;
            _current = charset;
            Correction += difference;
            return true;
        }
        return false;
    }

    private ulong Sum(List<int> slots, Encoding charset)
    {
        var sum = 0ul;
        foreach (var slot in slots)
            sum += ZooKeeperDigest.Of(tree, slot, charset);
        return sum;
    }
}
