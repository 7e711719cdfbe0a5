using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;

namespace Quorate.Tests.Hosting;

/// <summary>Tests a scheduled job that is deployed on three machines, under injected faults and clock jumps.</summary>
[NeedsDotnet10]
public class JobChaosTests
{
    private const int PeriodSeconds = 10;

    private const string Computers = """
        members 1
        client 1 program=job-1
        client 2 program=job-2
        client 3 program=job-3
        """;

    private static readonly string[] Names = ["job-1", "job-2", "job-3"];

    /// <summary>Set the environment variable QUORATE_JOB_SEEDS to change the number of seeds.</summary>
    [Fact]
    public void Under_all_faults_no_job_run_is_skipped_repeated_after_completion_or_run_concurrently()
    {
        var seeds = int.Parse(Environment.GetEnvironmentVariable("QUORATE_JOB_SEEDS") ?? "20", CultureInfo.InvariantCulture);
        var runs = 0;
        var repeats = 0;
        Chaos.Check(seeds, async world =>
        {
            var ensemble = world.Ensemble(members: 3);
            var ledger = Start<SlowJob>(world, ensemble);
            await world.StormAsync(Faults.All, Seconds(180));
            await world.CalmAsync(Seconds(120));

            world.Require(Requirement.That("KeepsRunning", () => ledger.FindMissingRun(ensemble.EarliestTime - Seconds(PeriodSeconds))));
            runs += ledger.Runs.Count;
            repeats += ledger.Repeats;
        });
        TestContext.Current.TestOutputHelper!.WriteLine($"{runs} runs, {repeats} attempts after an interruption");
        Assert.NotEqual(0, repeats);
    }

    /// <summary>
    /// The scheduler first starts at 10 s, so the cases cover a clock jump both before (5 s) and after (30 s) that start.
    /// </summary>
    [Theory]
    [InlineData("c1", 5)]
    [InlineData("c1", 30)]
    [InlineData("1", 5)]
    [InlineData("1", 30)]
    public void A_clock_jump_far_ahead_neither_starts_job_runs_early_nor_blocks_later_runs(string computer, int second) =>
        RunOnTime($"at {second}s jump {computer} by 2000000s\nat 100s jump {computer} by -2000000s", delayMax: Seconds(5));

    [Fact]
    public void A_leader_whose_clock_is_far_behind_hands_the_job_over() => RunOnTime("at 30s jump c1 by -2000000s", delayMax: Seconds(70));

    [Fact]
    public void Runs_delayed_by_a_wrong_cluster_clock_catch_up_once_it_is_corrected() =>
        RunOnTime("at 30s jump 1 by -2000000s\nat 100s jump 1 by 2000000s", delayMax: Seconds(130));

    [Theory]
    [InlineData("at 20s jump 1 by -500s")]
    [InlineData("at 20s jump 1 by 500s\nat 20s jump c1 by 500s\nat 40s jump 1 by -500s\nat 40s jump c1 by -500s")]
    public void After_faults_end_clocks_agree_and_the_job_still_runs(string jumps) => Chaos.Replay($"{Computers}\n{jumps}", async world =>
    {
        var ensemble = world.Ensemble(members: 1);
        var ledger = Start<QuickJob>(world, ensemble);
        await world.StormAsync(Faults.All, Seconds(60));
        await world.CalmAsync(Seconds(60));
        var runs = ledger.Runs.Count;
        await world.CalmAsync(Seconds(30));
        Assert.True(ledger.Runs.Count > runs, "The job has not run at the end.");
        var inDatabase = world.SqlDatabase("clock").Query<long>("SELECT unixepoch()")[0];
        var times = Names.Select(name => world.Computer(name).Time.GetUtcNow()).Append(ensemble.EarliestTime);
        Assert.All(times, time => Assert.InRange(time.ToUnixTimeSeconds() - inDatabase, -1, 1));
    });

