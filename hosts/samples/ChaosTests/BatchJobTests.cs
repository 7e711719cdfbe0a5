using Quorate;
using Quorate.Simulation;

namespace ChaosTests;

/// <summary>Tests whether a batch job on three computers ever runs twice at once. The simulator injects faults to cause that.</summary>
public class BatchJobTests
{
    [Fact]
    public void The_naive_job_eventually_runs_twice_at_once()
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 100, world => Three(
            world, (client, time, batches) => new NaiveJob(client, time, batches).Run())));
        TestContext.Current.TestOutputHelper?.WriteLine(found.Message);
        Assert.Equal("StaleMaster", found.Verdict);
    }

    [Fact]
    public void With_an_election_one_job_runs_at_a_time_and_late_writes_are_refused()
    {
        var refused = 0;
        Chaos.Check(seeds: 20, world => Three(
            world, (client, time, batches) => new BatchJob(client, time, batches).Run(),
            looked: archive => refused += archive.Acts.Count(static act => !act.Accepted)));
        Assert.True(refused > 0, "No act was late, so these seeds prove nothing.");
    }

    /// <summary>Shows that an election alone does not stop a write that is on its way. The receiver must compare fencing tokens.</summary>
    [Fact]
    public void An_archive_that_does_not_compare_tokens_accepts_late_writes()
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 20, world => Three(
            world, (client, time, batches) => new BatchJob(client, time, batches).Run(), comparesTokens: false)));
        Assert.Equal("FencedResource", found.Verdict);
    }

    /// <summary>Runs three jobs for five minutes with faults and one minute without, then checks the requirements.</summary>
    private static async Task Three(
        ChaosWorld world, Func<ZooClient, TimeProvider, IBatches, Task> job, Action<ChaosResource>? looked = null,
        bool comparesTokens = true)
    {
        var ensemble = world.Ensemble(members: 3);
        var ledger = world.Resource("ledger");
        var archive = world.Resource("archive", comparesTokens);
        foreach (var name in (string[])["job-1", "job-2", "job-3"])
            world.Computer(name).Run(async computer =>
            {
                await using var client = await computer.ConnectAsync(ensemble);
                await job(client, computer.Time, new Books(ledger, archive));
            });

        await world.StormAsync(Faults.All, TimeSpan.FromMinutes(5));
        await world.CalmAsync(TimeSpan.FromMinutes(1));
        world.Require(ledger.NeverTwoActors, ledger.KeepsAdvancing, archive.NeverTwoActors, archive.NeverAcceptsOlder);
        looked?.Invoke(archive);
    }

    /// <summary>
    /// The resources of the job. A batch is entered in the ledger at once. Its report to the archive arrives later, even if the job has
    /// ended.
    /// </summary>
    private sealed class Books(ChaosResource ledger, ChaosResource archive) : IBatches
    {
        public void RunOne(long token, bool mayRun)
        {
            ledger.Act(token, mayRun, "a batch");
            archive.Send(token, mayRun, "a report");
        }
    }
}
