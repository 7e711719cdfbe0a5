namespace Quorate;

/// <summary>Defines work that runs on a schedule, on one application instance. Register it with <c>services.AddScheduledJob</c>.</summary>
public interface IScheduledJob
{
    /// <summary>
    /// Executes one run. The run is complete if this method returns before the leadership's <see cref="Lease.CancellationToken"/> is
    /// cancelled. Otherwise, the run is retried, possibly on another instance, so the work must be idempotent.
    /// </summary>
    /// <param name="run">The due time and the leadership.</param>
    ValueTask RunAsync(ScheduledRun run);
}

/// <summary>Represents a run of an <see cref="IScheduledJob"/>.</summary>
/// <param name="DueTime">
/// The scheduled time, in the job's time zone. It is the same for every attempt of a run, so use it as the idempotency key.
/// </param>
/// <param name="Leadership">
/// The lease. Pass its cancellation token, which is also cancelled when the job times out, to every call that waits. Include its fencing
/// token with every change that an earlier attempt must not make.
/// </param>
/// <param name="Attempt">The attempt number, starting at 1. Any earlier attempts failed or were interrupted.</param>
public sealed record ScheduledRun(DateTimeOffset DueTime, Leadership Leadership, int Attempt = 1);
