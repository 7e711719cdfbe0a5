using System.IO.Enumeration;
using System.Text.RegularExpressions;

namespace Quorate.Tests.Repository.Documents;

/// <summary>Tests that every C# file mentioned in a Markdown document exists.</summary>
public sealed partial class FileNameTests
{
    private static readonly string[] Sources =
        [.. MarkdownFile.Files("*.cs").Select(static path => Path.GetRelativePath(DotnetCommand.Root, path).Replace('\\', '/'))];

    [Fact]
    public void Every_source_file_mentioned_in_a_document_exists() => Assert.Empty(
        from document in MarkdownFile.All
        from match in FileNamePattern().Matches(document.Text)
        let name = match.Groups[1].Value
        where !Sources.Any(source => FileSystemName.MatchesSimpleExpression($"*/{name}", $"/{source}"))
        select $"{document.Name}: {name}");

    [GeneratedRegex(@"`(\w[\w./*-]*\.cs)`")]
    private static partial Regex FileNamePattern();
}
