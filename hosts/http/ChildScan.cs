using Quorate.Kernel.Scans;
using Quorate.Kernel.Trees;

namespace Quorate.Hosts.Http;

/// <summary>A scan for the children of a znode whose names contain a text, ignoring case.</summary>
/// <param name="parent">The path of the znode.</param>
/// <param name="search">The text.</param>
/// <param name="seesAll">Whether the caller may read every znode.</param>
internal sealed class ChildScan(string parent, string search, bool seesAll) : TreeScan(parent, seesAll)
{
    private readonly byte[] _parent = Encoding.UTF8.GetBytes(parent);
    private readonly TextBuffer _name = new();
    private readonly List<ListedChild> _found = [];
    private int _count, _bytes;

    /// <inheritdoc/>
    protected override bool IsFull => _count > ZnodePages.ChildrenMax || _bytes > ZnodePages.ListBytesMax;

    /// <inheritdoc/>
    protected override int DepthMax => 1;

    /// <summary>Returns the result of the complete scan.</summary>
    public Page ToPage() => Page.Json(json =>
    {
        json.WriteStartArray("children");
        foreach (var child in _found)
            child.Write(json);
        json.WriteEndArray();
        json.WriteBoolean("hasHidden", HasHidden);
        json.WriteBoolean("isComplete", !IsFull);
    });

    /// <inheritdoc/>
    protected override int Visit(Tree tree, int slot, SubtreeTotals totals)
    {
        if (tree.PathOf(slot).SequenceEqual(_parent))
            return 0;
        var name = tree.NameOf(slot);
        if (!_name.Decode(name).Contains(search, StringComparison.OrdinalIgnoreCase))
            return name.Length;
        _count++;
        _bytes += name.Length;
        if (!IsFull)
            _found.Add(ListedChild.Of(tree, slot, isReadable: true));
        return name.Length;
    }
}
