using System.Globalization;
using System.Text;
using CsCheck;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>
/// Tests the pure rules that decide when a scheduled job runs, retries or skips a run. No servers or timers are involved.
/// </summary>
public sealed class JobRulesTests
{
    private static readonly DateTimeOffset Noon = At("2027-01-10 12:00Z");

    private static readonly Gen<string> Schedules = Gen.OneOf("*/20 * * * *", "30 * * * *", "30 2 * * *", "0,45 1,2 * * *", "@daily");

    /// <summary>
    /// Generates a time zone and a start time shortly before a daylight saving transition (for UTC, a leap day). Lord Howe is included
    /// because it shifts by half an hour, and Santiago because it shifts at midnight.
    /// </summary>
    private static readonly Gen<(string Zone, DateTimeOffset Start)> Places =
        from place in Gen.OneOf(
            ("UTC", "2024-02-29 00:00Z"), ("Europe/Berlin", "2024-03-31 01:00Z"), ("Europe/Berlin", "2024-10-27 01:00Z"),
            ("Australia/Lord_Howe", "2024-04-06 15:00Z"), ("Australia/Lord_Howe", "2024-10-05 15:30Z"),
            ("America/Santiago", "2024-04-07 03:00Z"), ("America/Santiago", "2024-09-08 04:00Z"))
        from before in Gen.Int[0, 6 * 3_600_000]
        let zone = OperatingSystem.IsWindows() ? "UTC" : place.Item1   // without ICU, Windows cannot resolve IANA time zone names
        select (zone, At(place.Item2).AddMilliseconds(-before));

    private static readonly Gen<Visit[]> Histories = (
        from minutes in Gen.OneOf(Gen.Double[0, 30], Gen.Double[0, 200], Gen.Double[0, 3000])
        from error in Gen.OneOf(0, 0, 0, 1, -1, 90, -90, 500_000, -500_000)
        from isInstanceWrong in Gen.Bool
        from outcome in Gen.Enum<Outcome>()
        select new Visit(TimeSpan.FromMinutes(minutes), TimeSpan.FromMinutes(error), isInstanceWrong, outcome)).Array[1, 30];

    private enum Outcome { Completes, Fails, IsInterrupted, Crashes }

    [Fact]
    public void Without_failures_or_a_catch_up_limit_each_scheduled_run_completes_once_and_in_order() =>
        Gen.Select(Schedules, Places, Histories).Sample((cron, place, history) =>
        {
            var job = new Job(cron, new() { TimeZone = Zone(place.Zone), CatchUpLimit = int.MaxValue }, place.Start);
            foreach (var visit in history)
            {
                var wouldFail = visit.Outcome == Outcome.Fails || (visit.Outcome == Outcome.Crashes && job.CrashesOfPendingRun == 3);
                job.Visit(wouldFail ? visit with { Outcome = Outcome.IsInterrupted } : visit);
            }
            job.Settle();
            Assert.Equal(job.AllDue, job.Completed);
        });

    [Fact]
    public void Each_due_run_ends_as_exactly_one_of_completed_abandoned_or_skipped() =>
        Gen.Select(Schedules, Places, Histories, Gen.Int[1, 4], Gen.Bool, Gen.Int[1, 3].Nullable())
            .Sample((cron, place, history, limit, blocks, failures) =>
            {
                var job = new Job(
                    cron,
                    new() { TimeZone = Zone(place.Zone), CatchUpLimit = limit, FailureBlocksLaterRuns = blocks, MaxFailures = failures },
                    place.Start);
                Array.ForEach(history, job.Visit);
                job.Settle();
                Assert.Equal(job.AllDue, job.Completed.Concat(job.GivenUp).Concat(job.Skipped).Order());
                Assert.DoesNotContain(job.AllDue.TakeLast(limit), job.Skipped.Contains);
                if (blocks && failures is null)
                    Assert.Empty(job.GivenUp);
            });

