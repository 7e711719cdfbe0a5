using CsCheck;

namespace Quorate.Tests.Transcripts;

/// <summary>
/// Tests the transcript replayer against a fake server: it must accept the recorded replies, and report any altered ones.
/// </summary>
public sealed class ReplayerTests
{
    /// <summary>Identifies the byte of a recorded frame that a test alters.</summary>
    private readonly record struct Place(string Scenario, int Event, int Frame, int Offset);

    private static readonly string[] AllNames = [.. TranscriptFiles.Recorded.Select(row => row.Data)];

    private static readonly Gen<(Place Place, byte Change)> Flips =
        from name in Gen.OneOf(AllNames)
        let events = TranscriptFiles.Load(name).Events
        let receives = Enumerable.Range(0, events.Count).Where(at => events[at] is ReceiveEvent).ToArray()
        where receives.Length > 0
        from at in Gen.OneOf(receives)
        from frame in Gen.Int[0, ((ReceiveEvent)events[at]).Frames.Length - 1]
        let expected = ((ReceiveEvent)events[at]).Frames[frame]
        from offset in Gen.Int[4, expected.Bytes.Length - 1]
        where !expected.Masks.Any(mask => mask.Offset <= offset && offset < mask.Offset + mask.Length)
        from change in Gen.Byte[1, 255]
        select (new Place(name, at, frame, offset), change);

    [Theory]
    [MemberData(nameof(TranscriptFiles.Recorded), MemberType = typeof(TranscriptFiles))]
    public void The_replayer_accepts_a_server_that_replies_exactly_as_recorded(string scenario)
    {
        var transcript = TranscriptFiles.Load(scenario);
        Assert.Null(new Replayer(new RecordedTarget(transcript)).Replay(transcript));
    }

    [Fact]
    public void The_replayer_reports_any_altered_byte_outside_the_fields_that_vary_between_runs() => Flips.Sample(flip =>
    {
        var transcript = TranscriptFiles.Load(flip.Place.Scenario);
        var mangled = With(transcript, flip.Place, bytes => bytes[flip.Place.Offset] ^= flip.Change);
        return new Replayer(new RecordedTarget(mangled)).Replay(transcript) is not null;
    });

    [Theory]
    [InlineData("S0", "create_ephemeral")]
    [InlineData("Z+3", "create_basic")]
    [InlineData("T(Z+3)", "create_basic")]
    public void The_replayer_reports_an_inconsistent_session_id_zxid_or_timestamp(string symbol, string scenario)
    {
        var transcript = TranscriptFiles.Load(scenario);
        // Alter the placeholder's last occurrence. The first one may bind its value, in which case any value is accepted there.
        var (at, frame, mask) = Uses(transcript, symbol).Last();
        var mangled = With(transcript, new(scenario, at, frame, mask.Offset), bytes => bytes[mask.Offset + 7] ^= 0x40);
        Assert.Contains(scenario, new Replayer(new RecordedTarget(mangled)).Replay(transcript), StringComparison.Ordinal);
    }

    private static IEnumerable<(int Event, int Frame, Span Mask)> Uses(Transcript transcript, string symbol) =>
        from at in Enumerable.Range(0, transcript.Events.Count)
        where transcript.Events[at] is ReceiveEvent
        from frame in Enumerable.Range(0, ((ReceiveEvent)transcript.Events[at]).Frames.Length)
        from mask in ((ReceiveEvent)transcript.Events[at]).Frames[frame].Masks
        where mask.Symbol == symbol
        select (at, frame, mask);

    private static Transcript With(Transcript transcript, Place place, Action<byte[]> change)
    {
        var events = transcript.Events.ToArray();
        var receive = (ReceiveEvent)events[place.Event];
        var frames = receive.Frames.ToArray();
        var bytes = frames[place.Frame].Bytes.ToArray();
        change(bytes);
        frames[place.Frame] = frames[place.Frame] with { Bytes = bytes };
        events[place.Event] = receive with { Frames = frames };
        return transcript with { Events = events };
    }
}
