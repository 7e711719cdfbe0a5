using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Quorate.Tests.Support;

/// <summary>Runs commands of the SDK. The tests may themselves run under <c>dotnet test</c>, whose environment must not apply.</summary>
internal static class DotnetCommand
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromMinutes(15);

    /// <summary>The folder of Kernel.sln.</summary>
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
    /// Creates start info that drops the current MSBuild environment, and leaves no build servers running.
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
        command.Environment.TryAdd("UseSharedCompilation", "false");   // .ci/run manages its own compiler server
        return command;
    }
}

/// <summary>For tests that build or pack projects. They run one at a time, in parallel with all other tests.</summary>
[CollectionDefinition("builds")]
public static class BuildingTests;