    [Fact]
    public void Changing_the_schedule_between_leaders_repeats_no_run_and_the_last_schedule_wins() =>
        Gen.Select(Schedules.Array[30], Places, Histories).Sample((crons, place, history) =>
        {
            var job = new Job(crons[0], new() { TimeZone = Zone(place.Zone) }, place.Start);
            foreach (var (cron, visit) in crons.Zip(history))
            {
                job.Deploy(cron);
                job.Visit(visit);
            }
            job.Settle();
            Assert.Equal(job.Completed.Distinct().Order(), job.Completed);
            Assert.Equal(crons[history.Length - 1], job.Record.Schedule.Cron);
            Assert.Null(job.Record.ScheduleEnd);
        });

    [Theory]
    [InlineData("2024-03-30 12:00Z", "30 2 * * *", "03-31 03:00 +02:00, 04-01 02:30 +02:00")]
    [InlineData("2024-10-26 12:00Z", "30 2 * * *", "10-27 02:30 +02:00, 10-28 02:30 +01:00")]
    [InlineData("2024-10-26 12:00Z", "30 2-3 27 * *", "10-27 02:30 +02:00, 10-27 02:30 +01:00, 10-27 03:30 +01:00")]
    public void A_daylight_saving_change_neither_skips_nor_repeats_a_daily_run(string start, string cron, string expected)
    {
        var job = new Job(cron, new() { TimeZone = Zone("Europe/Berlin") }, At(start));
        for (var step = 0; step < 48 * 4; step++)
            job.Settle(after: TimeSpan.FromMinutes(15));
        Assert.Equal(expected, string.Join(", ", job.Completed.Select(static due => $"{due:MM-dd HH:mm zzz}")));
    }

    [Fact]
    public void After_an_outage_the_job_catches_up_on_the_interrupted_run_and_the_latest_missed_run()
    {
        var job = new Job("0 2 * * *", new(), Noon);
        job.Visit(new(TimeSpan.FromDays(1), Outcome: Outcome.IsInterrupted));
        job.Settle(after: TimeSpan.FromDays(3));
        Assert.Equal([At("2027-01-11 02:00Z"), At("2027-01-14 02:00Z")], job.Completed);
        Assert.Equal([At("2027-01-12 02:00Z"), At("2027-01-13 02:00Z")], job.Skipped);
    }

    [Fact]
    public void Counting_skipped_runs_is_capped_after_fifty_years_of_downtime()
    {
        var rules = Rules("* * * * * *");
        var attempt = Assert.IsType<JobStep.Attempt>(rules.Decide(new(new("* * * * * *", "UTC"), Noon.AddYears(-50)), new(Noon, Noon)));
        Assert.Equal(new(Noon.AddYears(-50).AddSeconds(1), Noon.AddSeconds(-1), JobRules.CountedSkipsMax), attempt.Skipped);
    }

    [Theory]
    [InlineData(0, "01-11 03:00, 01-12 03:00")]
    [InlineData(24, "01-11 02:00, 01-12 03:00, 01-13 03:00")]
    public void A_new_schedule_is_not_retroactive_and_missed_runs_of_the_old_one_are_caught_up(int hoursDown, string expected)
    {
        var job = new Job("0 2 * * *", new(), Noon.AddHours(-9.5));
        job.Deploy("0 3 * * *");
        job.Settle(after: TimeSpan.FromHours(9.5 + hoursDown));
        job.Settle(after: TimeSpan.FromDays(1));
        job.Settle(after: TimeSpan.FromDays(1));
        Assert.Equal(expected, string.Join(", ", job.Completed.Select(static due => $"{due:MM-dd HH:mm}")));
    }

