using System.Text.RegularExpressions;
using Quorate.Tests.Hosts;
using Quorate.Tests.Packages;

namespace Quorate.Tests.Documents;

/// <summary>
/// The C# examples in the documents compile. Those of the README and the short guides also run: as programs that print what their comments
/// say, or as parts of a sample with its own tests.
/// </summary>
public sealed partial class SnippetTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static TheoryData<string> Documents =>
        [.. MarkdownFile.All.Where(static document => document.Snippets.Any()).Select(static document => document.Name)];

    [Theory, MemberData(nameof(Documents))]
    public void Snippets_compile(string document)
    {
        var number = 0;
        var errors = new List<string>();
        foreach (var snippet in MarkdownFile.Find(Path.Combine(DotnetCommand.Root, document))!.Snippets)
        {
            number++;
            if ((SampleFile().IsMatch(snippet) ? DifferenceFromSample(snippet) : Snippet.Errors(snippet)) is { } found)
                errors.Add($"{document}, snippet {number}:\n{snippet}\n{found}");
        }
        Assert.True(errors.Count == 0, string.Join("\n\n", errors));
    }

    [Fact]
    public async Task Programs_of_the_README_and_the_guides_print_what_their_comments_say()
    {
        using var folder = new TempFolder();
        await using var server = await RunningServer.Start(folder.Path, Cancel);
        string[] guides = ["getting-started", "locks", "discovery", "testing", "comparison", "from-other-clients"];
        var programs = guides.Select(static guide => $"hosts/docs/{guide}.md").Prepend("README.md")
            .Append("hosts/distributedlock/PACKAGE.md")
            .SelectMany(static document => MarkdownFile.Find(Path.Combine(DotnetCommand.Root, document))!.Snippets)
            .Where(static snippet => !SampleFile().IsMatch(snippet)).ToList();
        Assert.True(programs.Count >= 7);
        foreach (var program in programs)
        {
            var printed = await Snippet.Run(program.Replace("127.0.0.1:2181", $"127.0.0.1:{server.Port}", StringComparison.Ordinal), Cancel);
            Assert.Equal(PrintedLine().Matches(program).Select(static line => line.Groups[1].Value.Trim()), printed);
        }
    }

    /// <summary>Checks that a snippet has only lines of the sample file that its first line names, in the same order.</summary>
    private static string? DifferenceFromSample(string snippet)
    {
        var file = Path.Combine(DotnetCommand.Root, "hosts", "samples", SampleFile().Match(snippet).Groups[1].Value);
        var (lines, next) = (File.ReadAllLines(file), 0);
        foreach (var line in snippet.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries).Skip(1))
            if ((next = Array.IndexOf(lines, line, next) + 1) == 0)
                return $"{file} does not have this line at this place: {line}";
        return null;
    }

    [GeneratedRegex(@"\A// (\S+\.cs)\s")]
    private static partial Regex SampleFile();

    [GeneratedRegex(@"Console\.WriteLine\(.*\);\s*// (.*)")]
    private static partial Regex PrintedLine();
}
