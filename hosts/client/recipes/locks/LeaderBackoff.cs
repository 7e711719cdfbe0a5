namespace Quorate;

/// <summary>The backoff of a candidate whose work has failed or returned early. It doubles with each such failure in a row.</summary>
/// <param name="Failures">The number of failures in a row.</param>
/// <param name="Timestamp">When the last one happened.</param>
internal sealed record LeaderBackoff(int Failures, long Timestamp)
{
    public static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(32);

    /// <summary>How long the candidate waits before it rejoins the election.</summary>
    public TimeSpan Pause => TimeSpan.FromTicks(Math.Min(FirstPause.Ticks << Math.Min(Failures - 1, 16), LongestPause.Ticks));

    /// <summary>Returns the backoff for a failure that happens now.</summary>
    public static LeaderBackoff After(LeaderBackoff? previous, TimeProvider time) =>
        new(previous is not null && previous.IsRecent(time) ? previous.Failures + 1 : 1, time.GetTimestamp());

    /// <summary>Returns false once the candidate has led or waited for a while without another failure.</summary>
    public bool IsRecent(TimeProvider time) => time.GetElapsedTime(Timestamp) < Pause + LongestPause;
}
