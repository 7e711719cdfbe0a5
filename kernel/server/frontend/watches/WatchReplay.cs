using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Frontend;

/// <summary>
/// The handling of setWatches and setWatches2. A client that has reconnected sends its watches and the newest zxid that it has seen. Events
/// that it has missed are sent immediately; the other watches are set again (docs/protocol.md#setwatches).
/// </summary>
/// <remarks>
/// Events for missed changes have the zxid −1. A znode that the client may not read counts as unchanged. Its watch is set whatever zxid the
/// client sends, so the request reveals nothing about it.
/// </remarks>
internal sealed class WatchReplay(WatchRegistry watches, Connections connections, Machine machine, ClientBudget budget)
{
    /// <summary>
    /// The most bytes of events that one byte of a setWatches request can cause. The worst case is an empty path, which takes 4 bytes in
    /// the request and 32 as an event.
    /// </summary>
    public const int EventBytesPerByte = 8;

    private static readonly Zxid NoZxid = new(-1);

    /// <summary>
    /// For each watch in a setWatches request, in order, either sends the event that the client missed or sets the watch again.
    /// </summary>
    public ErrorCode Replay(Connection connection, OpCode op, ReadOnlySpan<byte> record, Effects effects)
    {
        var reader = new JuteReader(record);
        var request = SetWatchesRequest.Read(ref reader, op);
        if (reader.Failed)
            return ErrorCode.MarshallingError;
        using var scope = machine.Access.BeginRequest();
        foreach (var path in request.Data)
            CatchUp(connection, path, WatchKinds.Data, MissedData(path, request.RelativeZxid), effects);
        foreach (var path in request.Exist)
            CatchUp(connection, path, WatchKinds.Data, Exists(path) ? WatchEvent.NodeCreated : null, effects);
        foreach (var path in request.Child)
            CatchUp(connection, path, WatchKinds.Child, MissedChildren(path, request.RelativeZxid), effects);
        foreach (var path in request.Persistent)
            CatchUp(connection, path, WatchKinds.Persistent, null, effects);
        foreach (var path in request.Recursive)
            CatchUp(connection, path, WatchKinds.Recursive, null, effects);
        return ErrorCode.Ok;
    }

    private void CatchUp(Connection connection, ReadOnlySpan<byte> path, WatchKinds kind, WatchEvent? missed, Effects effects)
    {
        if (connection.IsGone)
            return;
        if (missed is null || watches.IsHidden(connection, path))
        {
            if (budget.TryAdmitRestoredWatch(connection, path, effects))
                watches.Set(connection, path, kind, effects);
            return;
        }
        var start = effects.Arena.Length;
        Notification.Write(effects.Writer, missed.Value, path, NoZxid);
        connections.Reply(connection, start, effects);
    }

    private bool Exists(ReadOnlySpan<byte> path) => machine.Tree.Find(path) != Tree.None;

    private WatchEvent? MissedData(ReadOnlySpan<byte> path, Zxid seen)
    {
        var slot = machine.Tree.Find(path);
        if (slot == Tree.None)
            return WatchEvent.NodeDeleted;
        return machine.Tree.MzxidOf(slot) > seen ? WatchEvent.NodeDataChanged : null;
    }

    private WatchEvent? MissedChildren(ReadOnlySpan<byte> path, Zxid seen)
    {
        var slot = machine.Tree.Find(path);
        if (slot == Tree.None)
            return WatchEvent.NodeDeleted;
        return machine.Tree.PzxidOf(slot) > seen ? WatchEvent.NodeChildrenChanged : null;
    }
}
