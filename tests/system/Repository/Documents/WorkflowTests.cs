using System.Text.RegularExpressions;

namespace Quorate.Tests.Repository.Documents;

/// <summary>Tests that the GitHub Actions workflows are valid, and call only scripts that a developer can also run locally.</summary>
public sealed partial class WorkflowTests
{
    private static readonly string[] Workflows = Directory.GetFiles(Path.Combine(DotnetCommand.Root, ".github", "workflows"));

    [Fact]
    public async Task Actionlint_accepts_the_workflows()
    {
        var start = DotnetCommand.Of(DotnetCommand.Root, Tools.NeedFromCondaForge("actionlint"), Workflows);
        var (code, findings) = await Script.Run(start, TestContext.Current.CancellationToken);
        Assert.True(code == 0, findings);
    }

    [Fact]
    public void Each_workflow_step_runs_dotnet_or_a_repository_script_or_gh_release_create() => Assert.All(
        Workflows.SelectMany(static file => Command().Matches(File.ReadAllText(file))),
        static command => Assert.True(File.Exists(Path.Combine(DotnetCommand.Root, command.Groups[1].Value)), command.Value));

    /// <summary>
    /// The owner of a third-party action could point its tag at malicious code, which could then sign and publish our releases.
    /// </summary>
    [Fact]
    public void The_release_workflow_uses_no_third_party_action() => Assert.DoesNotMatch(
        @"uses: (?!actions/|\./)", File.ReadAllText(Path.Combine(DotnetCommand.Root, ".github", "workflows", "release.yml")));

    [GeneratedRegex(@"\brun: (?!dotnet |gh release create )(\S+)")]
    private static partial Regex Command();
}
