using Microsoft.Coyote;
using Microsoft.Coyote.Logging;
using Microsoft.Coyote.SystematicTesting;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Coyote;

/// <summary>Uses Coyote to run a concurrent scenario under many different thread interleavings (schedules).</summary>
internal static class Exploration
{
    private const uint SchedulesClean = 500;
    private const uint SchedulesPlanted = 5_000;
    private static readonly TimeSpan StandstillTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Asserts that a scenario succeeds in all explored schedules.</summary>
    public static void Holds(Func<Task> scenario)
    {
        var report = Explore(scenario, Race.None, SchedulesClean);
        Assert.True(report.NumOfFoundBugs == 0, string.Join('\n', report.BugReports));
        Assert.Empty(report.UncontrolledInvocations);
    }

    /// <summary>
    /// Enables the given planted race, and asserts that Coyote finds a failing schedule whose report contains <paramref name="says"/>.
    /// </summary>
    public static void Finds(Race race, Func<Task> scenario, string says)
    {
        var report = Explore(scenario, race, SchedulesPlanted);
        Assert.True(report.NumOfFoundBugs > 0, $"{race} was not found in {SchedulesPlanted} schedules");
        Assert.Contains(says, string.Join('\n', report.BugReports), StringComparison.Ordinal);
    }

    private static TestReport Explore(Func<Task> scenario, Race race, uint schedules)
    {
        var configuration = Configuration.Create()
            .WithTelemetryEnabled(false)
            .WithVerbosityEnabled(VerbosityLevel.None)
            .WithTestingIterations(schedules)
            // Use a fixed seed for planted races. Seed 1 is known to expose them, so these tests cannot be flaky.
            .WithRandomGeneratorSeed(race == Race.None ? (uint)TestSeed.Value : 1)
            .WithMaxSchedulingSteps(5_000)
            // This wall-clock limit is generous because the machine may be busy. Coyote detects real deadlocks without waiting for it.
            .WithDeadlockTimeout((uint)StandstillTimeout.TotalMilliseconds)
            .WithPartiallyControlledConcurrencyAllowed(false);
        Planted.Active = race;
        try
        {
            using var engine = TestingEngine.Create(configuration, scenario);
            Assert.True(engine.IsTestRewritten(), "the assembly was not rewritten");
            engine.Run();
            return engine.TestReport;
        }
        finally
        {
            Planted.Active = Race.None;
        }
    }
}
