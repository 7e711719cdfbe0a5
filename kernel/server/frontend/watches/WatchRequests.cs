using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>The requests that read or change the watch table (docs/design/watches.md#watch-requests-in-read-order).</summary>
internal sealed class WatchRequests(
    WatchRegistry watches, WatchTable table, WatchReplay replay, Connections connections, Machine machine, ClientBudget budget)
{
    public WatchRegistry Watches => watches;

    public static bool Covers(OpCode op) => Operations.Of(op).Kind == OperationKind.Watches;

    public void Execute(Connection connection, int xid, OpCode op, ReadOnlySpan<byte> record, Effects effects)
    {
        var error = op switch
        {
            OpCode.AddWatch => Add(connection, record, effects),
            OpCode.CheckWatches or OpCode.RemoveWatches => CheckOrRemove(connection, op, record),
            _ => replay.Replay(connection, op, record, effects),
        };
        if (connection.IsGone)
            return;
        var start = effects.Writer.BeginFrame();
        ReplyHeader.Write(effects.Writer, xid, machine.Zxid, error);
        if (op == OpCode.AddWatch && error == ErrorCode.Ok)
            effects.Writer.Int((int)ErrorCode.Ok);
        effects.Writer.EndFrame(start);
        connections.Reply(connection, start, effects);
    }

    private ErrorCode Add(Connection connection, ReadOnlySpan<byte> record, Effects effects)
    {
        var reader = new JuteReader(record);
        var request = PathIntRequest.Read(ref reader);
        if (reader.Failed || request.PathIsNull || request.Value is not (0 or 1))
            return ErrorCode.MarshallingError;
        if (!budget.TryAdmitWatch(connection, request.Path, effects))
            return ErrorCode.SystemError;
        watches.Set(connection, request.Path, request.Value == 0 ? WatchKinds.Persistent : WatchKinds.Recursive, effects);
        return ErrorCode.Ok;
    }

    private ErrorCode CheckOrRemove(Connection connection, OpCode op, ReadOnlySpan<byte> record)
    {
        var reader = new JuteReader(record);
        var request = PathIntRequest.Read(ref reader);
        if (reader.Failed || KindsOf(request.Value) is not { } kinds)
            return ErrorCode.MarshallingError;
        if (request.PathIsNull)
            return ErrorCode.NoWatcher;
        var answer = Find(connection, request.Path, kinds);
        if (op == OpCode.RemoveWatches)
            table.TryRemove(connection.Slot, request.Path, kinds);
        return answer;
    }

    /// <summary>
    /// Looks for a connection's watch. One-shot watches on a znode that the client may not read are reported as missing. A change removes
    /// them, so polling checkWatches would otherwise reveal when the znode changes.
    /// </summary>
    private ErrorCode Find(Connection connection, ReadOnlySpan<byte> path, WatchKinds kinds)
    {
        var found = table.KindsOf(connection.Slot, path) & kinds;
        if (watches.IsHidden(connection, path))
            found &= WatchKinds.Lasting;
        return found != WatchKinds.None ? ErrorCode.Ok : ErrorCode.NoWatcher;
    }

    /// <summary>
    /// Converts the wire protocol's watcher type. As in ZooKeeper 3.9, types 1 (children) and 2 (data) do not match persistent watches.
    /// </summary>
    private static WatchKinds? KindsOf(int type) => type switch
    {
        1 => WatchKinds.Child,
        2 => WatchKinds.Data,
        3 => WatchKinds.All,
        4 => WatchKinds.Persistent,
        5 => WatchKinds.Recursive,
        _ => null,
    };
}
