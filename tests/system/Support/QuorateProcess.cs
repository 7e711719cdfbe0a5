using System.Diagnostics;
using System.Net;

namespace Quorate.Tests.Support;

/// <summary>Runs the quorate server that was built with these tests as a child process, optionally in a network namespace.</summary>
internal sealed class QuorateProcess(IReadOnlyDictionary<string, string> settings, IPAddress? address = null, string? space = null)
    : ServerProcess(settings, address)
{
    /// <summary>
    /// The path of the quorate program under test: the native executable named by the NATIVE_QUORATE environment variable if set, and
    /// otherwise the managed <see cref="CommandFile"/>, which is JIT-compiled on each start.
    /// </summary>
    public static string DefaultProgram => Environment.GetEnvironmentVariable("NATIVE_QUORATE") ?? CommandFile();

    /// <summary>The command line that starts <see cref="DefaultProgram"/>.</summary>
    public static string[] Words => Tools.CommandLine(DefaultProgram);

    /// <summary><see cref="Words"/>, quoted for a shell.</summary>
    public static string QuotedWords => string.Join(' ', Words.Select(static word => $"'{word}'"));

    /// <summary>
    /// The path of the quorate .dll or native executable to start. It defaults to this repository's build; set it to run another version.
    /// </summary>
    public string Program { get => field ??= DefaultProgram; set; }

    protected override ProcessStartInfo Command
    {
        get
        {
            var serve = Tools.CommandLine(Program, "serve", Config);
            return space is null ? new(serve[0], serve[1..]) : new("ip", ["netns", "exec", space, .. serve]);
        }
    }

    /// <summary>Runs a quorate command to completion. Returns its exit code, standard output and standard error.</summary>
    public static async Task<(int Code, string Output, string Errors)> Run(CancellationToken cancel, params string[] arguments)
    {
        using var process = Process.Start(Tools.StartOf(DefaultProgram, arguments))!;
        var output = process.StandardOutput.ReadToEndAsync(cancel);
        var errors = process.StandardError.ReadToEndAsync(cancel);
        await process.WaitForExitAsync(cancel);
        return (process.ExitCode, await output, await errors);
    }

    public static string CommandFile() => FileOf("hosts/quorate", "quorate");

    /// <summary>
    /// Returns the path of a program of this repository: FOLDER/bin/[configuration]/[framework]/NAME.dll, with the configuration and
    /// framework of the tests.
    /// </summary>
    public static string FileOf(string folder, string name)
    {
        var tests = new DirectoryInfo(AppContext.BaseDirectory);
        var (framework, configuration) = (tests.Name, tests.Parent!.Name);
        var root = tests;
        while (!File.Exists(Path.Combine(root.FullName, "Kernel.sln")))
            root = root.Parent ?? throw new InvalidOperationException($"{AppContext.BaseDirectory} is not below a Kernel.sln");
        var file = Path.Combine(root.FullName, folder, "bin", configuration, framework, name + ".dll");
        return File.Exists(file) ? file : throw new InvalidOperationException($"{file} has not been built");
    }
}
