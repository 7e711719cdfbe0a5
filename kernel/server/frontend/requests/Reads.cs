using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Frontend;

/// <summary>
/// Answers read requests from the state machine. Errors are checked in the same order as in ZooKeeper (docs/semantics.md#order-of-checks).
/// </summary>
internal sealed class Reads(
    Machine machine, Settings settings, Limits limits, Connections connections, ReplyCache cache, ClientBudget budget)
{
    private const int ErrorOffset = sizeof(int) + ReplyHeader.Length - sizeof(int);

    /// <summary>
    /// A long child list needs twice its size in memory, because it is in the reply cache and the host's send buffers at the same time.
    /// </summary>
    private const int CopiesOfLongList = 2;

    private readonly Access _access = new();

    private int FirstChildrenBytes => Math.Min(limits.ShortListBytes, 1 << 20);

    private ExceededLimit ListLimit => new("quorate.maxListBytes", limits.ListBytes);

    private ExceededLimit ShortListLimit =>
        limits.ShortListBytes == limits.ListBytes ? ListLimit : new("the list size limit outside getChildren", limits.ShortListBytes);

    /// <summary>The work of all answers so far, in bytes touched.</summary>
    public long Work => _access.Work.Bytes;

    /// <summary>Writes the reply frame for a read request. A cached body is not copied into the frame, but returned separately.</summary>
    /// <returns>The watch to set when the reply is sent, and the cached body.</returns>
    public (WatchKinds, CachedBody) Answer(Connection connection, int xid, OpCode op, ReadOnlySpan<byte> record, JuteWriter writer)
    {
        var before = writer.Arena.Appended;
        var watchToSet = WatchKinds.None;
        var body = default(CachedBody);
        if (op == OpCode.MultiRead)
            AnswerMulti(connection, xid, record, writer);
        else
            (watchToSet, body) = Write(connection, xid, op, record, writer);
        _access.Work.Visit(record.Length + writer.Arena.Appended - before + body.Length);
        return (watchToSet, body);
    }

    /// <summary>Estimates the memory, in bytes, for the znode data and child lists in the reply to the given read.</summary>
    public long MemoryFor(Connection connection, OpCode op, ReadOnlySpan<byte> record)
    {
        var reader = new JuteReader(record);
        if (op is OpCode.GetData or OpCode.GetChildren or OpCode.GetChildren2)
            return MemoryFor(connection, op, ref reader);
        if (op != OpCode.MultiRead || MultiReads.Classify(record) != MultiReadKind.Reads)
            return 0;
        using var request = _access.BeginRequest();
        var bytes = 0L;
        for (var header = MultiHeader.Read(ref reader); !header.Done; header = MultiHeader.Read(ref reader))
            bytes += MemoryFor(connection, header.Op, ref reader);
        return Math.Min(bytes, (long)limits.MultiReadBytes + limits.ShortListBytes);
    }

    private long MemoryFor(Connection connection, OpCode op, ref JuteReader reader)
    {
        var request = ReadRequest.Read(ref reader);
        if (FindPermitted(connection, request.Path, reader.Failed || request.PathIsNull, Permissions.Read, out var slot) != ErrorCode.Ok)
            return 0;
        if (op == OpCode.GetData)
            return machine.Tree.DataOf(slot, out _).Length;
        if (IsCutShort(slot, request, reader.Rest))
            return FirstChildrenBytes;
        var bytes = machine.Tree.ListBytesOf(slot);
        if (bytes <= limits.ShortListBytes)
            return bytes;
        var willFail = bytes > limits.ListBytes || CopiesOfLongList * bytes > budget.HostRoom + cache.RetainedBytes;
        return willFail ? 0 : CopiesOfLongList * bytes;
    }

    private (WatchKinds, CachedBody) Write(Connection connection, int xid, OpCode op, ReadOnlySpan<byte> record, JuteWriter writer)
    {
        var start = writer.BeginFrame();
        ReplyHeader.Write(writer, xid, machine.Zxid, ErrorCode.Ok);
        var watchToSet = WatchKinds.None;
        var body = default(CachedBody);
        var reader = new JuteReader(record);
        var error = op switch
        {
            OpCode.Exists => Exists(connection, ref reader, writer, ref watchToSet),
            OpCode.GetData or OpCode.GetChildren or OpCode.GetChildren2 =>
                Get(connection, op, ref reader, writer, ref watchToSet, ref body),
            OpCode.GetAcl => GetAcl(connection, ref reader, writer),
            OpCode.GetAllChildrenNumber => GetAllChildrenNumber(connection, ref reader, writer),
            OpCode.GetEphemerals => GetEphemerals(connection, ref reader, writer),
            OpCode.WhoAmI => WhoAmI(connection, writer),
            OpCode.Ping or OpCode.CloseSession when connection.IsReadOnly => ErrorCode.Ok,
            _ when connection.IsReadOnly && NeedsLeader(op) => ErrorCode.NotReadOnly,
            OpCode.Reconfig => RefuseReconfig(ref reader),
            OpCode.Sync => Sync(ref reader, writer),
            _ when Operations.Changes(op) => ErrorCode.MarshallingError,   // only malformed writes get here; valid ones are proposed
            _ => ErrorCode.Unimplemented,
        };
        if (error == ErrorCode.Ok)
        {
            writer.Patch(start, writer.Position - start - sizeof(int) + body.Length);
            return (watchToSet, body);
        }
        writer.Arena.CutTo(start);
        ReplyHeader.WriteFrame(writer, xid, error == ErrorCode.Unimplemented ? new Zxid(-1) : machine.Zxid, error);
        return (watchToSet, default);
    }

    /// <summary>Writes the body of a sync reply, which echoes the path from the request.</summary>
    public static ErrorCode Sync(ref JuteReader reader, JuteWriter writer)
    {
        var request = PathRequest.Read(ref reader);
        if (reader.Failed)
            return ErrorCode.MarshallingError;
        EchoedText.Write(writer, request.Path, request.PathIsNull);
        return ErrorCode.Ok;
    }

    private static bool NeedsLeader(OpCode op) =>
        Operations.Of(op).Kind is OperationKind.Write or OperationKind.Membership or OperationKind.Sync;

    private ErrorCode Exists(Connection connection, ref JuteReader reader, JuteWriter writer, ref WatchKinds watchToSet)
    {
        var request = ReadRequest.Read(ref reader);
        if (reader.Failed || request.PathIsNull)
            return ErrorCode.MarshallingError;
        if (request.Path.Contains((byte)0))
            return ErrorCode.BadArguments;
        var error = FindPermitted(connection, request.Path, malformed: false, Permissions.Read, out var slot);
        if (error == ErrorCode.NoAuth)
            return error;
        watchToSet = request.Watch ? WatchKinds.Data : WatchKinds.None;   // exists sets its watch even if the znode does not exist
        if (error == ErrorCode.Ok)
            machine.Tree.StatOf(slot).Write(writer);
        return error;
    }

    /// <summary>Answers getData, getChildren or getChildren2.</summary>
    private ErrorCode Get(
        Connection connection, OpCode op, ref JuteReader reader, JuteWriter writer, ref WatchKinds watchToSet, ref CachedBody body)
    {
        var request = ReadRequest.Read(ref reader);
        var error = FindPermitted(connection, request.Path, reader.Failed || request.PathIsNull, Permissions.Read, out var slot);
        if (error != ErrorCode.Ok)
            return error;
        var isList = op != OpCode.GetData;
        if (isList && IsCutShort(slot, request, reader.Rest))
            return WriteFirstChildren(slot, op, writer);
        if (isList && HasListAbove(slot, limits.ListBytes))
            return Refuse(connection, ListLimit);
        if (isList && HasListAbove(slot, limits.ShortListBytes)
            && HasListAbove(slot, (budget.Free + cache.RetainedBytes) / CopiesOfLongList))
            return Refuse(connection, budget.Limit);
        body = isList ? cache.Children(slot, writer, _access.Work) : cache.Data(slot, writer);
        if (op != OpCode.GetChildren)
            machine.Tree.StatOf(slot).Write(writer);
        if (request.Watch)
            watchToSet = isList ? WatchKinds.Child : WatchKinds.Data;
        return ErrorCode.Ok;
    }

    /// <summary>
    /// Whether to truncate the child list at the client's request. This lets a client delete a directory that is too large to list in full.
    /// </summary>
    private bool IsCutShort(int slot, ReadRequest request, ReadOnlySpan<byte> afterRecord) =>
        afterRecord.SequenceEqual(ReadRequest.FirstChildren) && !request.Watch && HasListAbove(slot, FirstChildrenBytes);

    private ErrorCode WriteFirstChildren(int slot, OpCode op, JuteWriter writer)
    {
        var tree = machine.Tree;
        var count = 0;
        var end = tree.FirstChild(slot);
        for (var bytes = 0; end != Tree.None && bytes < FirstChildrenBytes; end = tree.NextSibling(end))
        {
            _access.Work.Visit();
            bytes += sizeof(int) + tree.NameOf(end).Length;
            count++;
        }
        writer.Int(count);
        for (var child = tree.FirstChild(slot); child != end; child = tree.NextSibling(child))
            writer.Buffer(tree.NameOf(child));
        if (op != OpCode.GetChildren)
            tree.StatOf(slot).Write(writer);
        return ErrorCode.Ok;
    }

    private ErrorCode GetAcl(Connection connection, ref JuteReader reader, JuteWriter writer)
    {
        var request = PathRequest.Read(ref reader);
        var malformed = reader.Failed || request.PathIsNull;
        var error = FindPermitted(connection, request.Path, malformed, Permissions.Read | Permissions.Admin, out var slot);
        if (error != ErrorCode.Ok)
            return error;
        if (MayDo(connection, slot, Permissions.Admin))
            writer.Raw(machine.Tree.Acls[machine.Tree.AclOf(slot)].Bytes);
        else
            WriteMasked(machine.Tree.Acls[machine.Tree.AclOf(slot)], writer);
        machine.Tree.StatOf(slot).Write(writer);
        return ErrorCode.Ok;
    }

    private ErrorCode GetAllChildrenNumber(Connection connection, ref JuteReader reader, JuteWriter writer)
    {
        var request = PathRequest.Read(ref reader);
        var error = FindPermitted(connection, request.Path, reader.Failed || request.PathIsNull, Permissions.Read, out var slot);
        if (error == ErrorCode.Ok)
            writer.Int(machine.Tree.TotalsBelow(slot).Znodes);
        return error;
    }

    private ErrorCode GetEphemerals(Connection connection, ref JuteReader reader, JuteWriter writer)
    {
        var prefix = PathRequest.Read(ref reader).Path;
        if (reader.Failed)
            return ErrorCode.MarshallingError;
        if (IsBlank(prefix))
            prefix = "/"u8;
        if (!TryCountEphemerals(connection.Session, prefix, out var count))
            return Refuse(connection, ShortListLimit);
        writer.Int(count);
        var tree = machine.Tree;
        for (var slot = tree.FirstEphemeral(connection.Session); count > 0; slot = tree.NextEphemeral(slot))
        {
            _access.Work.Visit();
            if (!tree.PathOf(slot).StartsWith(prefix))
                continue;
            writer.Buffer(tree.PathOf(slot));
            count--;
        }
        return ErrorCode.Ok;
    }

    /// <summary>
    /// Counts the session's ephemeral znodes whose paths start with the given prefix. Returns false if the reply would exceed the list size
    /// limit. A path that matches only a long part of the prefix costs CPU time but adds nothing to the reply. To bound that time, its
    /// matching bytes beyond the first 256 also count towards the limit.
    /// </summary>
    private bool TryCountEphemerals(SessionId session, ReadOnlySpan<byte> prefix, out int count)
    {
        const int shortComparison = 256;
        var tree = machine.Tree;
        long bytes = sizeof(int);
        var bytesMax = limits.ShortListBytes;
        count = 0;
        for (var slot = tree.FirstEphemeral(session); slot != Tree.None; slot = tree.NextEphemeral(slot))
        {
            var path = tree.PathOf(slot);
            var common = path.CommonPrefixLength(prefix);
            _access.Work.Visit(common);
            if (common == prefix.Length)
                (count, bytes) = (count + 1, bytes + sizeof(int) + path.Length);
            else
                bytes += Math.Max(0, common - shortComparison);
            if (bytes > bytesMax)
                return false;
        }
        return true;
    }

    private static ErrorCode WhoAmI(Connection connection, JuteWriter writer)
    {
        var count = 0;
        var gap = writer.Gap();
        foreach (var identity in new Identities(connection.Identities))
        {
            writer.Buffer(identity.Scheme);
            EchoedText.Write(writer, identity.Scheme.SequenceEqual(Schemes.Digest) ? UserOf(identity.Id) : identity.Id, isNull: false);
            count++;
        }
        writer.Patch(gap, count);
        return ErrorCode.Ok;
    }

    /// <summary>
    /// Returns the error for a reconfig request that is malformed or disabled. Valid reconfigs are proposed, and never reach this method.
    /// </summary>
    private static ErrorCode RefuseReconfig(ref JuteReader reader)
    {
        ReconfigRequest.Read(ref reader);
        return reader.Failed ? ErrorCode.MarshallingError : ErrorCode.ReconfigDisabled;
    }

    private void AnswerMulti(Connection connection, int xid, ReadOnlySpan<byte> record, JuteWriter writer)
    {
        var kind = MultiReads.Classify(record);
        if (kind == MultiReadKind.Malformed)
        {
            ReplyHeader.WriteFrame(writer, xid, machine.Zxid, ErrorCode.MarshallingError);
            return;
        }
        var start = writer.BeginFrame();
        ReplyHeader.Write(writer, xid, machine.Zxid, ErrorCode.Ok);
        if (kind == MultiReadKind.Writes)
            // Unlike other error replies, this one has a body: the multi terminator that is written below.
            writer.Patch(start + ErrorOffset, (int)ErrorCode.MarshallingError);
        else
            AnswerEach(connection, record, writer);
        MultiHeader.WriteEnd(writer);
        writer.EndFrame(start);
    }

    /// <summary>
    /// Answers each operation of a multiRead. Once the reply exceeds its size limit, the remaining operations fail. Otherwise a small
    /// request could exhaust memory by reading a large znode tens of thousands of times.
    /// </summary>
    private void AnswerEach(Connection connection, ReadOnlySpan<byte> record, JuteWriter writer)
    {
        var start = writer.Position;
        var reader = new JuteReader(record);
        using var request = _access.BeginRequest();
        for (var header = MultiHeader.Read(ref reader); !header.Done; header = MultiHeader.Read(ref reader))
        {
            var path = ReadRequest.Read(ref reader).Path;
            var error = FindPermitted(connection, path, malformed: false, Permissions.Read, out var slot);
            if (writer.Position - start > limits.MultiReadBytes)
                error = Refuse(connection, new("quorate.maxMultiReadBytes", limits.MultiReadBytes));
            else if (error == ErrorCode.Ok && header.Op == OpCode.GetChildren && HasListAbove(slot, limits.ShortListBytes))
                error = Refuse(connection, ShortListLimit);
            if (error != ErrorCode.Ok)
            {
                MultiHeader.WriteError(writer, error);
                continue;
            }
            MultiHeader.Write(writer, header.Op, ErrorCode.Ok);
            if (header.Op == OpCode.GetData)
            {
                writer.Buffer(machine.Tree.DataOf(slot, out var isNull), isNull);
                machine.Tree.StatOf(slot).Write(writer);
            }
            else if (cache.Children(slot, writer, _access.Work) is { IsEmpty: false } list)
                writer.Raw(list.Cache[list.Place]);
        }
    }

    private ErrorCode Refuse(Connection connection, ExceededLimit limit)
    {
        connections.LogLimit(connection, limit);
        return ErrorCode.SystemError;
    }

    /// <summary>
    /// Looks up a znode and checks the client's permission. Errors take the precedence that most reads use: MarshallingError, NoNode,
    /// NoAuth.
    /// </summary>
    private ErrorCode FindPermitted(Connection connection, ReadOnlySpan<byte> path, bool malformed, Permissions any, out int slot)
    {
        slot = Tree.None;
        if (malformed)
            return ErrorCode.MarshallingError;
        _access.Work.Visit(path.Length);
        slot = machine.Tree.Find(path);
        if (slot == Tree.None)
            return ErrorCode.NoNode;
        return MayDo(connection, slot, any) ? ErrorCode.Ok : ErrorCode.NoAuth;
    }

    private bool MayDo(Connection connection, int slot, Permissions any) =>
        _access.Allows(machine.Tree.Acls, machine.Tree.AclOf(slot), any, connection.Identities, settings.SkipAcl);

    /// <summary>
    /// Returns whether the znode's encoded child list exceeds the given size. This takes constant time, so rejecting an oversized listing
    /// is cheap.
    /// </summary>
    private bool HasListAbove(int slot, long bytes) => machine.Tree.ChildCountOf(slot) > 0 && machine.Tree.ListBytesOf(slot) > bytes;

    /// <summary>Writes an ACL for a client that may read but not administer the znode: the hashes of digest entries are hidden.</summary>
    private static void WriteMasked(AclList list, JuteWriter writer)
    {
        writer.Int(list.Count);
        foreach (var entry in list)
        {
            if (!entry.Scheme.SequenceEqual(Schemes.Digest))
            {
                entry.Write(writer);
                continue;
            }
            var user = UserOf(entry.Id);
            writer.Int((int)entry.Permissions);
            writer.Buffer(entry.Scheme);
            writer.Int(user.Length + ":x"u8.Length);
            writer.Raw(user);
            writer.Raw(":x"u8);
        }
    }

    private static ReadOnlySpan<byte> UserOf(ReadOnlySpan<byte> digestId)
    {
        var colon = digestId.IndexOf((byte)':');
        return colon < 0 ? digestId : digestId[..colon];
    }

    private static bool IsBlank(ReadOnlySpan<byte> text) => text.TrimStart(" \t\n\v\f\r\u001c\u001d\u001e\u001f"u8).IsEmpty;
}
