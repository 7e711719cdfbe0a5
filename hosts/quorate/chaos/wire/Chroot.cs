using System.Buffers.Binary;
using System.Text;
using Quorate.Kernel.Recipes;
using Quorate.Kernel.Wire;

namespace Quorate.Cli.Chaos;

/// <summary>Parses frames, adding a chroot prefix to request paths and removing it from replies. Frames have no length prefix.</summary>
/// <remarks>
/// This gives each run an empty tree, even if the program's library does not support chroots. /zookeeper is redirected too: otherwise
/// Curator would read the real servers' addresses there, and bypass the relay.
/// </remarks>
/// <param name="root">The path of the subtree.</param>
internal sealed class Chroot(string root)
{
    public const int NotificationXid = -1;

    private const int StatBytes = 68;

    private readonly byte[] _root = Encoding.UTF8.GetBytes(root);

    /// <summary>
    /// Parses a request frame. Returns the request, and the frame to forward to the server, with the chroot added to its paths.
    /// </summary>
    /// <exception cref="InvalidDataException">The request could reach beyond the subtree.</exception>
    public (Request Request, byte[] Frame) Enter(byte[] frame)
    {
        var copy = new FrameCopy(frame, _root);
        var xid = copy.Reader.Int();
        var op = (OpCode)copy.Reader.Int();
        List<PathOperation> operations = [];
        List<PathWatch> watches = [];
        switch (op)
        {
            case OpCode.Ping or OpCode.Auth or OpCode.Sasl or OpCode.WhoAmI or OpCode.CloseSession:
                break;
            case OpCode.Multi or OpCode.MultiRead:
                while (NextInMulti(ref copy.Reader) is { } part)
                    operations.Add(EnterOperation(ref copy, part, watches: []));   // servers ignore the watch flags of a multiRead
                break;
            case OpCode.SetWatches or OpCode.SetWatches2:
                EnterWatches(ref copy, op, watches);
                break;
            default:
                operations.Add(EnterOperation(ref copy, op, watches));
                break;
        }
        if (copy.Reader.Failed)
            throw new InvalidDataException($"a malformed request of type {(int)op}");
        if (op == OpCode.Multi && operations is [var first, var second] && first.Op == second.Op && LockTwin.IsTwin(second.Path))
            return (new(xid, first.Op, [first], watches) { WireOp = op }, copy.ToArray());
        return (new(xid, op, operations, watches), copy.ToArray());
    }

    /// <summary>
    /// Parses the reply to a request of type <paramref name="op"/>. Returns the reply, and the frame to forward to the client, with the
    /// chroot removed from its paths.
    /// </summary>
    public (Reply Reply, byte[] Frame) Leave(byte[] frame, OpCode op)
    {
        var copy = new FrameCopy(frame, _root);
        var error = ReadHeader(ref copy.Reader);
        List<string> created = [];
        if (error != ErrorCode.Ok)
            return (new(error, created), frame);
        switch (op)
        {
            case OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl:
                created.Add(copy.LeavePath());
                break;
            case OpCode.Sync:
                copy.LeavePath();
                break;
            case OpCode.GetEphemerals:
                for (var left = copy.Reader.Count(out _); left > 0 && !copy.Reader.Failed; left--)
                    copy.LeavePath();
                break;
            case OpCode.Multi:
                error = LeaveResults(ref copy, created);
                created.RemoveAll(LockTwin.IsTwin);
                break;
        }
        return (new(error, created), copy.ToArray());
    }

    /// <summary>
    /// Parses a watch event. Returns its type and path, and the frame to forward to the client, with the chroot removed from the path.
    /// </summary>
    public (WatchEvent Change, string Path, byte[] Frame) LeaveNotification(byte[] frame)
    {
        var copy = new FrameCopy(frame, _root);
        ReadHeader(ref copy.Reader);
        var change = (WatchEvent)copy.Reader.Int();
        copy.Reader.Int();   // Skip the KeeperState field.
        var path = copy.LeavePath();
        return (change, path, copy.ToArray());
    }

    private static ErrorCode ReadHeader(ref JuteReader reader)
    {
        reader.Int();
        reader.Long();
        return (ErrorCode)reader.Int();
    }

    /// <summary>Reads the header of the next operation in a multi. Returns its opcode, or null after the last operation.</summary>
    private static OpCode? NextInMulti(ref JuteReader reader)
    {
        var op = (OpCode)reader.Int();
        var isDone = reader.Bool();
        reader.Int();
        return isDone || reader.Failed ? null : op;
    }