    [Fact]
    public void A_stored_schedule_with_an_unknown_time_zone_is_replaced_by_the_configured_schedule()
    {
        var rules = Rules("0 2 * * *");
        var record = new JobRecord(new("0 2 * * *", "Mars/Tharsis"), Noon.AddDays(-2));
        var end = Assert.IsType<JobStep.EndSchedule>(rules.Decide(record, new(Noon, Noon)));
        var start = Assert.IsType<JobStep.StartSchedule>(rules.Decide(end.Record, new(Noon, Noon)));
        Assert.Equal(new(new("0 2 * * *", "UTC"), Noon), start.Record);
    }

    [Fact]
    public void The_retry_delay_doubles_after_each_failure_up_to_its_maximum()
    {
        var rules = Rules("0 2 * * *");
        var pauses = ((int[])[0, 1, 2, 6, 7, 5000])
            .Select(failures => rules.Fail(Started with { Pending = new(Noon, failures + 1, failures) }, Noon).Pending!.RetryAt - Noon);
        Assert.Equal([10, 20, 40, 640, 900, 900], pauses.Select(static pause => pause!.Value.TotalSeconds));
    }

    [Theory]
    [InlineData(null, false, 8, true)]   // Eight attempts crash (at 0, 1, 2, 3, 14, 35, 76 and 157 s) before the next run is due at 300 s.
    [InlineData(2, false, 5, true)]
    [InlineData(null, true, 9, false)]
    public void After_three_crashes_each_further_crash_of_a_run_counts_as_a_failure(int? failures, bool blocks, int crashes, bool yields)
    {
        var job = new Job("*/5 * * * *", new() { MaxFailures = failures, FailureBlocksLaterRuns = blocks }, Noon.AddSeconds(-1));
        var seen = 0;
        for (var second = 0; second < 400 && job.GivenUp.Count == 0; second++)
        {
            seen = job.CrashesOfPendingRun;
            job.Visit(new(TimeSpan.FromSeconds(1), Outcome: Outcome.Crashes));
        }
        Assert.Equal((crashes, yields), (seen, job.GivenUp.Contains(Noon)));
    }

    [Fact]
    public void A_backward_clock_jump_does_not_prolong_the_retry_delay()
    {
        var rules = Rules("0 2 * * *");
        var failed = rules.Fail(Started with { Pending = new(Noon, Attempts: 1) }, Noon);
        var clocks = new JobClocks(Noon, Noon.AddHours(-1));
        var rescheduled = Assert.IsType<JobStep.Reschedule>(rules.Decide(failed, clocks)).Record;
        Assert.Equal(new JobStep.Wait(clocks.Now.AddSeconds(10), TimeSpan.FromSeconds(10)), rules.Decide(rescheduled, clocks));
    }

    [Theory]
    [InlineData(false, "01-12")]
    [InlineData(true, "01-11, 01-12")]
    public void A_failing_run_is_abandoned_for_the_next_unless_FailureBlocksLaterRuns_is_set(bool blocks, string expected)
    {
        var job = new Job("0 2 * * *", new() { FailureBlocksLaterRuns = blocks }, Noon);
        job.Visit(new(TimeSpan.FromDays(1), Outcome: Outcome.Fails));
        job.Settle(after: TimeSpan.FromDays(1));
        Assert.Equal(expected, string.Join(", ", job.Completed.Select(static due => $"{due:MM-dd}")));
    }

    [Theory]
    [InlineData(-30, -30, 30, "None")]
    [InlineData(-0.001, 5, 0.1, "None")]
    [InlineData(-3600, -3600, 60, "None")]
    [InlineData(-3600, 0, 60, "Instance")]
    [InlineData(0, -3600, 60, "Ensemble")]
    public void A_run_waits_until_it_is_due_on_both_local_and_cluster_clocks(double instance, double ensemble, double pause, string lagging)
    {
        var due = At("2027-01-11 02:00Z");
        Assert.Equal(
            new JobStep.Wait(due, TimeSpan.FromSeconds(pause), Enum.Parse<LaggingClock>(lagging)),
            Rules("0 2 * * *").Decide(Started, new(due.AddSeconds(instance), due.AddSeconds(ensemble))));
    }

