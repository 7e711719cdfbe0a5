using Quorate.Tests.Transcripts;

namespace Quorate.Tests.EndToEnd.Transcripts;

/// <summary>
/// Replays recorded ZooKeeper conversations in real time, and retries replays that fail only because the machine is slow. Some transcripts
/// use one-second sessions, which expire early if the replay lags. Lag is measured against the same replay in virtual time.
/// </summary>
internal static class RealTime
{
    /// <summary>How far a replay may fall behind schedule without any risk that a session expires early.</summary>
    private static readonly TimeSpan Late = TimeSpan.FromMilliseconds(500);

    private const int PlayingsMax = 10;

    /// <summary>
    /// Replays the transcript, and returns the first reply that differs from the recording, or null. Retries if the replay ran so far
    /// behind schedule that a session may have expired early.
    /// </summary>
    public static string? Replay(ITranscriptTarget target, Transcript transcript)
    {
        for (var playings = 1; ; playings++)
        {
            var (difference, ended) = new Replayer(target).Play(transcript);
            if (difference is null)
                return null;
            var lateness = ended[^1] - Due(transcript, ended.Count);
            if (lateness <= Late)
                return difference;
            if (playings == PlayingsMax)
                return $"{PlayingsMax} times too late, at last by {lateness}: {difference}";
        }
    }

    /// <summary>
    /// Returns how long the first <paramref name="events"/> events of the transcript take without any lag, by replaying it in virtual time.
    /// </summary>
    private static TimeSpan Due(Transcript transcript, int events)
    {
        using var kernel = new MemoryTarget(KernelTranscriptTests.Recorded);
        var ended = new Replayer(kernel).Play(transcript).Ended;
        return ended[Math.Min(events, ended.Count) - 1];
    }
}