    [Fact]
    public void A_job_run_that_keeps_crashing_backs_off_and_does_not_block_the_next_run() => Chaos.Check(seeds: 1, async world =>
    {
        var ensemble = world.Ensemble(members: 1);
        List<DateTimeOffset> attempts = [];
        foreach (var name in Names)
            RunJob(world.Computer(name), ensemble, "*/5 * * * *", startup: TimeSpan.Zero, (run, _) =>
            {
                attempts.Add(run.DueTime);
                if (run.DueTime == attempts[0])
                    Environment.Exit(134);
            });
        await world.CalmAsync(Seconds(660));
        Assert.InRange(attempts.Count(due => due == attempts[0]), 5, 8);
        Assert.NotEqual(attempts[0], attempts[^1]);
    });

    [Fact]
    public void A_scheduled_job_does_not_run_before_the_application_host_has_started() => Chaos.Check(seeds: 1, async world =>
    {
        var ensemble = world.Ensemble(members: 1);
        HashSet<bool> hadStarted = [];
        RunJob(world.Computer("job-1"), ensemble, "* * * * * *", startup: Seconds(20), (_, hasStarted) => hadStarted.Add(hasStarted));
        await world.CalmAsync(Seconds(30));
        Assert.True(Assert.Single(hadStarted));
    });

    [Fact]
    public void Default_lock_data_identifies_the_simulated_process() => RunAlone(static async () =>
    {
        await using var connection = new QuorateConnection("member-1");
        await using var lease = await connection.Lock("/lock").AcquireAsync();
        var holder = await connection.GetDataAsync(lease.HolderPath);
        Assert.Equal($"app, process {Environment.ProcessId}", Encoding.UTF8.GetString(holder.Data));
    });

    /// <summary>
    /// Runs the scheduled job under the given faults, and checks that no run is early or more than <paramref name="delayMax"/> late. Time
    /// is measured on job-3, whose clock the faults leave alone. The initial leader is job-1.
    /// </summary>
    private static void RunOnTime(string faults, TimeSpan delayMax) => Chaos.Replay($"{Computers}\n{faults}", async world =>
    {
        var ledger = Start<QuickJob>(world, world.Ensemble(members: 1), delay: Seconds(PeriodSeconds));
        var clock = world.Computer("job-3");
        world.RequireAlways(
            Requirement.That("NotEarly", () => ledger.FindRunAfter(clock.Time.GetUtcNow() + Seconds(3))),
            Requirement.That("NotLate", () => ledger.FindMissingRun(clock.Time.GetUtcNow() - delayMax)));
        await world.StormAsync(Faults.All, Seconds(200));
    });

    private static Ledger Start<TJob>(ChaosWorld world, ChaosEnsemble ensemble, TimeSpan delay = default)
        where TJob : class, IScheduledJob
    {
        var ledger = new Ledger(world.Database("ledger"), ensemble.EarliestTime + delay);
        foreach (var (index, name) in Names.Index())
            world.Computer(name).RunApplication(async _ =>
            {
                await Task.Delay(delay + Seconds(index / 2.0));
                var builder = Host.CreateEmptyApplicationBuilder(new());
                builder.AddQuorateClient("quorate", options => options.ConnectionString = ensemble.ConnectionString);
                builder.Services.AddSingleton(ledger);
                builder.Services.AddScheduledJob<TJob>("/job", $"5/{PeriodSeconds} * * * * *", static job => job.CatchUpLimit = 100);
                await builder.Build().RunAsync();
            });
        world.RequireAlways(ledger.Database.NeverTwoActors, Requirement.That("EachRunOnce", () => ledger.Violation));
        return ledger;
    }

    private static void RunJob(ChaosComputer computer, ChaosEnsemble ensemble, string schedule, TimeSpan startup, Work work) =>
        computer.RunApplication(async _ =>
        {
            var builder = Host.CreateEmptyApplicationBuilder(new());
            builder.AddQuorateClient("quorate", options => options.ConnectionString = ensemble.ConnectionString);
            builder.Services.AddSingleton(work).AddScheduledJob<GivenJob>("/job", schedule).AddHostedService(_ => new Migration(startup));
            await builder.Build().RunAsync();
        });

