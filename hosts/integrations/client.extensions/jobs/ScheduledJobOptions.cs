namespace Quorate;

/// <summary>Provides options for a scheduled job. Use the same options on all instances.</summary>
public sealed class ScheduledJobOptions
{
    /// <summary>The upper limit for the timeout and retry delay options: the longest delay that .NET timers support.</summary>
    private static readonly TimeSpan LongestSpan = TimeSpan.FromDays(49);

    /// <summary>Gets or sets the schedule's time zone. The default is UTC.</summary>
    public TimeZoneInfo TimeZone { get; set; } = TimeZoneInfo.Utc;

    /// <summary>
    /// Gets or sets how many of the most recent missed runs to backfill, oldest first. Older runs are skipped. The default is 1.
    /// </summary>
    public int CatchUpLimit { get; set; } = 1;

    /// <summary>
    /// Gets or sets the time after which an attempt is cancelled and counts as failed, or <see langword="null"/> for no limit.
    /// </summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>
    /// Gets or sets the initial retry delay for a failed run, which doubles after each subsequent failure. The default is 10 seconds.
    /// </summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or sets the maximum retry delay. The default is 15 minutes.</summary>
    public TimeSpan MaxRetryDelay { get; set; } = TimeSpan.FromMinutes(15);

    /// <summary>
    /// Gets or sets the number of failures after which a run is abandoned, or <see langword="null"/> for no limit. Attempts with no
    /// recorded outcome, for example because of a crash, count as failures starting with the fourth.
    /// </summary>
    public int? MaxFailures { get; set; }

    /// <summary>
    /// Gets or sets a value indicating whether a failing run blocks later runs. By default, it is abandoned when the next run is due.
    /// </summary>
    public bool FailureBlocksLaterRuns { get; set; }

    /// <summary>Gets or sets the service key of a keyed connection, or <see langword="null"/> for the default connection.</summary>
    public string? ConnectionKey { get; set; }

    /// <summary>Gets or sets the job's election options.</summary>
    public LeaseOptions? Lease { get; set; }

    /// <summary>
    /// Gets or sets the name of an application health check. The instance does not run the job while the check reports unhealthy.
    /// </summary>
    public string? HealthCheck { get; set; }

    /// <summary>Returns what is wrong with the options, as a sentence; null if they are valid.</summary>
    internal string? FindFault()
    {
        if (TimeZone is null)
            return "TimeZone is null: it must be a time zone, such as TimeZoneInfo.Utc.";
        if (CatchUpLimit < 1)
            return $"CatchUpLimit is {CatchUpLimit}: it must be at least 1.";
        if (MaxFailures < 1)
            return $"MaxFailures is {MaxFailures}: it must be at least 1, or null for no limit.";
        if (Timeout is { } timeout && !IsValid(timeout))
            return $"Timeout is {timeout}: it must be positive and at most 49 days, or null for no limit.";
        if (!IsValid(RetryDelay))
            return $"RetryDelay is {RetryDelay}: it must be positive and at most 49 days.";
        if (!IsValid(MaxRetryDelay) || MaxRetryDelay < RetryDelay)
            return $"MaxRetryDelay is {MaxRetryDelay}: it must be at least RetryDelay ({RetryDelay}) and at most 49 days.";
        return null;
    }

    private static bool IsValid(TimeSpan span) => span > TimeSpan.Zero && span <= LongestSpan;
}
