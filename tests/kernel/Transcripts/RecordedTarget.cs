using System.Buffers.Binary;

namespace Quorate.Tests.Transcripts;

/// <summary>
/// A fake server for testing the replayer itself. It plays back the replies of a transcript regardless of the requests, so a replay must
/// pass unless the test has altered a reply.
/// </summary>
internal sealed class RecordedTarget : ITranscriptTarget
{
    private readonly Transcript _transcript;
    private readonly long _base;
    private int _opened;

    public RecordedTarget(Transcript transcript)
    {
        _transcript = transcript;
        var frames = transcript.Events.OfType<ReceiveEvent>().SelectMany(receive => receive.Frames).ToList();
        _base = Masked(frames, "Z") is var (zxid, symbol) ? zxid - long.Parse(symbol.AsSpan(1), provider: null) : 1;
        Clock = DateTimeOffset.FromUnixTimeMilliseconds(Masked(frames, "T")?.Value ?? 0);
    }

    public DateTimeOffset Clock { get; }

    /// <summary>
    /// Opens the next connection. The replayer first opens one connection for setup, then the scenario's recorded connections, and finally
    /// those for cleanup.
    /// </summary>
    public ITranscriptConnection Open()
    {
        var number = _opened++ - 1;
        var own = _transcript.Events.Where(step => step switch
        {
            ReceiveEvent receive => receive.Connection == number,
            ReceiveRawEvent raw => raw.Connection == number,
            _ => false,
        });
        var known = _transcript.Events.OfType<OpenEvent>().Any(open => open.Connection == number);
        return known ? new Recorded(new(own)) : new Control(_base);
    }

    public void Sleep(TimeSpan time)
    {
    }

    private static (long Value, string Symbol)? Masked(List<ExpectedFrame> frames, string kind)
    {
        foreach (var frame in frames)
            foreach (var mask in frame.Masks)
                if (mask.Symbol.StartsWith(kind, StringComparison.Ordinal))
                    return (BinaryPrimitives.ReadInt64BigEndian(frame.Bytes.AsSpan(mask.Offset)), mask.Symbol);
        return null;
    }

    private sealed class Recorded(Queue<TranscriptEvent> events) : ITranscriptConnection
    {
        private readonly Queue<byte[]> _group = new();

        public void Send(ReadOnlySpan<byte> bytes)
        {
        }

        public Arrival ReceiveFrame(TimeSpan timeout, out byte[] frame)
        {
            // If a replay stops early, its cleanup may be handed a recorded connection that the scenario never opened. So running out of
            // frames is not an error, and looks like a closed connection.
            if (_group.Count == 0 && events.TryDequeue(out var next) && next is ReceiveEvent receive)
                foreach (var one in receive.Frames.Reverse())
                    _group.Enqueue(one.Bytes);
            return _group.TryDequeue(out frame!) ? Arrival.Frame : Arrival.Closed;
        }

        public Arrival ReceiveUntilClosed(TimeSpan timeout, out byte[] bytes)
        {
            bytes = events.TryDequeue(out var next) ? ((ReceiveRawEvent)next).Bytes : [];
            return Arrival.Closed;
        }

        public void Dispose()
        {
        }
    }

    /// <summary>
    /// A fake connection for the replayer's setup and cleanup. It accepts any session, lists no children, and answers every request with
    /// success and the given zxid.
    /// </summary>
    private sealed class Control(long zxid) : ITranscriptConnection
    {
        private byte[] _answer = [];

        public void Send(ReadOnlySpan<byte> bytes)
        {
            var (xid, operation) = (BinaryPrimitives.ReadInt32BigEndian(bytes[4..]), BinaryPrimitives.ReadInt32BigEndian(bytes[8..]));
            var connects = _answer.Length == 0;
            _answer = connects
                ? new JuteBytes().Int(0).Int(10_000).Long(1).Buffer(new byte[16]).Bool(false).ToFrame()
                : new JuteBytes().Int(xid).Long(zxid).Int(0).Raw(operation == 8 ? new byte[4] : []).ToFrame();
        }

        public Arrival ReceiveFrame(TimeSpan timeout, out byte[] frame)
        {
            frame = _answer;
            return Arrival.Frame;
        }

        public Arrival ReceiveUntilClosed(TimeSpan timeout, out byte[] bytes)
        {
            bytes = [];
            return Arrival.Closed;
        }

        public void Dispose()
        {
        }
    }
}
