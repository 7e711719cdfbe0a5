using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Quorate.Tests.Documents;

/// <summary>The limits on the width of code and the length of READMEs.</summary>
public sealed class LengthTests
{
    private const int ColumnsMax = 140;

    [Fact]
    public void Lines_of_code_have_at_most_140_columns() => Assert.Empty(
        from source in MarkdownFile.Files("*.cs")
        from line in File.ReadLines(source).Index()
        where line.Item.Length > ColumnsMax && !BeginsInString(source, line.Index)
        select $"{Path.GetFileName(source)}:{line.Index + 1}");

    [Fact]
    public void The_README_has_at_most_200_lines_and_those_of_folders_150() => Assert.Empty(
        from document in MarkdownFile.All
        where document.Name.EndsWith("README.md", StringComparison.Ordinal)
        where document.Text.AsSpan().Count('\n') > (document.Name == "README.md" ? 200 : 150)
        select document.Name);

    /// <summary>Returns whether a line is part of a string with several lines, where a line break would change the value.</summary>
    private static bool BeginsInString(string source, int line)
    {
        var tree = CSharpSyntaxTree.ParseText(File.ReadAllText(source));
        var start = tree.GetText().Lines[line].Start;
        return tree.GetRoot().FindToken(start).Parent!.AncestorsAndSelf()
            .Any(node => node is LiteralExpressionSyntax or InterpolatedStringExpressionSyntax && node.SpanStart < start);
    }
}