    private delegate void Work(ScheduledRun run, bool hasHostStarted);

    private sealed class GivenJob(Work work, IHostApplicationLifetime lifetime) : IScheduledJob
    {
        public ValueTask RunAsync(ScheduledRun run)
        {
            work(run, lifetime.ApplicationStarted.IsCancellationRequested);
            return ValueTask.CompletedTask;
        }
    }

    private sealed class Migration(TimeSpan duration) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.Delay(duration, cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class QuickJob(Ledger ledger) : IScheduledJob
    {
        public ValueTask RunAsync(ScheduledRun run)
        {
            ledger.Begin(run);
            ledger.Finish(run);
            return ValueTask.CompletedTask;
        }
    }

    private sealed class SlowJob(Ledger ledger, QuorateConnection connection) : IScheduledJob
    {
        public async ValueTask RunAsync(ScheduledRun run)
        {
            var cancellationToken = run.Leadership.CancellationToken;
            ledger.Begin(run);
            // Read the scheduler's progress znode, to detect a run that is started again after it was recorded as successful.
            var record = await ReadRecord(cancellationToken);
            if (run.Leadership.MayAct && (DateTimeOffset?)record["lastSuccess"]?["due"] >= run.DueTime)
                ledger.Violation ??= $"The run of {run.DueTime:u} began after its completion.";
            await Task.Delay(Seconds(1), cancellationToken);
            if (!run.Leadership.MayAct)
                return;
            await ledger.Database.TransactAsync(
                run.Leadership.FencingToken, $"finish {run.DueTime:u}", () => ledger.Finish(run), cancellationToken);
        }

        /// <summary>
        /// Reads the scheduler's progress znode. Transient errors are retried, because the test requires that the job itself never fails.
        /// </summary>
        private async Task<JsonNode> ReadRecord(CancellationToken cancellationToken)
        {
            while (true)
                try
                {
                    return JsonNode.Parse((await connection.GetDataAsync("/job/record", cancellationToken)).Data)!;
                }
                catch (QuorateException problem) when (problem.IsTransient)
                {
                    await Task.Delay(Seconds(0.1), cancellationToken);
                }
        }
    }

    /// <summary>Records the job's runs across all machines, and detects runs that are missing, early or out of order.</summary>
    private sealed class Ledger(ChaosDatabase database, DateTimeOffset start)
    {
        /// <summary>
        /// The due time of the first run. It is half a period after the start, because the scheduler starts within a second of a period
        /// boundary and the schedule fires in the middle of each period.
        /// </summary>
        private readonly DateTimeOffset _first = start + Seconds(PeriodSeconds / 2);
        private ScheduledRun? _lastBegun;

        public ChaosDatabase Database => database;

        /// <summary>The due times of the runs that have finished their work.</summary>
        public SortedSet<DateTimeOffset> Runs { get; } = [];

        public int Repeats { get; private set; }

        public string? Violation { get; set; }

        public void Begin(ScheduledRun run)
        {
            database.Act(run.Leadership, $"begin {run.DueTime:u}");
            if (run.DueTime < (_lastBegun?.DueTime ?? _first))
                Violation ??= $"The run of {run.DueTime:u} began after a later run, or is from the past.";
            Violation ??= FindMissingRun(run.DueTime - Seconds(PeriodSeconds));
            if (run.DueTime == _lastBegun?.DueTime)
                Repeats++;
            _lastBegun = run;
        }

        public void Finish(ScheduledRun run) => Runs.Add(run.DueTime);

        public string? FindMissingRun(DateTimeOffset through)
        {
            for (var due = _first; due <= through; due += Seconds(PeriodSeconds))
                if (!Runs.Contains(due))
                    return $"The run of {due:u} is missing.";
            return null;
        }

        public string? FindRunAfter(DateTimeOffset now) =>
            _lastBegun?.DueTime > now ? $"The run of {_lastBegun.DueTime:u} is early." : null;
    }
}
