using System.IO.Enumeration;
using System.Text.RegularExpressions;

namespace Quorate.Tests.Documents;

/// <summary>The maps in the READMEs agree with the folders.</summary>
public sealed partial class FolderMapTests
{
    private static readonly string[] Sources =
        [.. MarkdownFile.Files("*.cs").Select(static path => Path.GetRelativePath(DotnetCommand.Root, path).Replace('\\', '/'))];

    [Fact]
    public void The_nearest_README_names_each_folder_of_sources() => Assert.Empty(
        from folder in Sources.Select(FolderOf).Distinct()
        where !folder.StartsWith("hosts/samples/", StringComparison.Ordinal) && ReadmeIn(folder) is null
        where !NamesIn(NearestReadme(folder)).Any(name => name.Split('/').Contains(Path.GetFileName(folder)))
        select folder);

    [Theory]
    [InlineData("kernel/server")]
    [InlineData("kernel/server/member")]
    [InlineData("hosts/client")]
    [InlineData("hosts/client/recipes")]
    [InlineData("hosts/shared")]
    public void A_table_of_files_names_all_files_of_its_folder(string folder)
    {
        var patterns = NamesIn(NearestReadme(folder)).Select(static name => Path.GetFileName(name)).Append("GlobalUsings").ToArray();
        var files = Sources.Where(source => FolderOf(source) == folder).Select(static source => Path.GetFileName(source)).ToArray();
        Assert.NotEmpty(files);
        Assert.All(files, file => Assert.True(
            patterns.Any(pattern => FileSystemName.MatchesSimpleExpression(pattern, file) || file == $"{pattern}.cs"),
            $"Add {folder}/{file} to the table in {NearestReadme(folder).Name}."));
    }

    [Fact]
    public void The_source_files_that_documents_name_exist() => Assert.Empty(
        from document in MarkdownFile.All
        from name in NamesIn(document)
        where name.EndsWith(".cs", StringComparison.Ordinal)
        where !Sources.Any(source => FileSystemName.MatchesSimpleExpression($"*/{name}", $"/{source}"))
        select $"{document.Name}: {name}");

    private static string FolderOf(string path) => path[..Math.Max(0, path.LastIndexOf('/'))];

    private static MarkdownFile? ReadmeIn(string folder) => MarkdownFile.Find(Path.Combine(DotnetCommand.Root, folder, "README.md"));

    private static MarkdownFile NearestReadme(string folder) => ReadmeIn(folder) ?? NearestReadme(FolderOf(folder));

    private static IEnumerable<string> NamesIn(MarkdownFile document) =>
        NamePattern().Matches(document.Text).Select(static name => name.Groups[1].Value);

    [GeneratedRegex(@"`(\w[\w./*-]*)`")]
    private static partial Regex NamePattern();
}
