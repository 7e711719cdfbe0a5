namespace Quorate;

/// <summary>Defines work that runs on a schedule, on one application instance. Register it with <c>services.AddScheduledJob</c>.</summary>
public interface IScheduledJob
{
    /// <summary>
    /// Executes one run. The run is complete if this method returns before its token is cancelled. Otherwise, the run is retried, possibly
    /// on another instance, so the work must be idempotent.
    /// </summary>
    /// <param name="run">The due time and the leadership.</param>
    /// <param name="cancellationToken">
    /// A token that is cancelled before leadership ends, when the job times out, or when the host shuts down. A process pause can delay
    /// cancellation.
    /// </param>
    ValueTask RunAsync(ScheduledRun run, CancellationToken cancellationToken);
}

/// <summary>Represents a run of an <see cref="IScheduledJob"/>.</summary>
/// <param name="DueTime">
/// The scheduled time, in the job's time zone. It is the same for every attempt of a run, so use it as the idempotency key.
/// </param>
/// <param name="Leadership">The lease. Include its fencing token with every change that an earlier attempt must not make.</param>
/// <param name="Attempt">The attempt number, starting at 1. Any earlier attempts failed or were interrupted.</param>
public sealed record ScheduledRun(DateTimeOffset DueTime, Leadership Leadership, int Attempt = 1);
