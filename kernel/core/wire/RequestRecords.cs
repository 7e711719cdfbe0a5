namespace Quorate.Kernel.Wire;

/// <summary>Serializes request bodies (jute records), which follow the <see cref="RequestHeader"/> (docs/protocol.md#operations).</summary>
internal static class RequestRecord
{
    /// <summary>
    /// Writes the body of a create, create2 or createContainer request. <paramref name="acl"/> is an encoded ACL such as
    /// <see cref="AclList.Open"/>.
    /// </summary>
    public static void Create(JuteWriter writer, ReadOnlySpan<byte> path, ReadOnlySpan<byte> data, ReadOnlySpan<byte> acl, ZnodeKind kind)
    {
        writer.Buffer(path);
        writer.Buffer(data);
        writer.Raw(acl);
        writer.Int((int)kind);
    }

    /// <summary>Writes the body of a delete or check request.</summary>
    public static void Versioned(JuteWriter writer, ReadOnlySpan<byte> path, int version)
    {
        writer.Buffer(path);
        writer.Int(version);
    }

    /// <summary>Writes the body of a setData request.</summary>
    public static void SetData(JuteWriter writer, ReadOnlySpan<byte> path, ReadOnlySpan<byte> data, int version)
    {
        writer.Buffer(path);
        writer.Buffer(data);
        writer.Int(version);
    }

    /// <summary>Writes the body of an exists, getData, getChildren or getChildren2 request.</summary>
    public static void Read(JuteWriter writer, ReadOnlySpan<byte> path, bool watch)
    {
        writer.Buffer(path);
        writer.Bool(watch);
    }

    /// <summary>Writes the body of a getACL, sync, getEphemerals or getAllChildrenNumber request.</summary>
    public static void Path(JuteWriter writer, ReadOnlySpan<byte> path) => writer.Buffer(path);

    /// <summary>Writes the body of an addWatch request.</summary>
    public static void AddWatch(JuteWriter writer, ReadOnlySpan<byte> path, AddWatchMode mode)
    {
        writer.Buffer(path);
        writer.Int((int)mode);
    }

    /// <summary>Writes the body of a removeWatches or checkWatches request.</summary>
    public static void Watches(JuteWriter writer, ReadOnlySpan<byte> path, WatcherType type)
    {
        writer.Buffer(path);
        writer.Int((int)type);
    }

    public static void Auth(JuteWriter writer, ReadOnlySpan<byte> scheme, ReadOnlySpan<byte> credentials)
    {
        writer.Int(0);
        writer.Buffer(scheme);
        writer.Buffer(credentials);
    }

    /// <summary>Writes the body of a reconfig request. Each server list is comma-separated; an empty list is written as null.</summary>
    public static void Reconfig(
        JuteWriter writer, ReadOnlySpan<byte> joining, ReadOnlySpan<byte> leaving, ReadOnlySpan<byte> members, long version)
    {
        writer.Buffer(joining, joining.IsEmpty);
        writer.Buffer(leaving, leaving.IsEmpty);
        writer.Buffer(members, members.IsEmpty);
        writer.Long(version);
    }

    /// <summary>
    /// Writes the header of an operation in a multi or multiRead. Its record follows, and <see cref="MultiHeader.WriteEnd"/> ends the
    /// request.
    /// </summary>
    public static void Operation(JuteWriter writer, OpCode op) => MultiHeader.Write(writer, op, (ErrorCode)(-1));
}
