using System.Text.RegularExpressions;

namespace Quorate.Tests.Documents;

/// <summary>
/// The usings of the sources are in the order of <c>dotnet format style</c>. The build reports all other findings of that command, which
/// takes minutes.
/// </summary>
public sealed partial class UsingOrderTests
{
    [Fact]
    public void The_usings_of_each_source_are_sorted()
    {
        var sources = MarkdownFile.Files("*.cs").ToList();
        Assert.True(sources.Count > 500, $"only {sources.Count} sources were found");
        Assert.Empty(sources.Where(static source => !IsSorted(File.ReadLines(source)))
            .Select(static source => Path.GetRelativePath(DotnetCommand.Root, source)));
    }

    [Theory]
    [InlineData("extern alias other;", "using System;", "using System.IO;", "using Apples;", "using static Apples.Red;",
        "using A = Pears;")]
    [InlineData("global using Pears;", "global using static Apples.Red;", "using Apples;")]
    [InlineData("using Apples;", "using Apples.Red;", "", "// why", "using ApplesAndPears;")]
    public void Sorted_usings_are_accepted_and_no_two_may_change_places(params string[] lines)
    {
        Assert.True(IsSorted(lines));
        var usings = lines.Where(static line => Using().IsMatch(line)).ToList();
        for (var i = 1; i < usings.Count; i++)
            Assert.False(IsSorted([usings[i], usings[i - 1]]), $"{usings[i]} before {usings[i - 1]}");
    }

    private static bool IsSorted(IEnumerable<string> lines)
    {
        var top = lines.TakeWhile(
            static line => line.Length == 0 || line.StartsWith("//", StringComparison.Ordinal) || Using().IsMatch(line));
        var keys = top.Select(static line => Using().Match(line)).Where(static found => found.Success).Select(Key).ToList();
        return keys.SequenceEqual(keys.Order(StringComparer.Ordinal));
    }

    /// <summary>Returns a text that sorts like the using: by its kind, then System before others, then by the parts of its name.</summary>
    private static string Key(Match found)
    {
        var kind = found.Groups["extern"].Success ? 0
            : (found.Groups["global"].Success ? 1 : 4) + (found.Groups["static"].Success ? 1 : found.Groups["alias"].Success ? 2 : 0);
        var name = found.Groups["alias"].Success ? found.Groups["alias"].Value : found.Groups["name"].Value;
        var isSystem = name == "System" || name.StartsWith("System.", StringComparison.Ordinal);
        return $"{kind}{(isSystem ? 0 : 1)}{name.Replace('.', ' ').ToUpperInvariant()}";
    }

    [GeneratedRegex(@"^((?<extern>extern alias )|(?<global>global )?using ((?<static>static )|(?<alias>\w+) = )?)(?<name>[\w.:<>, ]+);")]
    private static partial Regex Using();
}
