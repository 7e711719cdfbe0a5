using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

// The records of ZooKeeper's transaction log, as views over its bytes (docs/semantics.md#transaction-logs).

/// <summary>The header of every transaction.</summary>
internal readonly record struct TxnHeader(SessionId Session, int Cxid, Zxid Zxid, long Time, OpCode Type)
{
    public const int Length = 3 * sizeof(long) + 2 * sizeof(int);

    public static TxnHeader Read(scoped ref JuteReader reader) =>
        new(new(reader.Long()), reader.Int(), new(reader.Long()), reader.Long(), (OpCode)reader.Int());

    public static TxnHeader Of(ReadOnlySpan<byte> transaction)
    {
        var reader = new JuteReader(transaction);
        return Read(ref reader);
    }
}

/// <summary>A create, create2, createContainer or createTTL transaction in ZooKeeper's log.</summary>
internal readonly ref struct CreateTxn
{
    public ReadOnlySpan<byte> Path { get; private init; }
    public ReadOnlySpan<byte> Data { get; private init; }
    public bool DataIsNull { get; private init; }
    public AclList Acl { get; private init; }
    /// <summary>The parent's cversion after this create; −1 if a very old log does not contain it.</summary>
    public int ParentCversion { get; private init; }
    /// <summary>
    /// The ephemeralOwner value to store: the session id, the container marker, an encoded TTL, or 0 for a persistent znode.
    /// </summary>
    public long Owner { get; private init; }

    public static CreateTxn Read(scoped ref JuteReader reader, OpCode type, SessionId session)
    {
        var path = reader.NonNull();
        var data = reader.Buffer(out var dataIsNull);
        var acl = AclList.Read(ref reader);
        var ephemeral = type is OpCode.Create or OpCode.Create2 && reader.Bool();
        var parentCversion = reader.Rest.IsEmpty && type == OpCode.Create ? -1 : reader.Int();
        var owner = type switch
        {
            OpCode.CreateContainer => EphemeralType.Container,
            OpCode.CreateTtl => EphemeralType.Ttl(reader.Long()),
            _ => ephemeral ? session.Value : 0,
        };
        return new() { Path = path, Data = data, DataIsNull = dataIsNull, Acl = acl, ParentCversion = parentCversion, Owner = owner };
    }
}

/// <summary>A setData transaction in ZooKeeper's log. It carries the znode's resulting version.</summary>
internal readonly ref struct SetDataTxn
{
    public ReadOnlySpan<byte> Path { get; private init; }
    public ReadOnlySpan<byte> Data { get; private init; }
    public bool DataIsNull { get; private init; }
    public int Version { get; private init; }

    public static SetDataTxn Read(scoped ref JuteReader reader) =>
        new() { Path = reader.NonNull(), Data = reader.Buffer(out var isNull), DataIsNull = isNull, Version = reader.Int() };
}

/// <summary>A setACL transaction in ZooKeeper's log. It carries the znode's resulting ACL version.</summary>
internal readonly ref struct SetAclTxn
{
    public ReadOnlySpan<byte> Path { get; private init; }
    public AclList Acl { get; private init; }
    public int Aversion { get; private init; }

    public static SetAclTxn Read(scoped ref JuteReader reader) =>
        new() { Path = reader.NonNull(), Acl = AclList.Read(ref reader), Aversion = reader.Int() };
}

/// <summary>
/// A closeSession transaction, with the paths of the session's ephemerals. The paths are absent before ZooKeeper 3.6, or if closeSessionTxn
/// is disabled.
/// </summary>
internal readonly ref struct CloseSessionTxn
{
    public PathList Paths { get; private init; }

    public static CloseSessionTxn Read(scoped ref JuteReader reader)
    {
        // If the path list is absent, the digest that follows could be mistaken for it, with the digest version (2) read as the path count.
        // The length tells them apart, because two paths never fit in the size of a digest.
        var hasPaths = !reader.Rest.IsEmpty && !TxnDigest.IsAll(reader.Rest);
        return new() { Paths = hasPaths ? PathList.Read(ref reader) : default };
    }
}

/// <summary>A multi transaction in ZooKeeper's log: a list of operations, each with its own opcode, that share one header.</summary>
internal readonly ref struct MultiTxn
{
    private readonly ReadOnlySpan<byte> _parts;
    private readonly int _count;

    private MultiTxn(ReadOnlySpan<byte> parts, int count)
    {
        _parts = parts;
        _count = count;
    }

    /// <summary>Whether the multi failed. Then some of its parts are errors, and it changes nothing.</summary>
    public bool HasError
    {
        get
        {
            foreach (var part in this)
                if (part.Type == OpCode.Error)
                    return true;
            return false;
        }
    }

    public static MultiTxn Read(scoped ref JuteReader reader)
    {
        var count = reader.Count(out _);
        var parts = reader.Rest;
        var start = reader.Position;
        for (var i = 0; i < count && !reader.Failed; i++)
        {
            reader.Int();
            reader.NonNull();
        }
        return reader.Failed ? default : new(parts[..(reader.Position - start)], count);
    }

    public Enumerator GetEnumerator() => new(_parts, _count);

    internal ref struct Enumerator(ReadOnlySpan<byte> parts, int count)
    {
        private JuteReader _reader = new(parts);
        private int _left = count;

        public Part Current { get; private set; }

        public bool MoveNext()
        {
            if (_left == 0)
                return false;
            _left--;
            var type = (OpCode)_reader.Int();
            Current = new(type, _reader.NonNull());
            return true;
        }
    }

    internal readonly ref struct Part(OpCode type, ReadOnlySpan<byte> record)
    {
        public OpCode Type { get; } = type;
        public ReadOnlySpan<byte> Record { get; } = record;
    }
}

/// <summary>The digest of ZooKeeper's tree after a transaction. It is stored in the log directly after the transaction's record.</summary>
internal readonly record struct TxnDigest(int Version, ulong Value)
{
    public const int Length = sizeof(int) + sizeof(long);

    /// <summary>
    /// The only version of ZooKeeper's digest algorithm that Quorate implements. Digests of other versions are not verified.
    /// </summary>
    public const int KnownVersion = 2;

    /// <summary>Whether <paramref name="rest"/> is exactly a digest of a known version.</summary>
    public static bool IsAll(ReadOnlySpan<byte> rest) => rest.Length == Length && new JuteReader(rest).Int() == KnownVersion;

    public static TxnDigest Read(scoped ref JuteReader reader) => new(reader.Int(), (ulong)reader.Long());
}
