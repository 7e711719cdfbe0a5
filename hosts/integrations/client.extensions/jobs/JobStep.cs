namespace Quorate;

/// <summary>
/// The next action of a scheduled job's leader. Most steps carry an updated <c>JobRecord</c>, and take effect only once that record has
/// been saved.
/// </summary>
internal abstract record JobStep
{
    /// <summary>
    /// Puts the configured schedule into effect, either on the job's first start or after the previous schedule has ended.
    /// </summary>
    public sealed record StartSchedule(JobRecord Record) : JobStep;

    /// <summary>Ends the recorded schedule, because the leader is configured with a different one.</summary>
    public sealed record EndSchedule(JobRecord Record) : JobStep;

    /// <summary>Executes the job for the run in <c>Record.Pending</c>, as a first attempt or a retry.</summary>
    public sealed record Attempt(JobRecord Record, SkippedRuns? Skipped = null) : JobStep;

    /// <summary>Counts the last attempt as failed, because too many attempts of its run have ended without a recorded outcome.</summary>
    public sealed record PresumeFailure(JobRecord Record) : JobStep;

    /// <summary>Reschedules a retry that was delayed because a clock jumped backward.</summary>
    public sealed record Reschedule(JobRecord Record) : JobStep;

    /// <summary>Abandons a failed run, so that it is not retried again.</summary>
    public sealed record GiveUp(JobRecord Record, PendingRun Run) : JobStep;

    /// <summary>Pauses before the next decision.</summary>
    /// <param name="Until">When the next attempt is due; null if the schedule has no more runs.</param>
    /// <param name="Pause">How long to pause.</param>
    /// <param name="Lagging">
    /// Which clock, the instance's or the cluster's, is behind, if the attempt is already due according to the other.
    /// </param>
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

/// <summary>Readings of two wall clocks: that of this application instance, and that of the Quorate cluster's leader.</summary>
internal readonly record struct JobClocks(DateTimeOffset Instance, DateTimeOffset Ensemble)
{
    /// <summary>The earlier of the two clock readings, so that one fast clock cannot make a run start early.</summary>
    public DateTimeOffset Now => Instance < Ensemble ? Instance : Ensemble;
}
