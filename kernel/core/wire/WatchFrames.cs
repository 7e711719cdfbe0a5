namespace Quorate.Kernel.Wire;

/// <summary>The frame of a watch event (docs/protocol.md#notifications).</summary>
internal static class Notification
{
    /// <summary>The xid of every notification.</summary>
    public const int Xid = -1;

    private const int SyncConnected = 3;

    /// <summary>
    /// Writes a notification frame. <paramref name="zxid"/> is the zxid of the triggering change, or −1 for a missed event that is
    /// delivered after a reconnect.
    /// </summary>
    public static void Write(JuteWriter writer, WatchEvent what, ReadOnlySpan<byte> path, Zxid zxid)
    {
        var frame = writer.BeginFrame();
        ReplyHeader.Write(writer, Xid, zxid, ErrorCode.Ok);
        writer.Int((int)what);
        writer.Int(SyncConnected);
        EchoedText.Write(writer, path, isNull: false);
        writer.EndFrame(frame);
    }
}

/// <summary>A watch event, as read by the client.</summary>
internal readonly ref struct NotificationView
{
    public WatchEvent Event { get; private init; }
    public ReadOnlySpan<byte> Path { get; private init; }

    public static NotificationView Read(scoped ref JuteReader reader)
    {
        var what = (WatchEvent)reader.Int();
        reader.Int();   // the session state, always SyncConnected
        return new() { Event = what, Path = reader.NonNull() };
    }
}

/// <summary>
/// The body of a setWatches or setWatches2 request, with which a client re-registers its watches after a reconnect
/// (docs/protocol.md#setwatches).
/// </summary>
internal readonly ref struct SetWatchesRequest
{
    /// <summary>The xid that clients use for the request.</summary>
    public const int Xid = -8;

    /// <summary>The newest zxid that the client had seen.</summary>
    public Zxid RelativeZxid { get; private init; }
    /// <summary>Watches set by getData and by exists on an existing znode.</summary>
    public PathList Data { get; private init; }
    /// <summary>Watches set by exists on a missing znode.</summary>
    public PathList Exist { get; private init; }
    /// <summary>Watches set by getChildren.</summary>
    public PathList Child { get; private init; }
    /// <summary>Persistent watches; only in setWatches2.</summary>
    public PathList Persistent { get; private init; }
    /// <summary>Persistent recursive watches; only in setWatches2.</summary>
    public PathList Recursive { get; private init; }

    /// <summary>Decodes the record. Fails if a list is null.</summary>
    public static SetWatchesRequest Read(scoped ref JuteReader reader, OpCode op) => new()
    {
        RelativeZxid = new(reader.Long()),
        Data = PathList.Read(ref reader),
        Exist = PathList.Read(ref reader),
        Child = PathList.Read(ref reader),
        Persistent = op == OpCode.SetWatches2 ? PathList.Read(ref reader) : default,
        Recursive = op == OpCode.SetWatches2 ? PathList.Read(ref reader) : default,
    };
}

/// <summary>An encoded vector of paths, as a view of the frame.</summary>
internal readonly ref struct PathList(ReadOnlySpan<byte> elements, int count)
{
    private readonly ReadOnlySpan<byte> _elements = elements;

    public int Count => count;

    /// <summary>Reads a list and checks that it is complete. Fails if the list or a path is null.</summary>
    public static PathList Read(scoped ref JuteReader reader)
    {
        var count = reader.Count(out var isNull);
        if (isNull)
            reader.Fail();
        var elements = reader.Rest;
        var start = reader.Position;
        for (var i = 0; i < count && !reader.Failed; i++)
            reader.NonNull();
        return reader.Failed ? default : new(elements[..(reader.Position - start)], count);
    }

    /// <summary>Enumerates the paths in order.</summary>
    public Enumerator GetEnumerator() => new(_elements, Count);

    public ref struct Enumerator(ReadOnlySpan<byte> elements, int count)
    {
        private JuteReader _reader = new(elements);
        private int _left = count;

        public ReadOnlySpan<byte> Current { get; private set; }

        public bool MoveNext()
        {
            if (_left == 0)
                return false;
            _left--;
            Current = _reader.Buffer(out _);
            return true;
        }
    }
}
