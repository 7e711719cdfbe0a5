using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Quorate.Tests.Repository.Documents;

/// <summary>Tests that comments and documents refer only to files and headings that exist.</summary>
public sealed partial class ReferenceTests
{
    [Fact]
    public void Links_in_documents_lead_to_a_file_and_to_a_heading_in_it() => CheckLinks(MarkdownFile.All);

    /// <summary>
    /// The website builds its table of contents from this index, so an unlisted guide would be missing from the navigation.
    /// </summary>
    [Fact]
    public void The_documentation_index_links_to_every_guide()
    {
        var index = MarkdownFile.Of("hosts/docs/README.md");
        var folder = Path.GetFullPath(Path.GetDirectoryName(index.Path)!);
        var listed = index.Links.Append("README.md").Select(link => Path.GetFullPath(link, folder));
        Assert.Empty(Directory.GetFiles(folder, "*.md", SearchOption.AllDirectories).Except(listed));
    }

    [Fact]
    public async Task Links_in_packaged_documents_resolve_within_the_package()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "the packages are built on Linux");
        var script = Path.Combine(DotnetCommand.Root, "hosts", "deploy", "documents");
        Tools.NeedBashFor(script);
        Tools.NeedPerl();
        using var package = new TempFolder();
        using var copying = Process.Start("bash", [script, package.Path]);
        await copying.WaitForExitAsync(TestContext.Current.CancellationToken);
        Assert.Equal(0, copying.ExitCode);
        var documents = Directory.GetFiles(package.Path, "*.md", SearchOption.AllDirectories).Select(static it => MarkdownFile.Find(it)!);
        Assert.True(documents.Sum(static document => document.Links.Count()) > 100);
        CheckLinks(documents);
        // The packaging script rewrites links. It must not change code that only looks like a Markdown link, such as RULE:[2:$1](name).
        foreach (var copy in documents)
        {
            var original = MarkdownFile.Find(Path.Combine(DotnetCommand.Root, Path.GetRelativePath(package.Path, copy.Path)))!;
            Assert.All(
                Regex.Matches(original.Text, "(?s)```.*?```|`[^`]+`"),
                it => Assert.Contains(it.Value, copy.Text, StringComparison.Ordinal));
        }
    }

    private static void CheckLinks(IEnumerable<MarkdownFile> documents)
    {
        var broken = new List<string>();
        foreach (var document in documents)
            foreach (var link in document.Links)
            {
                var (path, anchor) = Split(link);
                var target = path.Length == 0 ? document.Path : Path.GetFullPath(path, Path.GetDirectoryName(document.Path)!);
                if (!Exists(target, anchor))
                    broken.Add($"{document.Name}: {link}");
            }
        Assert.True(broken.Count == 0, string.Join('\n', broken));
    }

    /// <summary>
    /// Comments can name a document relative to the root of the repository, to a top-level folder, or to their own folder.
    /// </summary>
    [Fact]
    public void Comments_cite_documents_and_headings_that_exist()
    {
        var broken = new List<string>();
        var count = 0;
        foreach (var source in MarkdownFile.Files("*.cs"))
        {
            var name = Path.GetRelativePath(DotnetCommand.Root, source);
            var top = Path.Combine(DotnetCommand.Root, name.Split(Path.DirectorySeparatorChar)[0]);
            foreach (Match citation in CitationPattern().Matches(File.ReadAllText(source)))
            {
                count++;
                var (path, anchor) = Split(citation.Groups[1].Value);
                string[] folders = [DotnetCommand.Root, top, Path.GetDirectoryName(source)!];
                if (!folders.Any(folder => Exists(Path.GetFullPath(path, folder), anchor)))
                    broken.Add($"{name}: {citation.Groups[1].Value}");
            }
        }
        Assert.True(broken.Count == 0, string.Join('\n', broken));
        Assert.True(count > 100, $"only {count} citations were found");
    }

    private static (string Path, string? Anchor) Split(string link) =>
        link.IndexOf('#', StringComparison.Ordinal) is var at and >= 0 ? (link[..at], link[(at + 1)..]) : (link, null);

    private static bool Exists(string path, string? anchor) => anchor is null
        ? File.Exists(path) || Directory.Exists(path)
        : MarkdownFile.Find(path)?.Anchors.Contains(anchor) == true;

    [GeneratedRegex(@"^\s*//.*?\b([\w./-]+\.md#[\w-]+|[\w-]+/[\w./-]+\.md\b)", RegexOptions.Multiline)]
    private static partial Regex CitationPattern();
}