    [Fact]
    public void Overdue_abandoned_crashing_and_failing_runs_and_wrong_clocks_are_reported()
    {
        var rules = Rules("0 2 * * *");
        Assert.Null(rules.FindProblem(Started with { Pending = new(Noon, Attempts: 3) }, Noon));
        Assert.Null(rules.FindProblem(Started, At("2027-01-11 02:05Z")));
        Assert.EndsWith("has not started.", rules.FindProblem(Started, At("2027-01-11 02:06Z")), StringComparison.Ordinal);
        Assert.EndsWith("was wrong.", rules.FindProblem(Started, Noon.AddHours(-1)), StringComparison.Ordinal);
        Assert.EndsWith("abandoned.", rules.FindProblem(Started with { GivenUp = Noon }, Noon), StringComparison.Ordinal);
        Assert.EndsWith("3 times.", rules.FindProblem(Started with { Pending = new(Noon, Attempts: 4) }, Noon), StringComparison.Ordinal);
        Assert.EndsWith("(1 in a row).", rules.FindProblem(Started with { Pending = new(Noon, 1, 1) }, Noon), StringComparison.Ordinal);
    }

    [Fact]
    public void The_JSON_format_of_the_job_record_is_stable()
    {
        var json = """
            {"schedule":{"cron":"0 2 * * *","timeZone":"UTC"},"through":"2027-01-10T12:00:00+00:00",
            "scheduleEnd":"2027-01-10T12:00:00+00:00",
            "pending":{"due":"2027-01-10T12:00:00+00:00","attempts":2,"failures":1,"retryAt":"2027-01-10T12:00:00+00:00"},
            "lastSuccess":{"due":"2027-01-10T12:00:00+00:00","completed":"2027-01-10T12:00:00+00:00"},
            "givenUp":"2027-01-10T12:00:00+00:00"}
            """.ReplaceLineEndings("");
        var record = Started with { ScheduleEnd = Noon, Pending = new(Noon, 2, 1, Noon), LastSuccess = new(Noon, Noon), GivenUp = Noon };
        Assert.Equal(json, Encoding.UTF8.GetString(record.ToBytes()));
        Assert.All(
            ["", "null", "{}", """{"schedule":null,"through":"2027-01-10"}"""],
            static text => Assert.Throws<InvalidDataException>(() => JobRecord.Parse(Encoding.UTF8.GetBytes(text), "/record")));
    }

    private static JobRecord Started => new(new("0 2 * * *", "UTC"), Noon);

    private static JobRules Rules(string cron) => new(JobSchedule.Parse(cron, TimeZoneInfo.Utc), new());

    private static DateTimeOffset At(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture);

    private static TimeZoneInfo Zone(string id)
    {
        Assert.SkipUnless(TimeZoneInfo.TryFindSystemTimeZoneById(id, out var zone), $"this system does not know the time zone {id}");
        return zone!;
    }

    /// <summary>
    /// One leader's turn at running the job, with at most one attempt. It begins <c>After</c> the previous turn, and either the instance's
    /// clock or the cluster's clock is off by <c>Error</c>.
    /// </summary>
    private sealed record Visit(TimeSpan After, TimeSpan Error = default, bool IsInstanceWrong = false, Outcome Outcome = default);

    /// <summary>
    /// A model of a scheduled job. It applies each decision of <c>JobRules</c> immediately, and checks that no run starts before it is
    /// really due, even when a clock is wrong.
    /// </summary>
    private sealed class Job
    {
        private readonly ScheduledJobOptions _options;
        private readonly DateTimeOffset _start;
        private readonly List<DateTimeOffset> _crashed = [];
        private JobSchedule _schedule;
        private DateTimeOffset _now;

