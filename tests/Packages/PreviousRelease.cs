using Quorate.Tests.Foreign;

namespace Quorate.Tests.Packages;

/// <summary>The release before this one, built from its commit. Members of both must work together.</summary>
internal static class PreviousRelease
{
    /// <summary>
    /// The commit of the previous release. Each release replaces it with its own. There is none yet, so a commit with the same formats of
    /// files and frames takes its place.
    /// </summary>
    private const string Commit = "d4e5adfc22c7fb865cd2b551c050346c3df3e5cb";

    /// <summary>Builds the command quorate, unless an earlier run has done that, and returns its path.</summary>
    public static async Task<string> Build(CancellationToken cancel)
    {
        var folder = Path.Combine(DotnetCommand.Root, "artifacts", "previous", Commit);
        var command = Path.Combine(folder, "hosts", "quorate", "bin", "Release", "net10.0", "quorate.dll");
        if (File.Exists(command))
            return command;
        Assert.SkipUnless(
            (await Git("cat-file", "-e", Commit)).Code == 0,
            $"This copy of the repository has no commit {Commit}, the previous release. Fetch the whole history: git fetch --unshallow");
        Directory.CreateDirectory(folder);
        var archive = Path.Combine(folder, "sources.tar");
        Assert.Equal((0, ""), await Git("archive", "--output", archive, Commit));
        await System.Formats.Tar.TarFile.ExtractToDirectoryAsync(archive, folder, overwriteFiles: true, cancel);
        await DotnetCommand.Run(folder, cancel, "build", "hosts/quorate", "-c", "Release", "-v", "q", "-p:RunAnalyzers=false");
        return command;

        Task<(int Code, string Output)> Git(params string[] arguments) =>
            Script.Run(DotnetCommand.Of(DotnetCommand.Root, "git", arguments), cancel, TimeSpan.FromMinutes(1));
    }
}
