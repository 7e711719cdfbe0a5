namespace Quorate.Simulation;

/// <summary>
/// Runs your asynchronous code against the real kernel in virtual time, injects faults, and reports the seed that causes a failure.
/// Failures are reported as exceptions, so any test runner works.
/// </summary>
/// <example><code>
/// [Fact]
/// public void Only_one_batch_job_runs_at_a_time() => Chaos.Check(seeds: 500, async world =>
/// {
///     var ensemble = world.Ensemble(members: 3);
///     var ledger = world.Resource("ledger");
///     foreach (var name in (string[])["job-1", "job-2", "job-3"])
///         world.Computer(name).Run(async computer =>
///         {
///             await using var connection = new QuorateConnection(computer.Options(ensemble));
///             await RunBatches(connection, ledger, computer.Time);
///         });
///
///     await world.StormAsync(Faults.All, TimeSpan.FromMinutes(5));
///     await world.CalmAsync(TimeSpan.FromMinutes(1));
///     world.Require(ledger.NeverTwoActors, ledger.KeepsAdvancing);
/// });
/// </code></example>
public static class Chaos
{
    /// <summary>The environment variable that limits each check to a single seed.</summary>
    public const string SeedVariable = "QUORATE_SEED";

    /// <summary>Every 16th seed, starting with the first, runs twice to check determinism.</summary>
    private const ulong TwiceEvery = 16;

    /// <summary>Runs a simulated world once per seed, starting at seed 1. If QUORATE_SEED is set, only that seed runs.</summary>
    /// <param name="seeds">The number of seeds.</param>
    /// <param name="world">
    /// A function that sets up the world and its requirements. It is called for each seed and must not keep state between calls.
    /// </param>
    /// <param name="name">The name of the diagram file. The default is the name of the calling method.</param>
    /// <exception cref="ChaosException">A seed violated a requirement.</exception>
    /// <exception cref="InvalidOperationException">
    /// <see cref="ChaosResource.NeverTwoActors"/> or <see cref="ChaosResource.NeverAcceptsOlder"/> saw no action in any seed.
    /// </exception>
    public static void Check(int seeds, Func<ChaosWorld, Task> world, [CallerMemberName] string name = "")
    {
        ArgumentNullException.ThrowIfNull(world);
        ArgumentOutOfRangeException.ThrowIfLessThan(seeds, 1);
        var (first, count) = OnlySeed() is { } only ? (only, 1) : (1UL, (ulong)seeds);
        var progress = new ProgressLines(name);
        var coverage = new ActionCoverage();
        for (var seed = first; seed - first < count; seed++)
        {
            var passed = Check(seed, world, name, twice: (seed - first) % TwiceEvery == 0, reads: seed == first);
            progress.Report(passed, $"{seed - first + 1} of {count} seeds have passed.");
            coverage.Add(passed.SawAction);
        }
        // A single seed that is being reproduced may be a quiet one.
        if (OnlySeed() is null)
            RequireActions(coverage);
    }

    /// <summary>Runs the world with a single seed.</summary>
    /// <param name="seed">The seed.</param>
    /// <param name="world">A function that sets up the world.</param>
    /// <param name="name">The name of the diagram file. The default is the name of the calling method.</param>
    /// <exception cref="ChaosException">The seed violated a requirement.</exception>
    public static void Replay(ulong seed, Func<ChaosWorld, Task> world, [CallerMemberName] string name = "")
    {
        ArgumentNullException.ThrowIfNull(world);
        Check(seed, world, name, twice: true, reads: true);
    }

    /// <summary>Replays a scenario, which lists every fault to inject. Machines that it does not mention stay powered off.</summary>
    /// <param name="scenario">The scenario, as printed in a failure report.</param>
    /// <param name="world">A function that sets up the world.</param>
    /// <param name="name">The name of the diagram file. The default is the name of the calling method.</param>
    /// <exception cref="FormatException">The text is not a valid scenario. The message names the line.</exception>
    /// <exception cref="ChaosException">The scenario violated a requirement.</exception>
    public static void Replay(string scenario, Func<ChaosWorld, Task> world, [CallerMemberName] string name = "")
    {
        ArgumentNullException.ThrowIfNull(scenario);
        ArgumentNullException.ThrowIfNull(world);
        var given = ScenarioText.Parse(scenario);
        ChaosRun run = null!;
        var outcome = Watchdog.Run(() => run = new(world, given) { ReadsCode = true });
        if (outcome.Violation is not null)
            throw new ChaosReport(world, name, run, outcome).ToException(shrinks: false);
    }

    private static ChaosRun Check(ulong seed, Func<ChaosWorld, Task> world, string name, bool twice, bool reads)
    {
        var first = Run(reads);
        if (first.Outcome.Violation is not null)
            throw new ChaosReport(world, name, first.Run, first.Outcome).ToException(shrinks: true);
        if (!twice)
            return first.Run;
        var second = Run(readsCode: false);
        // The first run may differ only because an application's libraries did one-time initialization, which its author cannot control.
        // Run the seed once more, and compare the two warmed-up runs.
        if (second.Outcome.Digest != first.Outcome.Digest && first.Run.HasApplications && second.Outcome.Violation is null)
            first = Run(readsCode: false);
        if (second.Outcome.Digest != first.Outcome.Digest || second.Outcome.Violation is not null)
            throw ChaosReport.NotRepeatable(seed, first.Run, second.Run, second.Outcome.Violation);
        return first.Run;

        (ChaosRun Run, Outcome Outcome) Run(bool readsCode)
        {
            ChaosRun run = null!;
            var outcome = Watchdog.Run(() => run = new(world, seed, keepsTurns: twice) { ReadsCode = readsCode });
            return (run, outcome);
        }
    }

    private static void RequireActions(ActionCoverage coverage)
    {
        if (coverage.FindIdle() is var (requirement, resource))
            throw new InvalidOperationException(
                $"{requirement} checked nothing: it saw no action with a fencing token on {resource} in any seed. Correct the name "
                + "of the resource or key, or make your code send its token. To check code without tokens, use Requirement.That.");
    }

    private static ulong? OnlySeed() => Environment.GetEnvironmentVariable(SeedVariable) switch
    {
        null or "" => null,
        var text when ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seed) => seed,
        var text => throw new ArgumentException($"{SeedVariable}={text} is not a seed. Use a number, such as {SeedVariable}=17."),
    };
}