        public Job(string cron, ScheduledJobOptions options, DateTimeOffset start)
        {
            _options = options;
            _start = _now = start;
            _schedule = JobSchedule.Parse(cron, options.TimeZone);
            Record = Assert.IsType<JobStep.StartSchedule>(Rules.Decide(record: null, new(start.AddYears(1), start))).Record;
        }

        public JobRecord Record { get; private set; }

        public List<DateTimeOffset> Completed { get; } = [];

        public List<DateTimeOffset> GivenUp { get; } = [];

        public List<DateTimeOffset> Skipped { get; } = [];

        public IEnumerable<DateTimeOffset> AllDue => _schedule.Between(_start, _now);

        public int CrashesOfPendingRun => _crashed.Count(due => due == Record.Pending?.Due);

        private JobRules Rules => new(_schedule, _options);

        public void Deploy(string cron) => _schedule = JobSchedule.Parse(cron, _options.TimeZone);

        public void Visit(Visit visit) => Lead(visit);

        /// <summary>Completes all due runs, with accurate clocks.</summary>
        public void Settle(TimeSpan after = default)
        {
            _now += after;
            while (Lead(new(TimeSpan.Zero)) || Record.Pending is not null)
                if (Record.Pending?.RetryAt is { } retryAt && retryAt > _now)
                    _now = retryAt;
        }

        /// <summary>
        /// Applies the decisions of <c>JobRules</c> until they either attempt a run (returns true) or wait (returns false).
        /// </summary>
        private bool Lead(Visit visit)
        {
            _now += visit.After;
            JobClocks clocks = visit.IsInstanceWrong ? new(_now + visit.Error, _now) : new(_now, _now + visit.Error);
            while (true)
                switch (Rules.Decide(Record, clocks))
                {
                    case JobStep.StartSchedule start:
                        Save(start.Record);
                        break;
                    case JobStep.EndSchedule end:
                        Save(end.Record);
                        break;
                    case JobStep.Reschedule reschedule:
                        Save(reschedule.Record);
                        break;
                    case JobStep.PresumeFailure failure:
                        Assert.True(CrashesOfPendingRun > 3);
                        Save(failure.Record);
                        break;
                    case JobStep.GiveUp giveUp:
                        Assert.NotEqual(0, giveUp.Run.Failures);
                        GivenUp.Add(giveUp.Run.Due);
                        Save(giveUp.Record);
                        break;
                    case JobStep.Attempt attempt:
                        Attempt(attempt, visit.Outcome, clocks.Now);
                        return true;
                    case JobStep.Wait wait:
                        Assert.True(wait.Until > clocks.Now);
                        Assert.InRange(wait.Pause, JobRules.ShortestPause, JobRules.LongestPause);
                        return false;
                }
        }

        private void Attempt(JobStep.Attempt attempt, Outcome outcome, DateTimeOffset now)
        {
            if (attempt.Skipped is { } skipped)
            {
                var dues = JobSchedule.TryParse(Record.Schedule)!.Between(skipped.First.AddSeconds(-1), skipped.Last).ToList();
                Assert.Equal(dues.Count, skipped.Count);
                Skipped.AddRange(dues);
            }
            Save(attempt.Record);
            var due = Record.Pending!.Due;
            Assert.InRange(due, _start, _now);
            Assert.DoesNotContain(due, Completed);
            if (outcome == Outcome.Fails)
                Save(Rules.Fail(Record, now));
            if (outcome == Outcome.IsInterrupted)
                Save(JobRules.Interrupt(Record));
            if (outcome == Outcome.Crashes)
                _crashed.Add(due);
            if (outcome != Outcome.Completes)
                return;
            Completed.Add(due);
            Save(Rules.Complete(Record, now));
        }

        private void Save(JobRecord record)
        {
            Assert.InRange(record.Through, Record.Through, _now);
            Record = JobRecord.Parse(record.ToBytes(), "/record");
            Assert.Equal(record, Record);
        }
    }
}
