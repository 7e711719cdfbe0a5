namespace Quorate;

/// <summary>What the leader of a scheduled job does next. A step with a record takes effect when that record is saved.</summary>
internal abstract record JobStep
{
    /// <summary>Starts a schedule: the first schedule of the job, or the successor of a schedule that has ended.</summary>
    public sealed record StartSchedule(JobRecord Record) : JobStep;

    /// <summary>Ends the recorded schedule, because the leader is configured with a different one.</summary>
    public sealed record EndSchedule(JobRecord Record) : JobStep;

    /// <summary>Makes an attempt at the pending run of the record.</summary>
    public sealed record Attempt(JobRecord Record, SkippedRuns? Skipped = null) : JobStep;

    /// <summary>Counts the last attempt as failed, because too many attempts of its run have ended without a recorded outcome.</summary>
    public sealed record PresumeFailure(JobRecord Record) : JobStep;

    /// <summary>Reschedules a retry that was delayed because a clock jumped backward.</summary>
    public sealed record Reschedule(JobRecord Record) : JobStep;

    /// <summary>Gives up a run that has failed.</summary>
    public sealed record GiveUp(JobRecord Record, PendingRun Run) : JobStep;

    /// <summary>Pauses before the next decision.</summary>
    /// <param name="Until">When the next attempt is due; null if the schedule has no more runs.</param>
    /// <param name="Pause">How long to pause.</param>
    /// <param name="Lagging">The clock that is delaying an attempt that is already due by the other clock.</param>
    public sealed record Wait(DateTimeOffset? Until, TimeSpan Pause, LaggingClock Lagging = LaggingClock.None) : JobStep;
}

/// <summary>Missed runs that exceed the job's catch-up limit. <c>Count</c> is capped at <see cref="JobRules.CountedSkipsMax"/>.</summary>
internal sealed record SkippedRuns(DateTimeOffset First, DateTimeOffset Last, int Count);

internal enum LaggingClock
{
    None,
    Instance,
    Ensemble,
}

/// <summary>The wall clocks of an instance and of the cluster's leader.</summary>
internal readonly record struct JobClocks(DateTimeOffset Instance, DateTimeOffset Ensemble)
{
    /// <summary>The time that both clocks have reached. A single clock that is ahead does not change it.</summary>
    public DateTimeOffset Now => Instance < Ensemble ? Instance : Ensemble;
}
