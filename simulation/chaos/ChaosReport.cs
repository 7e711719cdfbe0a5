using Quorate.Simulation.Shrinking;
using Quorate.Simulation.Timelines;

namespace Quorate.Simulation;

/// <summary>Builds a failed run's report: a timeline, instructions to reproduce it, the shrunk scenario and an HTML page.</summary>
internal sealed class ChaosReport(Func<ChaosWorld, Task> world, string name, ChaosRun failed, Outcome outcome)
{
    /// <summary>Limits on the runs and events spent on shrinking, so that it takes only seconds.</summary>
    private const int RunsMax = 400, ApplicationRunsMax = 40;
    private const long EventsMax = 4_000_000;

    private readonly Violation _violation = outcome.Violation!;

    /// <summary>Creates the exception to throw.</summary>
    /// <param name="shrinks">Whether to search for a smaller scenario.</param>
    public ChaosException ToException(bool shrinks)
    {
        var seed = outcome.Scenario.Seed;
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"{_violation.Checker} at {_violation.At}: {_violation.Text}\n\n");
        text.Append(CultureInfo.InvariantCulture, $"Seed {seed}. To reproduce it, run the same test with {Chaos.SeedVariable}={seed}, ");
        text.Append(CultureInfo.InvariantCulture, $"or call Chaos.Replay({seed}, world).\n");
        // Do not shrink an escape. Code that ran outside the simulator's control, such as on the thread pool, has different timing in each
        // run, so the failure is not reproducible.
        if (_violation.Checker == nameof(Programs.Escape))
            return new(_violation.Checker, seed, text.ToString().TrimEnd());
        var (scenario, verdict, runs) = shrinks ? Shrink() : (outcome.Scenario, _violation, 0);
        var words = ScenarioText.Print(scenario);
        var what = runs == 0 ? "The scenario" : string.Create(CultureInfo.InvariantCulture, $"The scenario, reduced in {runs} runs");
        text.Append(CultureInfo.InvariantCulture, $"\n{what}, for Chaos.Replay(text, world):\n{words}");
        if (verdict.Text != _violation.Text)
            text.Append(CultureInfo.InvariantCulture, $"# {verdict.Checker} at {verdict.At}: {verdict.Text}\n");
        var (summary, diagram, repeats) = Record(scenario, verdict);
        if (!repeats)
            return new(_violation.Checker, seed, $"{text}\nThe failure did not reproduce, so there is no timeline. {Causes(failed)}");
        var page = Draw(scenario, summary, diagram, out var why);
        text.Append(CultureInfo.InvariantCulture, $"\n{(page is null ? $"The run could not be drawn: {why}" : $"Drawn in {page}")}");
        var told = FailureSummary.Print(summary.Events);
        var (heading, details) = runs == 0 ? ("", "") : (", reduced to the faults that matter", "With all faults: ");
        return new(_violation.Checker, seed, $"{verdict.Checker} with seed {seed}{heading}:\n{told}\n\n{details}{text}", words, page)
        {
            Story = told,
        };
    }

    /// <summary>Creates the exception for a seed whose two runs behaved differently. The message says where they first diverged.</summary>
    public static ChaosException NotRepeatable(ulong seed, ChaosRun one, ChaosRun other, Violation? violation)
    {
        var (first, second) = (one.WorldThread.Turns!, other.WorldThread.Turns!);
        var at = first.ToArray().CommonPrefixLength(second.ToArray());
        var where = at < Math.Min(first.Count, second.Count)
            ? $"They first differ at {first[at].At}, on {one.NameOf(first[at].Node)}."
            : "The programs ran at the same times, but did something different.";
        var failure = violation is null ? "" : $"\n\nOnly the second run failed. {violation.Checker} at {violation.At}: {violation.Text}";
        return new("Determinism", seed, $"Two runs of seed {seed} differ. {where} {Causes(one)}{failure}");
    }

    private static string Causes(ChaosRun run) => run.HasApplications
        ? "The code depends on something outside the simulation: a static field, a file, or a variable that the test creates outside "
            + "its world. All computers and all runs share these. Keep such state in a service."
        : "The code depends on something outside the simulation: DateTime.Now, Stopwatch, Random, Guid.NewGuid, the order of a hash "
            + "table, or a static field. Get the time from computer.Time, and random numbers from the world's Seed.";

    private (Scenario Scenario, Violation Violation, int Runs) Shrink()
    {
        var events = 0L;
        var runsMax = failed.HasApplications ? ApplicationRunsMax : RunsMax;
        var trials = new Trials(runsMax, () => events >= EventsMax);
        var progress = new ProgressLines(name);
        var shrinker = new Shrinker(outcome.Scenario, _violation, trials, static _ => { }, candidate => Run(candidate).Violation);
        if (Run(outcome.Scenario).Violation is null)
            return (outcome.Scenario, _violation, 0);
        shrinker.Run();
        return (shrinker.Scenario, shrinker.Violation, trials.Runs);

        Outcome Run(Scenario candidate)
        {
            progress.Report(
                failed, $"seed {failed.Seed} fails with {_violation.Checker}. Shrinking: {trials.Runs} of at most {runsMax} runs.");
            var run = Watchdog.Run(() => new(world, candidate, failed.Broken));
            events += run.Events;
            return run;
        }
    }

    /// <summary>Reruns the scenario to record its timeline and message diagram.</summary>
    private (FailureSummary Summary, string Diagram, bool Repeats) Record(Scenario scenario, Violation verdict)
    {
        FailureSummary summary = null!;
        var repeats = false;
        var (diagram, _) = SpaceTimeDiagram.Draw(scenario, verdict, $"{Chaos.SeedVariable}={outcome.Scenario.Seed}, {name}", diagramData =>
        {
            ChaosRun run = null!;
            var again = Watchdog.Run(() => run = new(world, scenario, failed.Broken, diagramData));
            repeats = again.Violation?.Checker == verdict.Checker;
            summary = new(new(run, diagramData), again.Violation ?? verdict);
            return again;
        });
        return (summary, diagram, repeats);
    }

    private string? Draw(Scenario scenario, FailureSummary summary, string diagram, out string why)
    {
        why = "";
        var letters = name.Select(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' ? letter : '-');
        var title = string.Create(CultureInfo.InvariantCulture, $"{string.Concat(letters)}-{outcome.Scenario.Seed}.html");
        var file = Path.Combine(AppContext.BaseDirectory, "chaos", title);
        try
        {
            var messages = Path.ChangeExtension(file, "messages.html");
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            File.WriteAllText(messages, diagram);
            File.WriteAllText(file, FailureSummaryPage.Of(summary, name, outcome.Scenario.Seed, scenario, Path.GetFileName(messages)));
            return file;
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException)
        {
            why = problem.Message;
            return null;
        }
    }
}
