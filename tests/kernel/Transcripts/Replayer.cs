using System.Globalization;
using System.Text.Json.Nodes;

namespace Quorate.Tests.Transcripts;

/// <summary>The result of a replay.</summary>
/// <param name="Difference">The first difference, with its line, or null.</param>
/// <param name="Ended">
/// The time at which each event finished, relative to the start of the replay. The replay stops at the first difference.
/// </param>
internal sealed record Playing(string? Difference, IReadOnlyList<TimeSpan> Ended);

/// <summary>Replays a transcript on a server and reports differences.</summary>
internal sealed class Replayer(ITranscriptTarget target)
{
    /// <summary>
    /// How long to wait for an expected frame or disconnect. Even scenarios that wait for a session to expire need much less.
    /// </summary>
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(12);

    /// <summary>
    /// Replays the given transcript. Returns the first difference from the recording, with its line number, or null if there is none.
    /// </summary>
    public string? Replay(Transcript transcript) => Play(transcript).Difference;

    /// <summary>Replays a transcript to its end or to the first difference.</summary>
    public Playing Play(Transcript transcript)
    {
        var symbols = new RunSymbols(ControlSession.Prepare(target));
        var run = new Run(target, symbols);
        try
        {
            return run.Play(transcript);
        }
        finally
        {
            run.CloseAll();
            ControlSession.Finish(target, symbols);
        }
    }

    /// <summary>Holds the open connections of one replay, and executes the transcript's events.</summary>
    private sealed class Run(ITranscriptTarget target, RunSymbols symbols)
    {
        private readonly SortedDictionary<int, ITranscriptConnection> _connections = [];

        public Playing Play(Transcript transcript)
        {
            var (note, start, ended) = ("", target.Clock, new List<TimeSpan>());
            foreach (var step in transcript.Events)
            {
                var difference = Difference(step);
                ended.Add(target.Clock - start);
                if (difference is not null)
                {
                    var where = string.Create(CultureInfo.InvariantCulture, $"{transcript.Name} line {step.Line} (after: {note})");
                    return new($"{where}: {difference}", ended);
                }
                if (step is SendEvent send)
                    note = send.Note;
            }
            return new(null, ended);
        }

        public void CloseAll()
        {
            foreach (var connection in _connections.Values)
                connection.Dispose();
        }

        private string? Difference(TranscriptEvent step)
        {
            switch (step)
            {
                case SleepEvent sleep:
                    target.Sleep(sleep.Time);
                    return null;
                case OpenEvent open:
                    _connections[open.Connection] = target.Open();
                    return null;
                case CloseEvent close:
                    _connections[close.Connection].Dispose();
                    return null;
                case SendEvent send:
                    _connections[send.Connection].Send(Substituted(send));
                    return null;
                case ReceiveEvent receive:
                    return Receive(_connections[receive.Connection], receive.Frames);
                case ReceiveRawEvent raw:
                    return ReceiveRaw(_connections[raw.Connection], raw.Bytes);
                case ClosedEvent closed:
                    return ExpectClosed(_connections[closed.Connection]);
                default:
                    throw new InvalidDataException($"unknown event {step}");
            }
        }

        private byte[] Substituted(SendEvent send)
        {
            var bytes = send.Bytes.ToArray();
            foreach (var (offset, length, symbol) in send.Substitutes)
            {
                var value = symbols.Value(symbol);
                if (value.Length != length)
                    throw new InvalidDataException($"{symbol} is {value.Length} bytes long, not {length}");
                value.CopyTo(bytes, offset);
            }
            return bytes;
        }

        /// <summary>Receives the expected frames in any order. Each received frame must match a different expected one.</summary>
        private string? Receive(ITranscriptConnection connection, ExpectedFrame[] expected)
        {
            var left = expected.ToList();
            while (left.Count > 0)
            {
                var arrival = connection.ReceiveFrame(TestTimeout, out var frame);
                if (arrival != Arrival.Frame)
                    return $"{(arrival == Arrival.Closed ? "closed by the server" : "nothing received")}; expected {Texts(left)}";
                if (left.Count == 1)
                {
                    if (Mismatch(left[0], frame) is { } mismatch)
                        return mismatch;
                    return null;
                }
                if (left.Find(one => Mismatch(one, frame) is null) is not { } match)
                    return $"frame {Hex.Format(frame)} is none of {Texts(left)}";
                left.Remove(match);
            }
            return null;
        }

        private static string Texts(List<ExpectedFrame> frames) => string.Join("; ", frames.Select(frame => PlainJson.Text(frame.Meaning)));

        private string? Mismatch(ExpectedFrame expected, byte[] frame)
        {
            JsonObject meaning;
            try
            {
                meaning = FrameMeaning.Of(frame, expected.Kind, symbols, target.Clock);
            }
            catch (InvalidDataException problem)
            {
                return $"undecodable frame ({problem.Message}): {Hex.Format(frame)}; expected {PlainJson.Text(expected.Meaning)}";
            }
            if (PlainJson.Text(meaning) is var got && PlainJson.Text(expected.Meaning) is var want && got != want)
                return $"\n  expected {want}\n  got      {got}";
            return MaskedMismatch(expected, frame);
        }

        /// <summary>
        /// Compares the raw bytes of two frames, except for the fields that vary between runs. Comparing only the decoded values could miss
        /// encoding errors, such as a wrong length.
        /// </summary>
        private static string? MaskedMismatch(ExpectedFrame expected, byte[] frame)
        {
            var (want, got) = (expected.Bytes.ToArray(), frame.ToArray());
            if (want.Length == got.Length)
            {
                foreach (var mask in expected.Masks)
                {
                    want.AsSpan(mask.Offset, mask.Length).Clear();
                    got.AsSpan(mask.Offset, mask.Length).Clear();
                }
                if (want.AsSpan().SequenceEqual(got))
                    return null;
            }
            return $"bytes differ outside the masks:\n  expected {Hex.Format(want)}\n  got      {Hex.Format(got)}";
        }

        private static string? ReceiveRaw(ITranscriptConnection connection, byte[] expected)
        {
            if (connection.ReceiveUntilClosed(TestTimeout, out var bytes) != Arrival.Closed)
                return "connection still open";
            return bytes.AsSpan().SequenceEqual(expected) ? null : $"\n  expected {Hex.Format(expected)}\n  got      {Hex.Format(bytes)}";
        }

        private static string? ExpectClosed(ITranscriptConnection connection)
        {
            if (connection.ReceiveUntilClosed(TestTimeout, out var bytes) != Arrival.Closed)
                return "connection still open, expected it to be closed";
            if (bytes.Length > 0)
                return $"data before the close: {Hex.Format(bytes)}";
            connection.Dispose();
            return null;
        }
    }
}
