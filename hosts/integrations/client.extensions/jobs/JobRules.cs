namespace Quorate;

/// <summary>
/// The scheduling logic of a job. Its decisions depend only on the shared job record and the clocks, not on in-memory state, so any
/// instance can take over at any point.
/// </summary>
internal sealed class JobRules(JobSchedule schedule, ScheduledJobOptions options)
{
    /// <summary>
    /// The maximum number of skipped runs that are counted. Counting enumerates the runs, which would be slow for a frequent job after a
    /// long outage.
    /// </summary>
    public const int CountedSkipsMax = 10_000;

    /// <summary>Timers ignore wall clock adjustments, so the leader rereads the clocks at least this often.</summary>
    public static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);

    /// <summary>The minimum wait between decisions. It prevents a busy loop if the cluster's clock stalls just before a due time.</summary>
    public static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How many attempts of a run may end without a recorded outcome. Beyond that, the job is presumed to be crashing its process, and
    /// further such attempts count as failures.
    /// </summary>
    public const int UnrecordedMax = 3;

    private const int AttemptsOfALoop = 4;

    private static readonly TimeSpan ToleratedDelay = TimeSpan.FromMinutes(5);

    /// <summary>Decides what the job's leader does next. <paramref name="record"/> is null if the job has never been started.</summary>
    public JobStep Decide(JobRecord? record, JobClocks clocks)
    {
        var now = clocks.Now;
        if (record is null)
            return new JobStep.StartSchedule(new(schedule.Text, Through: now));
        if (record.ScheduleEnd is null && record.Schedule != schedule.Text)
            return new JobStep.EndSchedule(record with { ScheduleEnd = now });

        var next = NextDue(record);
        if (record.ScheduleEnd is { } end && next is null)
            return new JobStep.StartSchedule(
                record with { Schedule = schedule.Text, Through = Later(record.Through, end), ScheduleEnd = null });
        if (record.Pending is { } pending)
            return Continue(record, pending, next, clocks);
        return next <= now ? Begin(record, next.Value, now) : WaitUntil(next, clocks);
    }

    /// <summary>Returns the record after the pending run has succeeded.</summary>
    public JobRecord Complete(JobRecord record, DateTimeOffset now) =>
        record with { Pending = null, LastSuccess = new(record.Pending!.Due, now), GivenUp = null };

    /// <summary>Returns the record after an attempt at the pending run has failed.</summary>
    public JobRecord Fail(JobRecord record, DateTimeOffset now)
    {
        var run = record.Pending!;
        return record with { Pending = run with { Failures = run.Failures + 1, RetryAt = now + RetryDelay(run.Failures + 1) } };
    }

    /// <summary>
    /// Returns the given record with one more interruption counted for its pending run. An interruption is an attempt that was cancelled by
    /// a shutdown or by the loss of leadership.
    /// </summary>
    public static JobRecord Interrupt(JobRecord record) =>
        record with { Pending = record.Pending! with { Interruptions = record.Pending.Interruptions + 1 } };

    /// <summary>Returns the due time of the first run that has not begun; null if the recorded schedule has no more runs.</summary>
    public DateTimeOffset? NextDue(JobRecord record)
    {
        var next = ScheduleOf(record)?.FirstAfter(record.Through);
        return next > record.ScheduleEnd ? null : next;
    }

    /// <summary>
    /// Returns a health check message if the job is failing, overdue or otherwise needs attention, or null if it is healthy.
    /// </summary>
    public string? FindProblem(JobRecord record, DateTimeOffset now)
    {
        if (record.Pending is { Failures: > 0 } failing)
            return $"The run due at {failing.Due:u} has failed ({failing.Failures} in a row).";
        if (record.Pending is { Attempts: >= AttemptsOfALoop } repeated)
            return $"The run due at {repeated.Due:u} was interrupted {repeated.Attempts - 1} times.";
        if (record.GivenUp is { } givenUp)
            return $"The run due at {givenUp:u} was abandoned.";
        if (NextDue(record) is { } next && now - next > ToleratedDelay)
            return $"The run due at {next:u} has not started.";
        if (record.Through - now > ToleratedDelay)
            return $"No run up to {record.Through:u} will start. A clock is or was wrong.";
        return null;
    }

    private JobStep Continue(JobRecord record, PendingRun run, DateTimeOffset? next, JobClocks clocks)
    {
        var again = new JobStep.Attempt(record with { Pending = run with { Attempts = run.Attempts + 1, RetryAt = null } });
        if (run.RetryAt is not { } retryAt)
            return run.Unrecorded > UnrecordedMax ? new JobStep.PresumeFailure(Fail(record, clocks.Now)) : again;

        var giveUpAt = options.FailureBlocksLaterRuns ? null : next;
        if (run.Failures >= options.MaxFailures || giveUpAt <= clocks.Now)
            return new JobStep.GiveUp(record with { Pending = null, GivenUp = run.Due }, run);
        if (retryAt <= clocks.Now)
            return again;
        var latestRetry = clocks.Now + RetryDelay(run.Failures);
        if (retryAt > latestRetry)
            return new JobStep.Reschedule(record with { Pending = run with { RetryAt = latestRetry } });
        return WaitUntil(giveUpAt < retryAt ? giveUpAt : retryAt, clocks);
    }

    private JobStep.Attempt Begin(JobRecord record, DateTimeOffset oldest, DateTimeOffset now)
    {
        var recorded = ScheduleOf(record)!;
        var through = record.ScheduleEnd is { } end && end < now ? end : now;
        var missed = recorded.Latest(options.CatchUpLimit + 1L, record.Through, through);
        if (missed.Count <= options.CatchUpLimit)
            return new(Begun(record, oldest));

        var count = recorded.Between(record.Through, missed[0]).Take(CountedSkipsMax).Count();
        return new(Begun(record, missed[1]), new(oldest, missed[0], count));
    }

    private TimeSpan RetryDelay(int failures) =>
        TimeSpan.FromSeconds(Math.Min(options.RetryDelay.TotalSeconds * Math.Pow(2, failures - 1), options.MaxRetryDelay.TotalSeconds));

    private JobSchedule? ScheduleOf(JobRecord record) =>
        record.Schedule == schedule.Text ? schedule : JobSchedule.TryParse(record.Schedule);

    private static JobRecord Begun(JobRecord record, DateTimeOffset due) => record with { Through = due, Pending = new(due, Attempts: 1) };

    private static JobStep.Wait WaitUntil(DateTimeOffset? time, JobClocks clocks)
    {
        if (time is not { } until)
            return new(Until: null, LongestPause);
        var left = until - clocks.Now;
        if (left <= LongestPause)
            return new(until, left < ShortestPause ? ShortestPause : left);
        if (until <= clocks.Ensemble)
            return new(until, LongestPause, LaggingClock.Instance);
        if (until <= clocks.Instance)
            return new(until, LongestPause, LaggingClock.Ensemble);
        return new(until, LongestPause);
    }

    private static DateTimeOffset Later(DateTimeOffset one, DateTimeOffset other) => one > other ? one : other;
}
