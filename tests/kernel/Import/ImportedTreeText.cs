using System.Text;

namespace Quorate.Tests.Import;

/// <summary>Describes an imported tree as a client sees it, with a line for each znode.</summary>
internal static class ImportedTreeText
{
    public static IEnumerable<string> Lines(ImportedTree tree) => tree.Nodes.Select(static node => RawSession.Line(
        node.Path.IsEmpty ? "/" : Encoding.UTF8.GetString(node.Path.Span), Vectors.Hex(node.Data, node.DataIsNull), node.Acl, node.Stat));
}
