using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>Runs <c>quorate simulate</c> as a process, and tests its output, the files that it writes, and its exit code.</summary>
[Slow]
public sealed partial class CommandTests : IDisposable
{
    private const int Violated = 1, Refused = 2, Terminated = 143;
    private const string NothingBroken = "All checks passed.";

    /// <summary>A scenario that always fails, even with a correct kernel, because it expects 100 elections from a single restart.</summary>
    private const string Impossible = """
        members 1
        client 1 workload=mixed think=10ms
        warm-up 2s
        storm 2s
        calm 5s
        at 3s restart 1
        expect elections 100
        """;

    private const string Contenders = """
        client 1 workload=contender think=40ms session=4s
        client 2 workload=contender think=40ms session=4s
        storm 12s

        """;

    private const string HolderIsCutOff = "at 5s cut holder | others for 8s\n";

    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("--seeds", "--seeds 0")]
    [InlineData("--seeds", "--seeds -1")]
    [InlineData("--seed", "--seed 18446744073709551615 --seeds 2")]
    [InlineData("--minutes", "--minutes -1")]
    [InlineData("--minutes", "--minutes nan")]
    [InlineData("--minutes", "--minutes 1e300")]
    [InlineData("--members", "--members 0")]
    [InlineData("--members", "--members 300")]
    [InlineData("--members 3 or more", "--world hung-disk --members 1")]
    [InlineData("at most --members 1", "--world growth --members 3")]
    [InlineData("--world", "--world growth --replay x.scenario")]
    [InlineData("--jobs", "--jobs 0")]
    [InlineData("--shard", "--shard 0/3")]
    [InlineData("--shard", "--seed 100 --shard 2/3")]
    [InlineData("--shard", "--seeds 2 --shard 3/3")]
    [InlineData("--shrink", "--shrink 0")]
    [InlineData("--log", "--log --seeds 2")]
    [InlineData("--save", "--save no/such/folder/x.scenario")]
    [InlineData("--seeds", "--seeds 2 --replay x.scenario")]
    public async Task Invalid_options_are_refused_and_not_reported_as_violations(string option, string line)
    {
        var (code, output, errors) = await Simulate(line.Split(' '));
        Assert.Equal(Refused, code);
        Assert.Contains(option, errors, StringComparison.Ordinal);
        Assert.DoesNotContain(" at Quorate.", errors, StringComparison.Ordinal);
        Assert.Empty(output);
    }

    [Fact]
    public async Task Each_shard_runs_its_seeds_and_together_they_run_all()
    {
        foreach (var (shard, seeds) in ((string, ulong[])[])[("1/2", [5, 7, 9]), ("2/2", [6, 8])])
        {
            var (code, output, errors) = await Simulate("--seed", "5", "--seeds", "5", "--members", "1", "--jobs", "2", "--shard", shard);
            Assert.True(code == 0, output + errors);
            var faults = seeds.Sum(static seed => Outcome.Of(Swarm.Expand(seed, 1)).Faults.Total);
            Assert.Contains(string.Create(CultureInfo.InvariantCulture, $"\n{seeds.Length} seeds, "), output, StringComparison.Ordinal);
            Assert.Contains(string.Create(CultureInfo.InvariantCulture, $" {faults:N0} faults\n"), output, StringComparison.Ordinal);
            Assert.Equal(NothingBroken, Last(output));
        }
    }

    [Fact]
    public async Task An_unknown_world_option_fails_and_lists_the_available_worlds()
    {
        var (code, _, errors) = await Simulate("--world", "mars");
        Assert.Equal(Refused, code);
        Assert.All(WorldKinds.All, world => Assert.Matches($"\n  {world} +{Regex.Escape(world.Purpose)}", errors));
    }

    [Theory]
    [InlineData(1), InlineData(3)]
    public async Task The_world_option_overrides_the_world_of_each_seed(int count)
    {
        var (code, output, errors) = await Simulate("--world", "growth", "--seeds", $"{count}");
        Assert.True(code == 0, output + errors);
        var sum = UInt128.Zero;
        for (ulong seed = 1; seed <= (ulong)count; seed++)
            sum += UInt128.Parse(
                Outcome.Of(WorldKinds.Named("growth").Expand(seed)).Digest, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        Assert.Contains($"{sum:x32}", output, StringComparison.Ordinal);
        Assert.Matches("world +growth", output);
    }

    [Fact]
    public async Task A_run_of_under_1000_seeds_lists_the_checked_properties_but_no_coverage_statistics()
    {
        var (_, output, _) = await Simulate("--seed", "5", "--seeds", "999", "--shard", "1/500", "--members", "1");
        Assert.Matches(@"These properties held:\s+consensus .*\s+durability ", output);
        Assert.DoesNotMatch("never ran|never fired|stalled|excused", output);
        Assert.Equal(NothingBroken, Last(output));
    }

    [Fact]
    public async Task A_failure_begins_with_the_violation_and_the_command_that_reproduces_it()
    {
        var file = _folder.Write("impossible.scenario", Impossible);
        var (_, output, _) = await Simulate("--replay", file);
        Assert.Matches(
            $@"^Seed \d+ failed\.\s+Expectations at .*\s+Reproduce with: quorate simulate --replay {Regex.Escape(file)}", output);
        Assert.DoesNotContain("properties held", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_run_of_1000_seeds_lists_the_scenario_families_that_it_never_covered()
    {
        var (_, output, _) = await Simulate("--seed", "5", "--seeds", "1000", "--shard", "1/500", "--members", "1");
        var missed = WorldKinds.All.Where(static world => world.Allows(1)).Except([WorldKinds.Of(5, 1), WorldKinds.Of(505, 1)]);
        Assert.Contains($"worlds that never ran: {string.Join(", ", missed)}", output.Split(Environment.NewLine));
        Assert.Matches("worlds excluded by --members 1: .*hung-disk", output);
    }

    [Fact]
    public async Task A_run_of_many_seeds_prints_the_median_number_of_successful_writes()
    {
        var (_, output, _) = await Simulate("--world", "ordinary", "--seeds", "1200", "--shard", "1/400", "--members", "1");
        ulong[] seeds = [1, 401, 801];
        var writes = seeds.Select(static seed => Outcome.Of(WorldKinds.Ordinary.Expand(seed, 1)).UsefulWork.Writes);
        var median = writes.Order().ElementAt(1).ToString("N0", CultureInfo.InvariantCulture);
        Assert.Contains($"ordinary runs: 3, with a median of {median} successful writes", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_run_with_unsurvivable_faults_passes_and_says_that_safety_was_still_checked()
    {
        var (code, output, errors) = await Simulate("--replay", _folder.Write("lost.scenario", """
            client 1 workload=writer
            storm 5s
            at 3.5s rot 1,2 journal
            at 4s cut 3 | 1,2 for 3s
            at 6s crash 1,2 for 300ms lose
            """));
        Assert.True(code == 0, output + errors);
        Assert.Contains("This is expected now and then, and is not a bug.", output, StringComparison.Ordinal);
        Assert.Contains("exceeded what any cluster can survive", output, StringComparison.Ordinal);
        Assert.Contains("Safety was still checked.", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("at 3s rate holder for 12s -400000ppm\n"), InlineData("at 3s rate 1,2,3 for 12s 500000ppm\n")]
    public async Task A_run_beyond_the_drift_bound_names_the_checks_that_were_off(string rate)
    {
        var (code, output, errors) = await Simulate("--replay", _folder.Write("skewed.scenario", Contenders + rate + HolderIsCutOff));
        Assert.True(code == 0, output + errors);
        Assert.Matches("(?s)Not checked: .*clocks drift more than clients assume.*LockExclusion, StaleMaster", output);
        Assert.DoesNotMatch("No session expired early|\n  locks ", output);
    }

    [Fact]
    public async Task A_campaign_counts_its_runs_beyond_the_drift_bound()
    {
        var seed = Enumerable.Range(1, 1000).First(static seed => !WorldKinds.Ordinary.Expand((ulong)seed, 1).IsWithinBound);
        var (code, output, errors) = await Simulate("--world", "ordinary", "--seed", $"{seed}", "--seeds", "2", "--members", "1");
        Assert.True(code == 0, output + errors);
        Assert.Matches("Not checked: In [12] of 2 runs, by design, the clocks drift", output);
        Assert.DoesNotContain("No session expired early", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(HolderIsCutOff, true), InlineData("", false)]
    [InlineData("client 3 workload=evictor\n" + HolderIsCutOff, false)]
    public async Task The_summary_lists_locks_only_if_they_were_checked_under_faults(string lines, bool listsLocks)
    {
        var (code, output, errors) = await Simulate("--replay", _folder.Write("locks.scenario", Contenders + lines));
        Assert.True(code == 0, output + errors);
        Assert.Equal(listsLocks, output.Contains("\n  locks ", StringComparison.Ordinal));
        Assert.Contains("No session expired early", output, StringComparison.Ordinal);
        Assert.DoesNotContain("Not checked", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task At_least_one_seed_runs_even_with_a_tiny_time_limit()
    {
        var (code, output, errors) = await Simulate("--minutes", "0.00001", "--members", "1", "--jobs", "1");
        Assert.True(code == 0, output + errors);
        Assert.Contains("\n1 seeds, ", output, StringComparison.Ordinal);
        Assert.Equal(NothingBroken, Last(output));
    }

    [Fact]
    public async Task A_run_can_be_saved_replayed_and_drawn()
    {
        var (file, page) = (_folder["storm.scenario"], _folder["storm.html"]);
        var (code, output, errors) = await Simulate("--seed", "5", "--members", "1", "--save", file, "--draw", page);
        Assert.True(code == 0, output + errors);
        Assert.Contains("<html", await File.ReadAllTextAsync(page, Cancel), StringComparison.Ordinal);
        var (again, replayed, _) = await Simulate("--replay", file);
        Assert.Equal(0, again);
        Assert.Equal(Digest().Match(output).Value, Digest().Match(replayed).Value);
        Assert.NotEmpty(Digest().Match(output).Value);
    }

    [Fact]
    public async Task The_reproduction_command_in_the_HTML_diagram_includes_the_world_option()
    {
        await Simulate("--seed", "5", "--members", "1", "--draw", _folder["run.html"]);
        var page = await File.ReadAllTextAsync(_folder["run.html"], Cancel);
        Assert.Contains($"quorate simulate --seed 5 --world {WorldKinds.Of(5, 1)} --members 1", page, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_violation_is_shrunk_and_drawn_and_the_last_line_is_the_replay_command()
    {
        var (file, small, page) = (_folder.Write("impossible.scenario", Impossible), _folder["small.scenario"], _folder["small.html"]);
        var (code, output, _) = await Simulate("--replay", file);
        Assert.Equal(Violated, code);
        Assert.Contains("\nExpectations at ", output, StringComparison.Ordinal);
        Assert.Equal($"quorate simulate --replay {file}", Last(output));

        (code, output, _) = await Simulate("--replay", file, "--shrink", "30", "--jobs", "1", "--save", small, "--draw", page);
        Assert.Equal(Violated, code);
        Assert.Equal($"quorate simulate --replay {small}", Last(output));
        Assert.Contains("elections 100", await File.ReadAllTextAsync(page, Cancel), StringComparison.Ordinal);
        var left = ScenarioText.Parse(await File.ReadAllTextAsync(small, Cancel));
        Assert.Empty(left.Faults);
        Assert.Empty(left.Clients);
        Assert.Equal("Expectations", Outcome.Of(left).Violation?.Checker);
    }

    [Fact]
    public async Task Several_scenarios_run_in_order_until_one_fails()
    {
        var passes = _folder.Write("passes.scenario", Impossible.Replace("expect elections 100", "", StringComparison.Ordinal));
        var fails = _folder.Write("fails.scenario", Impossible);
        var (code, output, errors) = await Simulate("--replay", passes, passes, fails, passes);
        Assert.True(code == Violated, output + errors);
        Assert.Equal(2, output.Split('\n').Count(static line => line.TrimEnd() == NothingBroken));
        Assert.Equal($"quorate simulate --replay {fails}", Last(output));
    }

    [Fact]
    public async Task A_violation_that_cannot_be_saved_is_still_reported()
    {
        var file = _folder.Write("impossible.scenario", Impossible);
        var (code, output, errors) = await Simulate("--replay", file, "--save", Directory.CreateDirectory(_folder["taken"]).FullName);
        Assert.Equal(Violated, code);
        Assert.StartsWith("quorate: ", errors, StringComparison.Ordinal);
        Assert.Equal($"quorate simulate --replay {file}", Last(output));
    }

    [Fact]
    public async Task SIGTERM_during_a_multi_seed_run_prints_the_progress_and_a_command_to_resume()
    {
        const ulong First = 7, Count = 1_000_000;
        string[] line = [QuorateProcess.CommandFile(), "simulate", "--seed", "7", "--seeds", "1000000", "--members", "1", "--jobs", "1"];
        var command = new ProcessStartInfo(Tools.Dotnet, line) { RedirectStandardOutput = true };
        using var process = Process.Start(command)!;
        try
        {
            Assert.Equal("Seeds 7 to 1000006, 1 in parallel", await process.StandardOutput.ReadLineAsync(Cancel));
            Signals.Send(process.Id, Signals.Terminate);
            var output = await process.StandardOutput.ReadToEndAsync(Cancel);
            await process.WaitForExitAsync(Cancel);
            Assert.Equal(Terminated, process.ExitCode);
            Assert.DoesNotContain(NothingBroken, output, StringComparison.Ordinal);
            var done = Number(SeedsDone().Matches(output)[^1]);   // Use the last progress report, because a slow machine may print several.
            var last = Last(output);
            Assert.Equal((First + done, Count - done), (Number(SeedInLine().Match(last)), Number(SeedsInLine().Match(last))));
        }
        finally
        {
            process.Kill();
        }
    }

    [Fact]
    public async Task A_nightly_shard_runs_its_own_seeds_for_each_cluster_size()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The script needs bash.");
        var start = new ProcessStartInfo(Path.Combine(DotnetCommand.Root, "simulation", "nightly"), ["2/2", "20"])
        {
            RedirectStandardOutput = true,
            Environment = { ["QUORATE"] = $"{Tools.Dotnet} {QuorateProcess.CommandFile()}", ["NIGHT"] = "3" },
        };
        using var process = Process.Start(start)!;
        var output = await process.StandardOutput.ReadToEndAsync(Cancel);
        await process.WaitForExitAsync(Cancel);
        Assert.True(process.ExitCode == 0, output);
        Assert.Contains("Seeds 31000000 to 31000001, shard 2/2", output, StringComparison.Ordinal);
        Assert.Contains("Seeds 33000000 to 33000011, shard 2/2", output, StringComparison.Ordinal);
        Assert.Contains("Seeds 35000000 to 35000005, shard 2/2", output, StringComparison.Ordinal);
    }

    private static Task<(int Code, string Output, string Errors)> Simulate(params string[] arguments) =>
        QuorateProcess.Run(Cancel, ["simulate", .. arguments]);

    private static string Last(string output) => output.TrimEnd().Split('\n')[^1].TrimEnd('\r');

    private static ulong Number(Match match) => ulong.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture);

    [GeneratedRegex("digest +([0-9a-f]+)")]
    private static partial Regex Digest();

    [GeneratedRegex("^([0-9]+) seeds, ", RegexOptions.Multiline)]
    private static partial Regex SeedsDone();

    [GeneratedRegex("--seed ([0-9]+)")]
    private static partial Regex SeedInLine();

    [GeneratedRegex("--seeds ([0-9]+)")]
    private static partial Regex SeedsInLine();
}
