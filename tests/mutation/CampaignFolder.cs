using System.Diagnostics;
using System.Text.Json;

namespace Quorate.Mutation;

/// <summary>
/// The working directory of a mutation testing run. It holds its own copy of the binaries, so that rebuilding the repository does not
/// affect the run.
/// </summary>
internal sealed class CampaignFolder(string path)
{
    private static readonly string OwnProgram = typeof(Worker).Assembly.Location;

    public string Programs => Path.Combine(path, "bin");

    public string Journal => Path.Combine(path, "journal.jsonl");

    public string Report => Path.Combine(path, "report.txt");

    private string Plan => Path.Combine(path, "campaign.json");

    /// <summary>
    /// Deletes the plan and results of the previous run, and copies the binaries of the tests, the mutation tool and the simulator into the
    /// directory.
    /// </summary>
    public void Reset(string builtTests)
    {
        Directory.CreateDirectory(path);
        File.Delete(Plan);
        File.Delete(Journal);
        File.Delete(Report);
        foreach (var file in Directory.GetFiles(AppContext.BaseDirectory, "*.dll"))
            Copy(AppContext.BaseDirectory, file);
        foreach (var file in Directory.GetFiles(builtTests, "*", SearchOption.AllDirectories))
            Copy(builtTests, file);
    }

    public void Save(Campaign campaign) => File.WriteAllText(Plan, JsonSerializer.Serialize(campaign));

    public Campaign Load() => JsonSerializer.Deserialize<Campaign>(File.ReadAllText(Plan))!;

    public string[] ListTests()
    {
        using var process = Process.Start(WorkerCommand(Worker.ListsTests))!;
        var names = process.StandardOutput.ReadToEnd().Split(Environment.NewLine, StringSplitOptions.RemoveEmptyEntries);
        process.WaitForExit();
        return process.ExitCode == 0 ? names : throw new InvalidOperationException($"The tests in {Programs} cannot be listed.");
    }

    /// <summary>
    /// Returns the command that starts a worker process: the copied mutation tool, running with the dependency manifest of the kernel's
    /// tests.
    /// </summary>
    public ProcessStartInfo WorkerCommand(params string[] arguments)
    {
        var tests = Path.Combine(Programs, UnitTests.Program);
        string[] host = ["exec", "--depsfile", $"{tests}.deps.json", "--runtimeconfig", $"{tests}.runtimeconfig.json"];
        return new("dotnet", [.. host, Path.Combine(Programs, Path.GetFileName(OwnProgram)), .. arguments])
        {
            RedirectStandardOutput = true,
            // Cap the heap at 4 GiB, since a mutant may allocate forever. Use one thread, since the iteration counter is not thread-safe.
            Environment = { ["DOTNET_GCHeapHardLimit"] = "0x100000000", ["CsCheck_Threads"] = "1" },
        };
    }

    private void Copy(string folder, string file)
    {
        var copy = Path.Combine(Programs, Path.GetRelativePath(folder, file));
        Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
        File.Copy(file, copy, overwrite: true);
    }
}
