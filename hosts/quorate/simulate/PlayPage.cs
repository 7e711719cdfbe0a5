using System.IO.Compression;
using System.Reflection;

namespace Quorate.Cli;

/// <summary>
/// Provides the static files of the browser simulator in hosts/play. A packaged binary embeds them. A development build runs dotnet publish
/// when they are first needed, so that ordinary builds do not have to compile for WebAssembly.
/// </summary>
internal static class PlayPage
{
    private const string Archive = "play.zip";

    /// <summary>
    /// Opens the zip archive of the page's files. If it is not embedded, first rebuilds it if it is missing or out of date.
    /// </summary>
    /// <exception cref="IOException">The page is missing and cannot be built. The message says what to do.</exception>
    public static async Task<ZipArchive> Open(CancellationToken cancel)
    {
        if (typeof(PlayPage).Assembly.GetManifestResourceStream(Archive) is { } embedded)
            return new(embedded);
        var project = FindProject();
        var archive = Path.Combine(project, "bin", Archive);
        if (Sources(project).Max(File.GetLastWriteTimeUtc) > File.GetLastWriteTimeUtc(archive))
            await Publish(project, cancel);
        return await ZipFile.OpenReadAsync(archive, cancel);
    }

    /// <summary>
    /// Finds hosts/play relative to this binary. Never searches the working directory, because building a project runs its code.
    /// </summary>
    private static string FindProject()
    {
        var hosts = new DirectoryInfo(AppContext.BaseDirectory).Parent?.Parent is { Name: "bin", Parent: { Name: "quorate" } own }
            ? own.Parent!.FullName
            : null;
        return hosts is not null && File.Exists(Path.Combine(hosts, "play", "Quorate.Play.csproj"))
            ? Path.Combine(hosts, "play")
            : throw new IOException($"The binary in {AppContext.BaseDirectory} was built without the page. Build it with "
                + "hosts/deploy/build, or run this in the repository: dotnet run --project hosts/quorate -c Release -- play");
    }

    private static IEnumerable<string> Sources(string project) =>
    [
        .. Directory.GetFiles(project), .. Directory.GetFiles(Path.Combine(project, "wwwroot")),
        .. Directory.GetFiles(AppContext.BaseDirectory, "Quorate.*.dll"),
    ];

    private static async Task Publish(string project, CancellationToken cancel)
    {
        await Console.Error.WriteLineAsync("Building the page. This takes about a minute and happens again only if the sources change.");
        // If this program is a Release build, the projects that the page references are already built, so skip building them.
        var isRelease = typeof(PlayPage).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()?.Configuration == "Release";
        var start = new ProcessStartInfo(
            Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet",
            ["publish", "-c", "Release", "--disable-build-servers", $"-p:BuildProjectReferences={!isRelease}"])
        { WorkingDirectory = project, RedirectStandardOutput = true };
        using var build = Process.Start(start)!;
        await using var interruption = cancel.Register(() => build.Kill(entireProcessTree: true));
        var output = await build.StandardOutput.ReadToEndAsync(CancellationToken.None);
        await build.WaitForExitAsync(CancellationToken.None);
        cancel.ThrowIfCancellationRequested();
        if (build.ExitCode != 0)
        {
            Console.Error.WriteLines(output);
            throw new IOException($"dotnet publish failed in {project}. Correct the errors above and try again.");
        }
    }
}
