using System.Text.RegularExpressions;

namespace Quorate.Tests.Repository.Documents;

/// <summary>
/// Tests that each guarantee in kernel/docs/guarantees.md cites existing tests or simulator properties that verify it, and that each
/// documented liveness property cites a planted bug that the simulator detects.
/// </summary>
public sealed partial class GuaranteeTests
{
    private static readonly string[] Sources =
        [.. MarkdownFile.Files("*.cs").Select(static path => Path.GetRelativePath(DotnetCommand.Root, path).Replace('\\', '/'))];

    [Fact]
    public void Every_documented_guarantee_lists_the_checks_that_verify_it()
    {
        var promises = Promises();
        Assert.True(promises.Length > 15, $"only {promises.Length} promises were found");
        Assert.All(promises, static promise => Assert.NotEmpty(ChecksOf(promise)));
    }

    [Fact]
    public void Every_check_cited_by_a_guarantee_is_an_existing_simulator_property_or_test_class() => Assert.Empty(
        from promise in Promises()
        from check in ChecksOf(promise)
        where check.EndsWith("Tests", StringComparison.Ordinal) ? !IsTestClass(check) : !IsProperty(check)
        select check);

    [Fact]
    public void Every_documented_liveness_property_cites_a_planted_bug_that_the_simulator_detects()
    {
        var record = Read("tests/planted-bugs/catches.txt");
        var rows = Read("simulation/docs/liveness.md").Split("\n\n")
            .Select(static paragraph => paragraph.Trim().Split('\n'))
            .Single(static lines => lines[0].EndsWith("| planted bug |", StringComparison.Ordinal))[2..];
        Assert.NotEmpty(rows);
        Assert.Empty(
            from row in rows
            from bug in row.Split('|')[^2].Split(',')
            where !record.Contains($"\n{bug.Trim(' ', '`')} ", StringComparison.Ordinal)
            select row);
    }

    /// <summary>Returns the bullet points of guarantees.md, each joined into one line.</summary>
    private static string[] Promises() =>
    [
        .. PromisePattern().Matches(Read("kernel/docs/guarantees.md"))
            .Select(static promise => promise.Value.Replace("\n  ", " ", StringComparison.Ordinal)),
    ];

    private static IEnumerable<string> ChecksOf(string promise) =>
        ChecksPattern().Match(promise).Groups["check"].Captures.Select(static check => check.Value);

    /// <summary>
    /// Returns whether the name matches exactly one file, and that file contains tests. If several test classes share a name, guarantees.md
    /// must therefore prefix it with the directory.
    /// </summary>
    private static bool IsTestClass(string name) =>
        FilesOf(name, "tests/") is [var file] && TestPattern().IsMatch(Read(file));

    private static bool IsProperty(string name) =>
        (FilesOf(name, "simulation/").Length > 0
            || Read("simulation/checking/progress/Liveness.cs").Contains($"\"{name}\"", StringComparison.Ordinal))
        && Read("simulation/README.md").Contains($"`{name}`", StringComparison.Ordinal);

    private static string[] FilesOf(string name, string folder) =>
    [
        .. Sources.Where(source =>
            source.StartsWith(folder, StringComparison.Ordinal) && source.EndsWith($"/{name}.cs", StringComparison.Ordinal)),
    ];

    private static string Read(string path) => File.ReadAllText(Path.Combine(DotnetCommand.Root, path)).ReplaceLineEndings("\n");

    [GeneratedRegex(@"^- .*(\n  .*)*", RegexOptions.Multiline)]
    private static partial Regex PromisePattern();

    [GeneratedRegex(@" Checked by (`(?<check>[\w/]+)`(, )?)+\.$")]
    private static partial Regex ChecksPattern();

    [GeneratedRegex(@"\[(Fact|Theory)\b")]
    private static partial Regex TestPattern();
}
