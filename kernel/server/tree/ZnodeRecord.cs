using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Trees;

/// <summary>A znode in a snapshot: everything except its links.</summary>
/// <remarks>
/// An ACL list has its own record before the first znode that uses it. The lists are numbered from 1 in the order of their records. Tags
/// 0x10 to 0x1f belong to the tree. Integers are big-endian. Byte strings are prefixed with their length; −1 is null.
/// </remarks>
internal readonly ref struct ZnodeRecord
{
    public const byte Tag = 0x10, AclTag = 0x11;

    /// <summary>The length of a record without its path and data, in bytes.</summary>
    public const int FixedLength = PathAt + sizeof(int);

    private const int PathAt = 85;   // after tag, ACL, eight longs, three ints and the length

    /// <summary>The stored fields. The tree sets the links, path, data and ACL.</summary>
    public required Znode Znode { get; init; }

    /// <summary>The number of the ACL among the preceding lists; 0 is open to all.</summary>
    public required int Acl { get; init; }

    /// <summary>The ordinal of an ephemeral among those of its session.</summary>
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
