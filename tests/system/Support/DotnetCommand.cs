using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Quorate.Tests.Support;

/// <summary>
/// Runs .NET SDK commands. If the tests themselves run under <c>dotnet test</c>, its MSBuild environment variables are not passed on to
/// these commands.
/// </summary>
internal static class DotnetCommand
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromMinutes(15);

    /// <summary>The repository root: the directory that contains Kernel.sln.</summary>
    public static string Root
    {
        get
        {
            var root = new DirectoryInfo(AppContext.BaseDirectory);
            while (!File.Exists(Path.Combine(root.FullName, "Kernel.sln")))
                root = root.Parent ?? throw new InvalidOperationException($"{AppContext.BaseDirectory} is not below a Kernel.sln");
            return root.FullName;
        }
    }

    /// <summary>The configuration of these tests: Debug or Release.</summary>
    public static string Configuration => new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;

    /// <summary>Runs a command, which must succeed. Returns its output.</summary>
    public static async Task<string> Run(string folder, CancellationToken cancel, params string[] arguments)
    {
        var (code, output) = await Script.Run(Of(folder, Tools.Dotnet, arguments), cancel, TestTimeout);
        Assert.True(code == 0, $"dotnet {string.Join(' ', arguments)} ended with {code}\n{output}");
        return output;
    }

    /// <summary>
    /// Returns start info for the given program, with the inherited MSBuild environment variables removed, and with settings that keep a
    /// build from leaving build servers running.
    /// </summary>
    public static ProcessStartInfo Of(string folder, string program, params string[] arguments)
    {
        var command = new ProcessStartInfo(program, arguments) { WorkingDirectory = folder };
        foreach (var name in command.Environment.Keys.Where(static name => name.StartsWith("MSBuild", StringComparison.Ordinal)).ToList())
            command.Environment.Remove(name);   // set by the dotnet process that runs these tests
        foreach (var (name, value) in ((string, string)[])[
            ("DOTNET_ROOT", Path.GetFullPath("../../..", RuntimeEnvironment.GetRuntimeDirectory())), ("DOTNET_NOLOGO", "1"),
            ("DOTNET_CLI_TELEMETRY_OPTOUT", "1"), ("MSBUILDDISABLENODEREUSE", "1")])
            command.Environment[name] = value;
        // Do not start a compiler server, unless the variable is already set: .ci/run sets it, and manages its own server.
        command.Environment.TryAdd("UseSharedCompilation", "false");
        return command;
    }
}

/// <summary>
/// The xUnit collection for tests that build or pack projects. These tests never overlap with each other, but may run in parallel with
/// tests outside the collection.
/// </summary>
[CollectionDefinition("builds")]
public static class BuildingTests;
