namespace Quorate;

/// <summary>Options of a scheduled job. Give all instances the same options.</summary>
public sealed class ScheduledJobOptions
{
    /// <summary>The timers of .NET count no more than 49 days.</summary>
    private static readonly TimeSpan LongestSpan = TimeSpan.FromDays(49);

    /// <summary>The time zone of the schedule; UTC by default.</summary>
    public TimeZoneInfo TimeZone { get; set; } = TimeZoneInfo.Utc;

    /// <summary>How many of the latest missed runs are made up, oldest first; 1 by default. Older runs are skipped.</summary>
    public int CatchUpLimit { get; set; } = 1;

    /// <summary>The time after which an attempt is cancelled and counts as failed; null for no limit.</summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>The pause after the first failure of a run; 10 s by default. It doubles with each further failure.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>The longest pause after a failure; 15 minutes by default.</summary>
    public TimeSpan MaxRetryDelay { get; set; } = TimeSpan.FromMinutes(15);

    /// <summary>
    /// The number of failures after which a run is given up; null for no limit. Attempts that end without a recorded outcome, as in a
    /// crash, are failures from the fourth on.
    /// </summary>
    public int? MaxFailures { get; set; }

    /// <summary>Whether later runs wait for a run that fails. By default, such a run is given up when the next run is due.</summary>
    public bool FailureBlocksLaterRuns { get; set; }

    /// <summary>The key of a keyed connection; null for the default connection.</summary>
    public string? ConnectionKey { get; set; }

    /// <summary>The options of the job's election. Their access control list also protects the job's record.</summary>
    public LeaseOptions? Lease { get; set; }

    /// <summary>The name of a health check of the application. While it is unhealthy, the instance does not run the job.</summary>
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
            return $"Timeout is {timeout}: it must be more than zero and at most 49 days, or null for no limit.";
        if (!IsValid(RetryDelay))
            return $"RetryDelay is {RetryDelay}: it must be more than zero and at most 49 days.";
        if (!IsValid(MaxRetryDelay) || MaxRetryDelay < RetryDelay)
            return $"MaxRetryDelay is {MaxRetryDelay}: it must be at least RetryDelay ({RetryDelay}) and at most 49 days.";
        return null;
    }

    private static bool IsValid(TimeSpan span) => span > TimeSpan.Zero && span <= LongestSpan;
}