    /// <summary>
    /// Parses one operation and adds the chroot to its path. Operations that can appear in a multi are read to their end, so that the
    /// reader is positioned at the next operation.
    /// </summary>
    private static PathOperation EnterOperation(ref FrameCopy copy, OpCode op, List<PathWatch> watches)
    {
        if (op is OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl)
            return EnterCreate(ref copy, op);
        var path = copy.EnterPath();
        switch (op)
        {
            case OpCode.SetData:
                copy.Reader.Buffer(out _);
                copy.Reader.Int();
                break;
            case OpCode.Delete or OpCode.Check:
                copy.Reader.Int();
                break;
            case OpCode.Exists or OpCode.GetData or OpCode.GetChildren or OpCode.GetChildren2:
                if (copy.Reader.Bool())
                    watches.Add(new(op is OpCode.Exists or OpCode.GetData ? WatcherType.Data : WatcherType.Children, path));
                break;
            case OpCode.AddWatch:
                var isRecursive = (AddWatchMode)copy.Reader.Int() == AddWatchMode.Recursive;
                watches.Add(new(isRecursive ? WatcherType.Recursive : WatcherType.Persistent, path));
                break;
            case OpCode.RemoveWatches:
                var removed = (WatcherType)copy.Reader.Int();
                watches.AddRange(Enum.GetValues<WatcherType>()
                    .Where(type => type != WatcherType.Any && (removed == type || removed == WatcherType.Any))
                    .Select(type => new PathWatch(type, path)));
                break;
            case OpCode.GetAcl or OpCode.SetAcl or OpCode.Sync or OpCode.CheckWatches or OpCode.DeleteContainer or OpCode.GetEphemerals
                or OpCode.GetAllChildrenNumber:
                break;
            default:
                throw new InvalidDataException(op == OpCode.Reconfig ? "a reconfig" : $"a request of unknown type {(int)op}");
        }
        return new(op, path);
    }

    private static PathOperation EnterCreate(ref FrameCopy copy, OpCode op)
    {
        var ahead = copy.Reader;
        ahead.Buffer(out _);
        var kind = ReadCreateAfterPath(ref ahead, op);
        var isSequential = kind is ZnodeKind.PersistentSequential or ZnodeKind.EphemeralSequential or ZnodeKind.PersistentSequentialTtl;
        var path = copy.EnterPath(isPrefix: isSequential);
        copy.Reader = ahead;
        return new(op, path, kind is ZnodeKind.Ephemeral or ZnodeKind.EphemeralSequential);
    }

    private static ZnodeKind ReadCreateAfterPath(ref JuteReader reader, OpCode op)
    {
        reader.Buffer(out _);
        for (var rules = reader.Count(out _); rules > 0 && !reader.Failed; rules--)
        {
            reader.Int();
            reader.Buffer(out _);
            reader.Buffer(out _);
        }
        var kind = (ZnodeKind)reader.Int();
        if (op == OpCode.CreateTtl)
            reader.Long();
        return kind;
    }

    private static void EnterWatches(ref FrameCopy copy, OpCode op, List<PathWatch> watches)
    {
        WatcherType[] lists =
            [WatcherType.Data, WatcherType.Data, WatcherType.Children, WatcherType.Persistent, WatcherType.Recursive];
        copy.Reader.Long();
        foreach (var type in op == OpCode.SetWatches ? lists[..3] : lists)
            for (var left = copy.Reader.Count(out _); left > 0 && !copy.Reader.Failed; left--)
                watches.Add(new(type, copy.EnterPath()));
    }

    /// <summary>Reads the results of a multi. Returns the code of the operation that has failed, or Ok.</summary>
    private static ErrorCode LeaveResults(ref FrameCopy copy, List<string> created)
    {
        while (NextInMulti(ref copy.Reader) is { } op)
        {
            var error = op == OpCode.Error ? (ErrorCode)copy.Reader.Int() : ErrorCode.Ok;
            if (error != ErrorCode.Ok)
                return error;
            if (op is OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl)
                created.Add(copy.LeavePath());
            if (op is OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl or OpCode.SetData)
                for (var read = 0; read < StatBytes; read += sizeof(int))
                    copy.Reader.Int();
        }
        return ErrorCode.Ok;
    }

    /// <summary>Reads a frame while building a copy in which the chroot is added to or removed from each path.</summary>
    private ref struct FrameCopy(byte[] frame, byte[] root)
    {
        public JuteReader Reader = new(frame);

        private readonly List<byte> _copy = [];
        private int _copied;

        /// <summary>Reads a request path and adds the chroot. A relative path is passed to the server unchanged.</summary>
        /// <param name="isPrefix">Whether the server appends a number, so that "/" means a child of the root.</param>
        public string EnterPath(bool isPrefix = false)
        {
            var start = Reader.Position;
            var path = Reader.Buffer(out _);
            if (path is [(byte)'/'] && !isPrefix)
                Replace(start, root);
            else if (path is [(byte)'/', ..])
                Replace(start, [.. root, .. path]);
            return Encoding.UTF8.GetString(path);
        }

        /// <summary>Reads a path from the server, and returns it without the chroot.</summary>
        public string LeavePath()
        {
            var start = Reader.Position;
            var path = Reader.Buffer(out _);
            if (!path.StartsWith(root))
                return Encoding.UTF8.GetString(path);
            var inside = path.Length == root.Length ? "/"u8 : path[root.Length..];
            Replace(start, inside);
            return Encoding.UTF8.GetString(inside);
        }

        public readonly byte[] ToArray() => _copied == 0 ? frame : [.. _copy, .. frame.AsSpan(_copied)];

        private void Replace(int start, scoped ReadOnlySpan<byte> path)
        {
            Span<byte> length = stackalloc byte[sizeof(int)];
            BinaryPrimitives.WriteInt32BigEndian(length, path.Length);
            _copy.AddRange(frame.AsSpan(_copied..start));
            _copy.AddRange(length);
            _copy.AddRange(path);
            _copied = Reader.Position;
        }
    }
}
