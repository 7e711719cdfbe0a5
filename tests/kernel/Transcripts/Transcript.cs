using System.Text.Json.Nodes;

namespace Quorate.Tests.Transcripts;

/// <summary>
/// A recorded conversation with ZooKeeper: the bytes sent and received, in order, with placeholders for the fields that differ between
/// runs.
/// </summary>
internal sealed record Transcript(string Name, string About, IReadOnlyList<TranscriptEvent> Events)
{
    public static Transcript Load(string file) => Parse(File.ReadAllLines(file));

    public static Transcript Parse(IReadOnlyList<string> lines)
    {
        var head = JsonNode.Parse(lines[0])!;
        if ((int)head["format"]! != 1)
            throw new InvalidDataException($"format {head["format"]} of {head["scenario"]} is not known");
        // Line numbers start at 1, and the first line is the header.
        var events = lines.Skip(1).Select((line, index) => ParseEvent(index + 2, JsonNode.Parse(line)!.AsObject()));
        return new((string)head["scenario"]!, (string)head["about"]!, [.. events]);
    }

    private static TranscriptEvent ParseEvent(int line, JsonObject json)
    {
        if (json["sleep_ms"] is { } sleep)
            return new SleepEvent(line, TimeSpan.FromMilliseconds((int)sleep));
        var connection = (int)json["conn"]!;
        if (json["open"] is not null)
            return new OpenEvent(line, connection);
        if (json["close"] is not null)
            return new CloseEvent(line, connection);
        if (json["closed"] is not null)
            return new ClosedEvent(line, connection);
        if (json["send"] is { } send)
            return new SendEvent(line, connection, Hex.Parse((string)send!), (string)json["note"]!, Spans(json["subst"]));
        if (json["recv_raw"] is { } raw)
            return new ReceiveRawEvent(line, connection, Hex.Parse((string)raw!));
        if (json["recv_group"] is JsonArray group)
            return new ReceiveEvent(line, connection, [.. group.Select(one => ParseFrame(one!.AsObject()))]);
        return new ReceiveEvent(line, connection, [ParseFrame(json)]);
    }

    private static ExpectedFrame ParseFrame(JsonObject json) =>
        new(Hex.Parse((string)json["recv"]!), (string)json["as"]!, json["norm"]!.AsObject(), Spans(json["mask"]));

    private static Span[] Spans(JsonNode? spans) =>
        spans is null ? [] : [.. spans.AsArray().Select(span => new Span((int)span![0]!, (int)span[1]!, (string)span[2]!))];
}

/// <summary>
/// The bytes of a frame that hold a value known only at run time, such as a session id. The offset is measured from the start of the length
/// prefix.
/// </summary>
internal readonly record struct Span(int Offset, int Length, string Symbol);

/// <summary>
/// A recorded frame that the server must send: its raw bytes, its message type, its decoded JSON form, and the byte ranges that may differ
/// between runs.
/// </summary>
internal sealed record ExpectedFrame(byte[] Bytes, string Kind, JsonObject Meaning, Span[] Masks);

internal abstract record TranscriptEvent(int Line);

internal sealed record SleepEvent(int Line, TimeSpan Time) : TranscriptEvent(Line);

internal sealed record OpenEvent(int Line, int Connection) : TranscriptEvent(Line);

internal sealed record CloseEvent(int Line, int Connection) : TranscriptEvent(Line);

internal sealed record ClosedEvent(int Line, int Connection) : TranscriptEvent(Line);

internal sealed record SendEvent(int Line, int Connection, byte[] Bytes, string Note, Span[] Substitutes) : TranscriptEvent(Line);

/// <summary>A transcript step that expects one or more frames on a connection, in any order.</summary>
internal sealed record ReceiveEvent(int Line, int Connection, ExpectedFrame[] Frames) : TranscriptEvent(Line);

internal sealed record ReceiveRawEvent(int Line, int Connection, byte[] Bytes) : TranscriptEvent(Line);
