namespace Quorate.Simulation.Drawing;

/// <summary>
/// Produces the diagram labels of client messages. Messages must be passed in order, because a reply can be decoded only if its request is
/// known.
/// </summary>
internal sealed class ClientText
{
    private const int FramesMax = 6;

    private readonly Dictionary<(ulong Connection, int Xid), Request> _asked = [];

    /// <summary>Returns the diagram layer and the label of the given message.</summary>
    /// <param name="flight">The message.</param>
    /// <param name="isFromClient">Whether the client sent the message.</param>
    public (Layer Layer, string Text) Of(RecordedMessage flight, bool isFromClient)
    {
        if (flight.Frames.Length == 0)
            return (Layer.Connections, flight.Description ?? "");
        var layer = Layer.Heartbeats;
        var texts = new List<string>();
        var frames = new JuteReader(flight.Frames);
        var isFirst = flight.Description is not null;
        while (frames.NonNull() is var frame && !frames.Failed)
        {
            var (kind, text) = (isFirst, isFromClient) switch
            {
                (true, true) => Attach(frame),
                (true, false) => Attached(frame),
                (false, true) => Asked(flight.Connection, frame),
                _ => Answered(flight.Connection, frame),
            };
            isFirst = false;
            if (layer == Layer.Heartbeats || kind is Layer.Clients)
                layer = kind;
            texts.Add(text);
        }
        if (texts.Count > FramesMax)
            texts = [.. texts.Take(FramesMax), $"and {texts.Count - FramesMax} more"];
        return (layer, string.Join('\n', texts));
    }

    private static (Layer, string) Attach(ReadOnlySpan<byte> frame) => (Layer.Connections, !ConnectRequest.TryRead(frame, out var request)
        ? "a malformed ConnectRequest"
        : request.Session.Value == 0
            ? $"open a session with timeout {request.TimeoutMilliseconds} ms"
            : $"resume session {request.Session}, last zxid {request.LastZxidSeen}");

    private static (Layer, string) Attached(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        reader.Int();
        var timeout = reader.Int();
        return (Layer.Connections, timeout == 0 ? "session expired" : $"session 0x{reader.Long():x}, {timeout} ms");
    }

    private (Layer, string) Asked(ulong connection, ReadOnlySpan<byte> frame)
    {
        if (!RequestHeader.TryRead(frame, out var header, out var record))
            return (Layer.Clients, "a malformed request");
        var request = RequestReader.Read(header.Op, record);
        _asked[(connection, header.Xid)] = request;
        return header.Op == OpCode.Ping ? (Layer.Heartbeats, "ping") : (Layer.Clients, $"{request} (xid {header.Xid})");
    }

    private (Layer, string) Answered(ulong connection, ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        var (xid, zxid, error) = (reader.Int(), new Zxid(reader.Long()), (ErrorCode)reader.Int());
        if (xid == Notification.Xid)
        {
            var what = (WatchEvent)reader.Int();
            reader.Int();
            return (Layer.Watches, $"{what} {RequestReader.Text(reader.NonNull())} at {zxid}");
        }
        if (!_asked.Remove((connection, xid), out var request))
            return (Layer.Clients, $"{error} at {zxid} (xid {xid})");
        if (request.Op == OpCode.Ping)
            return (Layer.Heartbeats, "pong");
        return (Layer.Clients, AnswerReader.TryRead(request, zxid, error, reader.Rest, out var answer)
            ? $"{error} · {request} (xid {xid})\n{answer}"
            : $"{error} · {request} (xid {xid}), at {zxid}");
    }
}
