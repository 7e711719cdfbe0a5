using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// Tests leader-elected batch jobs under all kinds of faults. The chaos kit must catch a job that keeps acting after its session has
/// expired, and must pass a job that checks its session deadline first.
/// </summary>
[Slow]
public class StaleMasterTests
{
    private static readonly TimeSpan Storm = TimeSpan.FromMinutes(5);

    [Fact]
    public void A_stale_leader_is_detected_and_the_message_says_how_to_reproduce_it()
    {
        var found = Assert.Throws<ChaosException>(
            () => Chaos.Check(seeds: 50, world => BatchJobs.World(world, BatchJobs.Naive, Faults.All, Storm)));
        TestContext.Current.TestOutputHelper!.WriteLine(found.Message);
        Assert.Equal("StaleMaster", found.Verdict);
        Assert.Contains($"QUORATE_SEED={found.Seed}", found.Message, StringComparison.Ordinal);
        Assert.Contains("client 1 program=job-", found.Message, StringComparison.Ordinal);
        Assert.True(File.Exists(found.Page));
        var again = Assert.Throws<ChaosException>(
            () => Chaos.Replay(found.Seed, world => BatchJobs.World(world, BatchJobs.Naive, Faults.All, Storm)));
        Assert.Equal(found.Message.Split("To reproduce it")[0], again.Message.Split("To reproduce it")[0]);
        var small = Assert.Throws<ChaosException>(
            () => Chaos.Replay(found.Scenario!, world => BatchJobs.World(world, BatchJobs.Naive, Faults.All, Storm)));
        Assert.Equal("StaleMaster", small.Verdict);
    }

    [Fact]
    public void A_job_that_checks_FenceAt_before_acting_has_one_leader_at_a_time_under_any_faults() =>
        Chaos.Check(seeds: 20, world => BatchJobs.World(world, BatchJobs.Careful, Faults.All, Storm));

    /// <summary>The example of <c>simulation/docs/chaos-kit.md</c>, unchanged.</summary>
    [Fact]
    public void Only_one_batch_job_runs_at_a_time() => Chaos.Check(seeds: 30, async world =>
    {
        var ensemble = world.Ensemble(members: 3);
        var ledger = world.Resource("ledger");
        foreach (var name in (string[])["job-1", "job-2", "job-3"])
            world.Computer(name).Run(async computer =>
            {
                await using var client = await computer.ConnectAsync(ensemble);
                await using var election = client.Election("/batch/master");
                while (true)
                    await RunBatchesWhileLeading(await election.AcquireLeadershipAsync(), ledger, computer.Time);
            });

        await world.StormAsync(Faults.All, TimeSpan.FromMinutes(5));
        await world.CalmAsync(TimeSpan.FromMinutes(1));
        world.Require(ledger.NeverTwoActors, ledger.NeverAcceptsOlder, ledger.KeepsAdvancing);
    });

    private static async Task RunBatchesWhileLeading(Leadership leadership, ChaosResource ledger, TimeProvider time)
    {
        while (leadership.MayAct)
        {
            ledger.Act(leadership, "a batch");
            try
            {
                await Task.Delay(TimeSpan.FromSeconds(1), time, leadership.CancellationToken);
            }
            catch (OperationCanceledException)
            {
                return;   // this job's leadership has ended, or is about to end
            }
        }
    }

    [Fact]
    public void A_simulation_with_application_code_is_deterministic_for_a_given_seed()
    {
        static Task World(ChaosWorld world) => BatchJobs.World(world, BatchJobs.Careful, Faults.All, TimeSpan.FromMinutes(1));
        static Outcome Run(ulong seed) => new ChaosRun(World, seed).Run();
        for (ulong seed = 1; seed <= 5; seed++)
        {
            var first = Run(seed);
            Assert.Null(first.Violation);
            Assert.Equal(first.Digest, Run(seed).Digest);
            // The scenario text lists the faults that the seed generated, so replaying it must produce an identical run.
            var written = ScenarioText.Parse(ScenarioText.Print(first.Scenario));
            Assert.Equal(first.Digest, new ChaosRun(World, written).Run().Digest);
        }
    }
}
