namespace Quorate.Tests.Repository.Packages;

/// <summary>Tests that the generated build date is correct even if git prints extra output or the repository has no commits.</summary>
[Slow]
public sealed class BuildDateTests
{
    private const string Commit = """
        git init -q
        git config log.showSignature true
        GIT_COMMITTER_DATE=2020-02-03T04:05:06+01:00 git -c user.name=a -c user.email=a@example.org -c commit.gpgSign=false \
            commit -q --allow-empty -m 'Revert "a change"'
        """;

    [Theory]
    [InlineData(Commit, "2020-02-03 03:05 UTC")]
    [InlineData("git init -q; touch -d 2021-03-04T05:06:07Z date.proj", "2021-03-04 05:06 UTC")]
    public async Task The_build_date_is_the_commit_time_or_else_the_project_file_time(string prepare, string expected)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs a shell");
        Tools.NeedGit();
        using var folder = new TempFolder();
        var targets = Path.Combine(DotnetCommand.Root, "hosts", "server", "BuildDate.targets");
        folder.Write("date.proj", $"""<Project><Import Project="{targets}" /><Target Name="CoreCompile" /></Project>""");

        // GIT_TRACE makes git print extra lines, which the build must not mistake for the date.
        var script = $"{prepare}\nGIT_TRACE=1 TZ=Asia/Tokyo '{Tools.Dotnet}' msbuild -t:CoreCompile";
        var (exit, output) = await Script.Run(DotnetCommand.Of(folder.Path, "sh", "-ec", script), TestContext.Current.CancellationToken);

        Assert.True(exit == 0, output);
        Assert.Contains($"Text = \"{expected}\";", File.ReadAllText(folder["BuildDate.g.cs"]), StringComparison.Ordinal);
    }
}
