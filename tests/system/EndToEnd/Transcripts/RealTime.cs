using Quorate.Tests.Transcripts;

namespace Quorate.Tests.EndToEnd.Transcripts;

/// <summary>
/// Replays transcripts in real time. In some of them, sessions last one second. On a slow machine they expire too early, which says nothing
/// about the server. The expected time of each event comes from virtual time.
/// </summary>
internal static class RealTime
{
    /// <summary>The largest lag that cannot make a session expire early.</summary>
    private static readonly TimeSpan Late = TimeSpan.FromMilliseconds(500);

    private const int PlayingsMax = 10;

    /// <summary>Returns the first mismatch, or null. Retries if the replay lagged enough to explain the mismatch.</summary>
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

    /// <summary>Returns when the given number of events completes in virtual time, where there is no lag.</summary>
    private static TimeSpan Due(Transcript transcript, int events)
    {
        using var kernel = new MemoryTarget(KernelTranscriptTests.Recorded);
        var ended = new Replayer(kernel).Play(transcript).Ended;
        return ended[Math.Min(events, ended.Count) - 1];
    }
}
