using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Quorate.Tests.Repository.Documents;

/// <summary>Tests that C# source lines stay within the column limit.</summary>
public sealed class LengthTests
{
    private const int ColumnsMax = 140;

    [Fact]
    public void Lines_of_code_have_at_most_140_columns() => Assert.Empty(
        from source in MarkdownFile.Files("*.cs")
        from line in File.ReadLines(source).Index()
        where line.Item.Length > ColumnsMax && !BeginsInString(source, line.Index)
        select $"{Path.GetFileName(source)}:{line.Index + 1}");

    /// <summary>
    /// Returns whether the given line starts inside a multi-line string literal. Such a line is exempt, because wrapping it would change
    /// the string.
    /// </summary>
    private static bool BeginsInString(string source, int line)
    {
        var tree = CSharpSyntaxTree.ParseText(File.ReadAllText(source));
        var start = tree.GetText().Lines[line].Start;
        return tree.GetRoot().FindToken(start).Parent!.AncestorsAndSelf()
            .Any(node => node is LiteralExpressionSyntax or InterpolatedStringExpressionSyntax && node.SpanStart < start);
    }
}
