using System.Text.RegularExpressions;
using Quorate.Tests.Repository.Documents;

namespace Quorate.Tests.Repository.Layout;

/// <summary>Tests that the directory of a test file determines its project and namespace (tests/README.md).</summary>
public sealed class DirectoryTests
{
    [Theory]
    [InlineData("tests/kernel/", 1), InlineData("tests/system/", 2)]
    public void Namespaces_follow_directories(string project, int levels)
    {
        var files = FilesBelow(project, "*.cs").Where(static file => !file.EndsWith("/TestAssembly.cs", StringComparison.Ordinal));
        Assert.NotEmpty(files);
        Assert.Empty(
            from file in files
            let expected = $"Quorate.Tests.{string.Join('.', file.Split('/')[..^1].Take(levels))}"
            let source = File.ReadAllText(Path.Combine(DotnetCommand.Root, project, file))
            where !Regex.IsMatch(source, $"^namespace {expected};", RegexOptions.Multiline)
            select $"{project}{file} is not in {expected}");
    }

    [Fact]
    public void No_test_project_is_nested_in_another_projects_directory()
    {
        string[] projects = [.. FilesBelow("tests/", "*.csproj").Select(static file => file[..(file.LastIndexOf('/') + 1)])];
        Assert.NotEmpty(projects);
        Assert.Empty(
            from outer in projects
            from inner in projects
            where inner != outer && inner.StartsWith(outer, StringComparison.Ordinal)
            select $"{outer} contains {inner}");
    }

    private static IEnumerable<string> FilesBelow(string directory, string pattern) =>
        from path in MarkdownFile.Files(pattern)
        let file = Path.GetRelativePath(DotnetCommand.Root, path).Replace('\\', '/')
        where file.StartsWith(directory, StringComparison.Ordinal)
        select file[directory.Length..];
}
