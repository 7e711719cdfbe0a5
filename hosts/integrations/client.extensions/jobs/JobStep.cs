namespace Quorate;

/// <summary>What the leader of a scheduled job does next. A step with a record takes effect when that record is saved.</summary>
internal abstract record JobStep
{
    /// <summary>Starts a schedule: the first schedule of the job, or the successor of a schedule that has ended.</summary>
    public sealed record StartSchedule(JobRecord Record) : JobStep;

    /// <summary>Ends the recorded schedule, because the leader has another.</summary>
    public sealed record EndSchedule(JobRecord Record) : JobStep;

    /// <summary>Makes an attempt at the pending run of the record.</summary>
    public sealed record Attempt(JobRecord Record, SkippedRuns? Skipped = null) : JobStep;

    /// <summary>Counts the last attempt as failed, because too many attempts of its run have ended without a recorded outcome.</summary>
    public sealed record PresumeFailure(JobRecord Record) : JobStep;

    /// <summary>Brings a retry forward that a clock has postponed by going back.</summary>
    public sealed record Reschedule(JobRecord Record) : JobStep;

    /// <summary>Gives up a run that has failed.</summary>
    public sealed record GiveUp(JobRecord Record, PendingRun Run) : JobStep;

    /// <summary>Pauses before the next decision.</summary>
    /// <param name="Until">When the next attempt is due; null if the schedule has no more runs.</param>
    /// <param name="Pause">How long to pause.</param>
    /// <param name="Lagging">The clock that holds up an attempt, although the other clock has made it due.</param>
    public sealed record Wait(DateTimeOffset? Until, TimeSpan Pause, LaggingClock Lagging = LaggingClock.None) : JobStep;
}

/// <summary>Missed runs beyond the limit of the job. <c>Count</c> stops at <see cref="JobRules.CountedSkipsMax"/>.</summary>
internal sealed record SkippedRuns(DateTimeOffset First, DateTimeOffset Last, int Count);

internal enum LaggingClock
{
    None,
    Instance,
    Ensemble,
}

/// <summary>The wall clocks of an instance and of the ensemble's leader.</summary>
internal readonly record struct JobClocks(DateTimeOffset Instance, DateTimeOffset Ensemble)
{
    /// <summary>The time that both clocks have reached. A single clock that is ahead does not change it.</summary>
    public DateTimeOffset Now => Instance < Ensemble ? Instance : Ensemble;
}
