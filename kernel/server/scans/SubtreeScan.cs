using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Scans;

/// <summary>What subtrees are ranked by.</summary>
internal enum SubtreeOrder
{
    Znodes,
    Bytes,
}

/// <summary>The size of a subtree.</summary>
/// <param name="Path">The path of its top znode. A very long one is cut, and ends with an ellipsis.</param>
/// <param name="Znodes">The number of its znodes, including the top one.</param>
/// <param name="Bytes">The size of their paths and data, as quorate.maxDataBytes counts it.</param>
/// <param name="Children">The number of children of the top znode.</param>
internal sealed record SubtreeUse(string Path, int Znodes, long Bytes, int Children);

/// <summary>The largest subtrees at any depth.</summary>
/// <param name="Subtrees">The subtrees, largest first, so each one precedes the subtrees nested in it.</param>
/// <param name="Total">The number of subtrees that were compared, one for each znode.</param>
/// <param name="HasHidden">Whether znodes were left out because the caller may not see them.</param>
internal sealed record SubtreeRanking(SubtreeUse[] Subtrees, int Total, bool HasHidden);

/// <summary>A scan for the largest subtrees at and below a path.</summary>
internal sealed class SubtreeScan(string top, SubtreeOrder order, int count, bool seesAll) : TreeScan(top, seesAll)
{
    /// <summary>The length at which reported paths are truncated. A path can be a megabyte long.</summary>
    public const int PathBytesMax = 1024;

    private readonly TopList<SubtreeUse> _largest = new(count);
    private int _total;

    /// <summary>Returns the ranking after the scan has finished. Call it only once, because it empties the collected results.</summary>
    public SubtreeRanking Take() => new(_largest.Take(), _total, HasHidden);

    /// <inheritdoc/>
    protected override int Visit(Tree tree, int slot, SubtreeTotals totals)
    {
        _total++;
        var score = order == SubtreeOrder.Znodes ? totals.Znodes : totals.Bytes;
        if (!_largest.Admits(score))
            return 0;
        var path = tree.PathOf(slot);
        var text = path.Length <= PathBytesMax ? Encoding.UTF8.GetString(path) : Encoding.UTF8.GetString(path[..PathBytesMax]) + "…";
        _largest.Add(new(text, totals.Znodes, totals.Bytes, totals.Children), score);
        return WorkMeter.ItemBytes + text.Length;
    }
}
