namespace Quorate;

/// <summary>Work that runs on a schedule, on one instance of an application. Add it with <c>services.AddScheduledJob</c>.</summary>
public interface IScheduledJob
{
    /// <summary>
    /// Does the work of one run. The run is complete if this method returns before its token is cancelled. Otherwise the run is repeated,
    /// possibly on another instance, so the work must be idempotent.
    /// </summary>
    /// <param name="run">The due time and the leadership.</param>
    /// <param name="cancellationToken">
    /// Cancelled before the leadership ends, at the timeout of the job, and when the host stops. After a process pause it can be late.
    /// </param>
    ValueTask RunAsync(ScheduledRun run, CancellationToken cancellationToken);
}

/// <summary>A run of an <see cref="IScheduledJob"/>.</summary>
/// <param name="DueTime">
/// When the run was due, with the offset of the job's time zone. All attempts of a run have the same value, so use it as the key for
/// idempotence.
/// </param>
/// <param name="Leadership">The lease. Send its fencing token with each change that an earlier attempt must not make.</param>
/// <param name="Attempt">The number of this attempt, from 1. Earlier attempts have failed or were interrupted.</param>
public sealed record ScheduledRun(DateTimeOffset DueTime, Leadership Leadership, int Attempt = 1);
