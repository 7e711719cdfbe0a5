using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Trees;

/// <summary>The snapshot record of a znode. Parent and sibling links are not stored, but rebuilt on loading.</summary>
/// <remarks>
/// Each ACL has its own record, which precedes the first znode that uses it. ACLs are numbered from 1 in record order. Record tags 0x10 to
/// 0x1f are reserved for the tree. Integers are big-endian. Byte strings are prefixed with their length, where −1 means null.
/// </remarks>
internal readonly ref struct ZnodeRecord
{
    public const byte Tag = 0x10, AclTag = 0x11;

    /// <summary>The length of a record without its path and data, in bytes.</summary>
    public const int FixedLength = PathAt + sizeof(int);

    private const int PathAt = 85;   // the path's offset: after the tag, ACL number, eight longs, three ints and path length

    /// <summary>
    /// The znode's Stat fields, owner and ordinal. Its links, path, data and ACL are filled in when the tree loads the record.
    /// </summary>
    public required Znode Znode { get; init; }

    /// <summary>
    /// The 1-based position of the znode's ACL among the snapshot's ACL records; 0 for the open ACL, which has no record.
    /// </summary>
    public required int Acl { get; init; }

    /// <summary>For an ephemeral, its creation order among the ephemerals of its session; otherwise 0.</summary>
    public required long EphemeralOrdinal { get; init; }

    public required ReadOnlySpan<byte> Path { get; init; }

    public required ReadOnlySpan<byte> Data { get; init; }

    public required bool DataIsNull { get; init; }

    /// <summary>Writes the record of a znode from its parts.</summary>
    public static void Write(
        ISnapshotSink sink, in Znode znode, int acl, long ephemeralOrdinal, ReadOnlySpan<byte> path, ReadOnlySpan<byte> data,
        bool dataIsNull)
    {
        var record = sink.Record(FixedLength + path.Length + data.Length);
        record[0] = Tag;
        BinaryPrimitives.WriteInt32BigEndian(record[1..], acl);
        BinaryPrimitives.WriteInt64BigEndian(record[5..], znode.Czxid.Value);
        BinaryPrimitives.WriteInt64BigEndian(record[13..], znode.Mzxid.Value);
        BinaryPrimitives.WriteInt64BigEndian(record[21..], znode.Pzxid.Value);
        BinaryPrimitives.WriteInt64BigEndian(record[29..], znode.Ctime);
        BinaryPrimitives.WriteInt64BigEndian(record[37..], znode.Mtime);
        BinaryPrimitives.WriteInt64BigEndian(record[45..], znode.Owner);
        BinaryPrimitives.WriteInt64BigEndian(record[53..], znode.Ordinal);
        BinaryPrimitives.WriteInt64BigEndian(record[61..], ephemeralOrdinal);
        BinaryPrimitives.WriteInt32BigEndian(record[69..], znode.Version);
        BinaryPrimitives.WriteInt32BigEndian(record[73..], znode.Cversion);
        BinaryPrimitives.WriteInt32BigEndian(record[77..], znode.Aversion);
        BinaryPrimitives.WriteInt32BigEndian(record[81..], path.Length);
        path.CopyTo(record[PathAt..]);
        var rest = record[(PathAt + path.Length)..];
        BinaryPrimitives.WriteInt32BigEndian(rest, dataIsNull ? -1 : data.Length);
        data.CopyTo(rest[sizeof(int)..]);
    }

    /// <summary>Reads a record written by <see cref="Write"/>. The reader must be positioned after the tag.</summary>
    public static ZnodeRecord Read(scoped ref JuteReader reader)
    {
        var acl = reader.Int();
        var znode = new Znode
        {
            Czxid = new(reader.Long()),
            Mzxid = new(reader.Long()),
            Pzxid = new(reader.Long()),
            Ctime = reader.Long(),
            Mtime = reader.Long(),
            Owner = reader.Long(),
            Ordinal = reader.Long(),
        };
        var ephemeralOrdinal = reader.Long();
        znode.Version = reader.Int();
        znode.Cversion = reader.Int();
        znode.Aversion = reader.Int();
        var path = reader.NonNull();
        var data = reader.Buffer(out var isNull);
        return new() { Znode = znode, Acl = acl, EphemeralOrdinal = ephemeralOrdinal, Path = path, Data = data, DataIsNull = isNull };
    }
}
