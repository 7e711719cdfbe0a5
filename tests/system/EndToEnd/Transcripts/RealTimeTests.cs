using Quorate.Tests.Transcripts;

namespace Quorate.Tests.EndToEnd.Transcripts;

/// <summary>Tests that a real-time transcript replay reports a wrong reply if it ran on schedule, and retries if it lagged.</summary>
public sealed class RealTimeTests
{
    [Theory]
    [InlineData(0, false)]
    [InlineData(400, false)]
    [InlineData(2000, true)]
    public void A_mismatch_is_reported_unless_the_replay_lagged(int lateMilliseconds, bool isPlayedAgain)
    {
        var transcript = TranscriptFiles.Load("create_basic");
        var target = new WrongAtFirst(transcript, TimeSpan.FromMilliseconds(lateMilliseconds));
        Assert.Equal(isPlayedAgain, RealTime.Replay(target, transcript) is null);
    }

    [Fact]
    public void A_lagging_replay_that_keeps_failing_is_retried_only_a_limited_number_of_times()
    {
        var transcript = TranscriptFiles.Load("create_basic");
        var target = new WrongAtFirst(transcript, TimeSpan.FromSeconds(2)) { IsWrongForEver = true };
        Assert.Contains("times too late", RealTime.Replay(target, transcript), StringComparison.Ordinal);
    }

    /// <summary>
    /// A fake server that replies as recorded in the transcript, but corrupts the last reply of the first replay. It advances its clock to
    /// make the replay appear to lag.
    /// </summary>
    private sealed class WrongAtFirst(Transcript transcript, TimeSpan late) : ITranscriptTarget
    {
        /// <summary>Each replay opens three connections: one for setup, one for the transcript itself, and one for cleanup.</summary>
        private const int ConnectionsOfAPlaying = 3;

        private RecordedTarget _target = new(transcript);
        private int _opened;

        public bool IsWrongForEver { get; init; }

        public DateTimeOffset Clock => _target.Clock + (_opened % ConnectionsOfAPlaying == 2 ? late : TimeSpan.Zero);

        public ITranscriptConnection Open()
        {
            if (_opened % ConnectionsOfAPlaying == 0)
                _target = new(IsWrongForEver || _opened == 0 ? Wrong() : transcript);
            _opened++;
            return _target.Open();
        }

        public void Sleep(TimeSpan time)
        {
        }

        private Transcript Wrong()
        {
            var events = transcript.Events.ToArray();
            var at = Array.FindLastIndex(events, static step => step is ReceiveEvent);
            var reply = ((ReceiveEvent)events[at]).Frames[0];
            var bytes = reply.Bytes.ToArray();
            bytes[4] ^= 1;   // corrupt the reply's xid
            events[at] = ((ReceiveEvent)events[at]) with { Frames = [reply with { Bytes = bytes }] };
            return transcript with { Events = events };
        }
    }
}
