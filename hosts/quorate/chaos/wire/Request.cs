namespace Quorate.Cli.Chaos;

/// <summary>A request from the program under test. Its paths are as the program sent them, without the relay's chroot.</summary>
/// <param name="Xid">The request id, which the reply echoes.</param>
/// <param name="Op">Its type.</param>
/// <param name="Operations">Its operations that have a path: several in a multi, and otherwise at most one.</param>
/// <param name="Watches">The watches that it sets, or that removeWatches removes.</param>
internal sealed record Request(int Xid, OpCode Op, IReadOnlyList<PathOperation> Operations, IReadOnlyList<PathWatch> Watches)
{
    /// <summary>
    /// The type in the frame. It differs from <see cref="Op"/> for a multi that creates or deletes a lock's znode and its twin, which
    /// counts as one create or delete.
    /// </summary>
    public OpCode WireOp { get; init; } = Op;

    public bool IsWrite => Quorate.Operations.Changes(Op);

    public bool CreatesEphemeral => Operations.Any(static operation => operation.IsEphemeral);

    /// <summary>The path of its first operation; empty if it has none.</summary>
    public string Path => Operations is [var first, ..] ? first.Path : "";

    /// <summary>
    /// The operation's name in ZooKeeper's API. Variants share a name: for example, Create2 and CreateTtl are both "create".
    /// </summary>
    public string Name => Op switch
    {
        OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl => "create",
        OpCode.DeleteContainer => "delete",
        OpCode.GetChildren2 => "getChildren",
        OpCode.SetWatches2 => "setWatches",
        _ => char.ToLowerInvariant($"{Op}"[0]) + $"{Op}"[1..],
    };

    /// <summary>Returns whether the server has registered this request's watches, given the error code in its reply.</summary>
    public bool SetsWatches(ErrorCode error) => Op switch
    {
        OpCode.RemoveWatches => false,
        OpCode.Exists => error is ErrorCode.Ok or ErrorCode.NoNode,
        _ => error == ErrorCode.Ok,
    };
}

/// <summary>An operation on one znode.</summary>
internal sealed record PathOperation(OpCode Op, string Path, bool IsEphemeral = false);

/// <summary>A watch that a connection has set on a path. Its type is never <see cref="WatcherType.Any"/>.</summary>
internal readonly record struct PathWatch(WatcherType Type, string Path)
{
    /// <summary>
    /// Whether the program may be required to restore this watch after a fault. That excludes watches on sequential znodes, which only wait
    /// for a predecessor in a lock queue, and watches under /zookeeper, which client libraries set.
    /// </summary>
    public bool CanBeExpected => !Shapes.IsSequential(Path) && !Shapes.IsSystem(Path);

    /// <summary>Whether the "rewrite" fault plan triggers this watch, by writing the znode's data back unchanged.</summary>
    public bool IsRewritable => Type == WatcherType.Data && CanBeExpected;

    /// <summary>Returns the one-shot watches that the given event triggers, and therefore removes.</summary>
    public static PathWatch[] EndedBy(WatchEvent change, string path) => change switch
    {
        WatchEvent.NodeDeleted => [new(WatcherType.Data, path), new(WatcherType.Children, path)],
        WatchEvent.NodeChildrenChanged => [new(WatcherType.Children, path)],
        _ => [new(WatcherType.Data, path)],
    };
}

/// <summary>The result of a request.</summary>
/// <param name="Error">The error code. For a multi, the code of the failed operation.</param>
/// <param name="Created">The paths of the znodes that it has created, with their sequence numbers.</param>
internal sealed record Reply(ErrorCode Error, IReadOnlyList<string> Created)
{
    /// <summary>The result of a request whose connection closed before the reply. The server may have executed it.</summary>
    public static Reply Unknown { get; } = new(ErrorCode.ConnectionLoss, []);
}
