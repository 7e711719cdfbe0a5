using System.Formats.Tar;

namespace Quorate.Tests.Packages;

/// <summary>The release before this one, built from its commit. Members of both must work together.</summary>
internal static class PreviousRelease
{
    /// <summary>The newest format version that the previous release supports.</summary>
    public const uint Format = 5;

    /// <summary>
    /// The commit of the previous release. Each release replaces it with its own. There is none yet, so a commit of the main branch takes
    /// its place, and is built with <see cref="Format"/> as its newest version.
    /// </summary>
    private const string Commit = "7de41a953ef3aca9a58dff48e8c8b38ef8911e96";

    /// <summary>Builds the command quorate, unless an earlier run has done that, and returns its path.</summary>
    public static async Task<string> Build(CancellationToken cancel)
    {
        var folder = Path.Combine(DotnetCommand.Root, "artifacts", "previous", Commit);
        var command = Path.Combine(folder, "quorate.dll");
        if (File.Exists(command))
            return command;
        Assert.SkipUnless(
            (await Git("cat-file", "-e", Commit)).Code == 0,
            $"This copy of the repository has no commit {Commit}, the previous release. Fetch the whole history: git fetch --unshallow");
        using var sources = new TempFolder();
        var (code, output) = await Git("archive", "--output", sources["sources.tar"], Commit);
        Assert.True(code == 0, output);
        await TarFile.ExtractToDirectoryAsync(sources["sources.tar"], sources.Path, overwriteFiles: false, cancel);
        var versions = sources["kernel/server/storage/FormatVersion.cs"];
        var source = await File.ReadAllTextAsync(versions, cancel);
        source = source.Replace($"Newest = {Format + 1};", $"Newest = {Format};", StringComparison.Ordinal);
        await File.WriteAllTextAsync(versions, source, cancel);
        await DotnetCommand.Run(sources.Path, cancel, "publish", "hosts/quorate", "-v", "q", "-p:RunAnalyzers=false", "-o", folder);
        return command;

        Task<(int Code, string Output)> Git(params string[] arguments) =>
            Script.Run(DotnetCommand.Of(DotnetCommand.Root, "git", arguments), cancel, TimeSpan.FromMinutes(1));
    }
}
