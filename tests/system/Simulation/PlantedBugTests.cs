using System.Diagnostics;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests that the simulator detects each planted bug with the seed recorded in catches.txt, and that the production kernel passes the same
/// seeds. One process (<c>quorate-planted-bugs --replay</c>) runs all seeds. If a seed no longer exposes its bug, that process searches for
/// another seed.
/// </summary>
[Slow]
public sealed class PlantedBugTests(PlantedBugTests.Replay replay) : IClassFixture<PlantedBugTests.Replay>
{
    /// <summary>The names of the planted bugs listed in catches.txt.</summary>
    public static TheoryData<string> Recorded =>
        [.. File.ReadLines(Record).Where(static line => line[0] != '#').Select(static line => line.Split(' ')[0])];

    private static string Record => Path.Combine(Root.FullName, "tests", "planted-bugs", "catches.txt");

    private static DirectoryInfo Root
    {
        get
        {
            // The command is hosts/quorate/bin/[configuration]/[framework]/quorate.dll, so the repository root is five levels above its
            // directory.
            var command = new FileInfo(QuorateProcess.CommandFile()).Directory!;
            return command.Parent!.Parent!.Parent!.Parent!.Parent!;
        }
    }

    [Theory]
    [MemberData(nameof(Recorded))]
    public void The_simulator_detects_each_planted_bug(string mutant)
    {
        var message = replay.Lines.Find(line => line.StartsWith(mutant + " ", StringComparison.Ordinal))
            ?? $"Nothing was told: {replay.Errors}";
        Assert.Contains(" caught by ", message, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_checker_with_recorded_planted_bugs_still_detects_at_least_one()
    {
        var news = string.Join('\n', replay.Lines.Where(static line => !line.Contains(" caught by ", StringComparison.Ordinal)));
        TestContext.Current.TestOutputHelper!.WriteLine(news);
        Assert.True(replay.Code == 0, news + replay.Errors);
    }

    [Fact]
    public void At_least_twenty_five_bugs_are_planted_and_every_one_is_recorded()
    {
        var planted = File.ReadAllLines(Path.Combine(Root.FullName, "tests", "planted-bugs", "Bug.cs"))
            .Count(static line => line.Contains("[Planted(", StringComparison.Ordinal));
        Assert.InRange(planted, 25, int.MaxValue);
        Assert.Equal(planted, Recorded.Count);
    }

    [Theory]
    [InlineData("MissedCreationLost")]
    [InlineData("ReplayKeepsChildWatchOfDeletedZnode")]
    public async Task WatchOrder_detects_a_missed_event_after_a_scripted_setWatches(string mutant)
    {
        var scenario = Path.Combine(Root.FullName, "tests", "system", "Simulation", "scenarios", "script-sets-watches.scenario");
        Assert.Contains("Checker = WatchOrder", (await Run("play", mutant, scenario)).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Seeds_pass_without_a_planted_bug() => Assert.Equal(1, (await Run("None", "--seeds", "3", "--members", "1")).Code);

    [Fact]
    public async Task An_unknown_bug_name_is_a_usage_error() => Assert.Equal(2, (await Run("Unheard")).Code);

    /// <summary>Runs <c>quorate-planted-bugs</c>, the simulator build that contains the planted bugs, with the given arguments.</summary>
    internal static Task<(int Code, string Output, string Errors)> Run(params string[] arguments) => RunIn(ProgramFolder(), arguments);

    internal static string ProgramFolder()
    {
        var command = new FileInfo(QuorateProcess.CommandFile()).Directory!;
        return Path.Combine(Root.FullName, "tests", "planted-bugs", "bin", command.Parent!.Name, command.Name);
    }

    /// <summary>
    /// Runs the copy of <c>quorate-planted-bugs</c> in the given directory. It reads catches.txt from the repository that contains that
    /// directory.
    /// </summary>
    internal static async Task<(int Code, string Output, string Errors)> RunIn(string folder, params string[] arguments)
    {
        var cancel = TestContext.Current.CancellationToken;
        var program = Path.Combine(folder, "quorate-planted-bugs.dll");
        var start = new ProcessStartInfo(Tools.Dotnet, [program, .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        var (output, errors) = (process.StandardOutput.ReadToEndAsync(cancel), process.StandardError.ReadToEndAsync(cancel));
        await process.WaitForExitAsync(cancel);
        return (process.ExitCode, await output, await errors);
    }

    /// <summary>A fixture that runs <c>quorate-planted-bugs --replay</c> once, and shares its output among the tests.</summary>
    public sealed class Replay : IAsyncLifetime
    {
        /// <summary>The lines of the output, one for each planted bug.</summary>
        public List<string> Lines { get; } = [];

        /// <summary>The exit code.</summary>
        public int Code { get; private set; }

        /// <summary>The error output.</summary>
        public string Errors { get; private set; } = "";

        /// <inheritdoc/>
        public async ValueTask InitializeAsync()
        {
            (Code, var output, Errors) = await Run("--replay", "--jobs", "2");
            Lines.AddRange(output.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        }

        /// <inheritdoc/>
        public ValueTask DisposeAsync() => default;
    }
}
