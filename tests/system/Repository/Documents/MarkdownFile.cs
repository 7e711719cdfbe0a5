using System.Text;
using System.Text.RegularExpressions;

namespace Quorate.Tests.Repository.Documents;

/// <summary>A Markdown file of the repository.</summary>
internal sealed partial class MarkdownFile
{
    private static readonly string[] Ignored = ["bin", "obj", ".git", "node_modules", "artifacts", "BenchmarkDotNet.Artifacts"];

    /// <summary>Ignored only in the repository root, because source directories deeper in the tree have the same names.</summary>
    private static readonly string[] IgnoredInRoot = ["packages", "data"];

    private MarkdownFile(string path)
    {
        Path = path;
        Text = File.ReadAllText(path);
    }

    public string Path { get; }

    public string Text { get; }

    /// <summary>The path relative to the root of the repository.</summary>
    public string Name => System.IO.Path.GetRelativePath(DotnetCommand.Root, Path);

    /// <summary>All Markdown files.</summary>
    public static IEnumerable<MarkdownFile> All => Files("*.md").Select(static path => new MarkdownFile(path));

    /// <summary>The C# code blocks, in order.</summary>
    public IEnumerable<string> Snippets => SnippetPattern().Matches(Text).Select(static block => block.Groups[1].Value);

    /// <summary>The anchors of the headings, as GitHub creates them.</summary>
    public HashSet<string> Anchors
    {
        get
        {
            var anchors = new HashSet<string>();
            foreach (Match heading in HeadingPattern().Matches(BlockPattern().Replace(Text, "")))
            {
                var anchor = AnchorOf(heading.Groups[1].Value);
                for (var i = 1; !anchors.Add(i == 1 ? anchor : $"{anchor}-{i - 1}"); i++)
                {
                    // The anchor is already taken, so try the next numeric suffix.
                }
            }
            return anchors;
        }
    }

    /// <summary>The targets of the links within the repository.</summary>
    public IEnumerable<string> Links => LinkPattern().Matches(WithoutQuotedLinks(BlockPattern().Replace(Text, "")))
        .Select(static link => link.Groups[1].Success ? link.Groups[1].Value : link.Groups[2].Value)
        .Where(static target =>
            !target.Contains("://", StringComparison.Ordinal) && !target.StartsWith("mailto:", StringComparison.Ordinal));

    /// <summary>Returns the files of the repository, without generated ones.</summary>
    public static IEnumerable<string> Files(string pattern) => Directory.EnumerateFiles(
        DotnetCommand.Root, pattern, SearchOption.AllDirectories)
        .Where(static path =>
            System.IO.Path.GetRelativePath(DotnetCommand.Root, path).Split(System.IO.Path.DirectorySeparatorChar) is var names
            && !names.Any(Ignored.Contains) && !IgnoredInRoot.Contains(names[0]));

    public static MarkdownFile? Find(string path) => File.Exists(path) ? new(path) : null;

    /// <summary>Reads a document by its path relative to the root of the repository.</summary>
    public static MarkdownFile Of(string name) => new(System.IO.Path.Combine(DotnetCommand.Root, name));

    /// <summary>Returns the code blocks of a language, in order, with line feeds as their line ends.</summary>
    public IEnumerable<string> Blocks(string language) =>
        Text.ReplaceLineEndings("\n").Split($"```{language}\n").Skip(1).Select(static rest => rest.Split("```")[0]);

    /// <summary>
    /// Removes inline code spans that contain link syntax, so that they are not mistaken for links. Other code spans are kept.
    /// </summary>
    private static string WithoutQuotedLinks(string text) => InlineCodePattern().Replace(
        text, static code => code.Value.Contains("](", StringComparison.Ordinal) ? "" : code.Value);

    private static string AnchorOf(string heading)
    {
        var text = MarkupPattern().Replace(heading, "$1").Trim().ToLowerInvariant();
        var anchor = new StringBuilder();
        foreach (var letter in text)
            if (char.IsLetterOrDigit(letter) || letter is '-' or '_')
                anchor.Append(letter);
            else if (letter == ' ')
                anchor.Append('-');
        return anchor.ToString();
    }

    [GeneratedRegex(@"^```csharp\r?\n(.*?)^```", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex SnippetPattern();

    [GeneratedRegex(@"^```.*?^```", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex BlockPattern();

    [GeneratedRegex(@"`[^`\n]*`")]
    private static partial Regex InlineCodePattern();

    [GeneratedRegex(@"^#{1,6} (.+)$", RegexOptions.Multiline)]
    private static partial Regex HeadingPattern();

    [GeneratedRegex(@"\[([^\]]*)\]\([^)]*\)")]
    private static partial Regex MarkupPattern();

    [GeneratedRegex(@"\]\(([^)\s]+)\)|^\[[^\]]+\]: (\S+)$", RegexOptions.Multiline)]
    private static partial Regex LinkPattern();
}
