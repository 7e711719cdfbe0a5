namespace Quorate.Kernel.Clients;

/// <summary>Recognizes requests that set or remove a watch, and updates the client's watch table from their replies.</summary>
internal static class WatchRequests
{
    public static bool SetsOrClears(OpCode op, ReadOnlySpan<byte> record) => op switch
    {
        OpCode.GetData or OpCode.Exists or OpCode.GetChildren or OpCode.GetChildren2 => AsksToWatch(record),
        OpCode.AddWatch or OpCode.RemoveWatches => true,
        _ => false,
    };

    /// <summary>Updates the table from a reply. A watch is added only if the server has set it.</summary>
    public static void Answered(ClientWatchTable watches, OpCode op, ReadOnlySpan<byte> record, ErrorCode error)
    {
        var reader = new JuteReader(record);
        if (op is OpCode.AddWatch or OpCode.RemoveWatches)
        {
            var request = PathIntRequest.Read(ref reader);
            if (op == OpCode.RemoveWatches && error is ErrorCode.Ok or ErrorCode.NoWatcher)
                watches.Remove(request.Path, KindsOf((WatcherType)request.Value));
            else if (op == OpCode.AddWatch && error == ErrorCode.Ok)
                watches.Add(request.Path, KindOf((AddWatchMode)request.Value));
            return;
        }
        var kind = KindSetBy(op, error);
        if (kind != ClientWatchKinds.None)
            watches.Add(ReadRequest.Read(ref reader).Path, kind);
    }

    /// <summary>
    /// Returns the kind of one-shot watch that the server set for a read with the watch flag, given the reply's error code.
    /// </summary>
    public static ClientWatchKinds KindSetBy(OpCode op, ErrorCode error) => op switch
    {
        OpCode.Exists when error == ErrorCode.NoNode => ClientWatchKinds.Exist,
        _ when error != ErrorCode.Ok => ClientWatchKinds.None,
        OpCode.Exists or OpCode.GetData => ClientWatchKinds.Data,
        _ => ClientWatchKinds.Child,
    };

    private static ClientWatchKinds KindOf(AddWatchMode mode) =>
        mode == AddWatchMode.Recursive ? ClientWatchKinds.Recursive : ClientWatchKinds.Persistent;

    private static bool AsksToWatch(ReadOnlySpan<byte> record)
    {
        var reader = new JuteReader(record);
        return ReadRequest.Read(ref reader).Watch;
    }

    public static ClientWatchKinds KindsOf(WatcherType type) => type switch
    {
        WatcherType.Children => ClientWatchKinds.Child,
        WatcherType.Data => ClientWatchKinds.Data | ClientWatchKinds.Exist,
        WatcherType.Persistent => ClientWatchKinds.Persistent,
        WatcherType.Recursive => ClientWatchKinds.Recursive,
        _ => (ClientWatchKinds)byte.MaxValue,
    };
}
