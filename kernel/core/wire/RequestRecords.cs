namespace Quorate.Kernel.Wire;

/// <summary>Writers for the records of requests, which follow the <see cref="RequestHeader"/> (docs/protocol.md#operations).</summary>
internal static class RequestRecord
{
    /// <summary>
    /// Writes the record of create, create2 and createContainer. <paramref name="acl"/> is an encoded list such as
    /// <see cref="AclList.Open"/>.
    /// </summary>
    public static void Create(JuteWriter writer, ReadOnlySpan<byte> path, ReadOnlySpan<byte> data, ReadOnlySpan<byte> acl, ZnodeKind kind)
    {
        writer.Buffer(path);
        writer.Buffer(data);
        writer.Raw(acl);
        writer.Int((int)kind);
    }

    /// <summary>Writes the record of delete and check.</summary>
    public static void Versioned(JuteWriter writer, ReadOnlySpan<byte> path, int version)
    {
        writer.Buffer(path);
        writer.Int(version);
    }

    /// <summary>Writes the record of setData.</summary>
    public static void SetData(JuteWriter writer, ReadOnlySpan<byte> path, ReadOnlySpan<byte> data, int version)
    {
        writer.Buffer(path);
        writer.Buffer(data);
        writer.Int(version);
    }

    /// <summary>Writes the record of exists, getData, getChildren and getChildren2.</summary>
    public static void Read(JuteWriter writer, ReadOnlySpan<byte> path, bool watch)
    {
        writer.Buffer(path);
        writer.Bool(watch);
    }

    /// <summary>Writes the record of getACL, sync, getEphemerals and getAllChildrenNumber.</summary>
    public static void Path(JuteWriter writer, ReadOnlySpan<byte> path) => writer.Buffer(path);

    /// <summary>Writes the record of addWatch.</summary>
    public static void AddWatch(JuteWriter writer, ReadOnlySpan<byte> path, AddWatchMode mode)
    {
        writer.Buffer(path);
        writer.Int((int)mode);
    }

    /// <summary>Writes the record of removeWatches and checkWatches.</summary>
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

    /// <summary>Writes the record of reconfig. Lists are separated by commas, and empty if unused.</summary>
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
