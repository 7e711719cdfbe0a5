using System.Diagnostics.CodeAnalysis;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Importing;

/// <summary>ZooKeeper's tree digest in a snapshot, and the transaction after which it was computed.</summary>
internal readonly record struct SnapshotDigest(Zxid Zxid, int Version, ulong Value);

/// <summary>A session as ZooKeeper stores it.</summary>
internal readonly record struct ImportedSession(SessionId Id, int TimeoutMilliseconds);

/// <summary>A znode as ZooKeeper stores it. The path of the root is empty, and the ACL is encoded with its count.</summary>
internal sealed record SnapshotZnode(
    ReadOnlyMemory<byte> Path, ReadOnlyMemory<byte> Data, bool DataIsNull, ReadOnlyMemory<byte> Acl, Znode Stat);

/// <summary>
/// A snapshot file of ZooKeeper, read and checked completely: sessions, znodes with their ACLs, and the optional parts after the first
/// seal.
/// </summary>
/// <remarks>
/// A seal is the Adler-32 checksum of everything before it, including earlier seals. So every byte of the file is checked. The parts after
/// the first seal were added by later versions and may be missing; their lengths show which ones exist (docs/semantics.md#snapshots).
/// <para>
/// Paths, data and ACLs are slices of the file's bytes, which therefore stay in memory as long as the znodes do.
/// </para>
/// </remarks>
internal sealed class ZooKeeperSnapshot
{
    /// <summary>The first four bytes of every snapshot: ZKSN.</summary>
    public const int Magic = 0x5A4B534E;

    public const int FormatVersion = 2;

    /// <summary>The database id in the header, which no version uses.</summary>
    public const long NoDatabaseId = -1;

    /// <summary>The id of <see cref="OpenAcl"/>, which is not in the ACL table.</summary>
    public const long OpenToAll = -1;

    private const int SealLength = sizeof(long) + 5;
    private const int LastProcessedLength = sizeof(long) + SealLength;

    /// <summary>The path that ends the znodes, which is also the mark after every checksum.</summary>
    public static ReadOnlySpan<byte> End => "/"u8;

    /// <summary>The end of every complete snapshot: the string "/" after its last checksum.</summary>
    private static ReadOnlySpan<byte> Ending => [0, 0, 0, 1, (byte)'/'];

    /// <summary>The ACL with all permissions for world:anyone, which is not in the ACL table.</summary>
    public static readonly ReadOnlyMemory<byte> OpenAcl = AclList.Open.ToArray();

    private readonly ReadOnlyMemory<byte> _bytes;
    private readonly List<ImportedSession> _sessions = [];
    private readonly Dictionary<long, ReadOnlyMemory<byte>> _acls = [];
    private readonly List<SnapshotZnode> _nodes = [];
    private Adler32 _adler = new();
    private int _summed;

    private ZooKeeperSnapshot(string file, ReadOnlyMemory<byte> bytes)
    {
        File = file;
        _bytes = bytes;
    }

    public string File { get; }

    public IReadOnlyList<ImportedSession> Sessions => _sessions;

    /// <summary>The znodes, in the order of the file.</summary>
    public IReadOnlyList<SnapshotZnode> Nodes => _nodes;

    /// <summary>The digest of part 6, or null.</summary>
    public SnapshotDigest? Digest { get; private set; }

    /// <summary>The last transaction applied when the snapshot was completed: part 7, or null.</summary>
    public Zxid? LastProcessed { get; private set; }

    /// <summary>Whether a file has the end of a complete snapshot. ZooKeeper uses the same quick test to skip torn snapshots.</summary>
    public static bool LooksComplete(ReadOnlySpan<byte> bytes) => bytes.EndsWith(Ending);

    public static bool TryRead(
        string file, ReadOnlyMemory<byte> bytes, [NotNullWhen(true)] out ZooKeeperSnapshot? snapshot,
        [NotNullWhen(false)] out ImportError? flaw)
    {
        snapshot = new(file, bytes);
        var reader = new JuteReader(bytes.Span);
        flaw = snapshot.ReadHeader(ref reader)
            ?? snapshot.ReadSessions(ref reader)
            ?? snapshot.ReadAcls(ref reader)
            ?? snapshot.ReadNodes(ref reader)
            ?? snapshot.ReadSeal(ref reader)
            ?? snapshot.ReadLaterParts(ref reader);
        if (flaw is not null)
            snapshot = null;
        return flaw is null;
    }

    private ImportError? ReadHeader(ref JuteReader reader)
    {
        var magic = reader.Int();
        var version = reader.Int();
        reader.Long();
        if (reader.Failed || magic != Magic)
            return new(File, 0, "This is not a snapshot of ZooKeeper: it does not begin with ZKSN", ImportError.Foreign);
        return version == FormatVersion ? null : UnknownVersion(File, version);
    }

    /// <summary>Creates the error for a file whose format is newer than this code.</summary>
    public static ImportError UnknownVersion(string file, int version)
    {
        var what = string.Create(CultureInfo.InvariantCulture, $"The file has format version {version}, not {FormatVersion}");
        return new(file, sizeof(int), what, ImportError.AnotherCopy);
    }

    private ImportError? ReadSessions(ref JuteReader reader)
    {
        var start = reader.Position;
        var count = reader.Count(out _);
        for (var i = 0; i < count && !reader.Failed; i++)
            _sessions.Add(new(new(reader.Long()), reader.Int()));
        return reader.Failed ? Unreadable(start, "session table") : null;
    }

    private ImportError? ReadAcls(ref JuteReader reader)
    {
        var start = reader.Position;
        var count = reader.Count(out _);
        for (var i = 0; i < count && !reader.Failed; i++)
        {
            var id = reader.Long();
            var at = reader.Position;
            var isNull = AclList.Read(ref reader).IsNull;
            if (!reader.Failed)
                _acls[id] = isNull ? OpenAcl : _bytes[at..reader.Position];
        }
        return reader.Failed ? Unreadable(start, "ACL table") : null;
    }

    private ImportError? ReadNodes(ref JuteReader reader)
    {
        while (true)
        {
            var start = reader.Position;
            var path = Slice(ref reader, out var pathIsNull);
            if (reader.Failed || pathIsNull)
                return Unreadable(start, "path of a znode");
            if (path.Span.SequenceEqual(End))
                return null;
            var data = Slice(ref reader, out var dataIsNull);
            var acl = reader.Long();
            var stat = ReadStat(ref reader);
            if (reader.Failed)
                return Unreadable(start, "znode");
            // The table is written before the znodes, so it can lack a list. Then the log has the transaction that added it.
            var list = acl == OpenToAll ? OpenAcl
                : _acls.TryGetValue(acl, out var known) ? known
                : ZooKeeperReplay.UnknownAcl.ToArray();
            _nodes.Add(new(path, data, dataIsNull, list, stat));
        }
    }

    private static Znode ReadStat(ref JuteReader reader) => new()
    {
        Czxid = new(reader.Long()),
        Mzxid = new(reader.Long()),
        Ctime = reader.Long(),
        Mtime = reader.Long(),
        Version = reader.Int(),
        Cversion = reader.Int(),
        Aversion = reader.Int(),
        Owner = reader.Long(),
        Pzxid = new(reader.Long()),
    };

    private ImportError? ReadSeal(ref JuteReader reader)
    {
        var start = reader.Position;
        _adler.Append(_bytes.Span[_summed..start]);
        _summed = start;
        var sum = reader.Long();
        var mark = reader.NonNull();
        if (reader.Failed)
            return Unreadable(start, "seal");
        if (sum != _adler.Value)
            return new(File, start, "The checksum does not match: the file is damaged", ImportError.AnotherCopy);
        return mark.SequenceEqual(End) ? null : Unreadable(start + sizeof(long), "end of a seal");
    }

    private ImportError? ReadLaterParts(ref JuteReader reader)
    {
        // The digest and the last processed zxid can each be disabled. The remaining length shows which of them comes next.
        var hasDigest = !reader.Rest.IsEmpty && reader.Rest.Length != LastProcessedLength;
        if (hasDigest && ReadDigest(ref reader) is { } inDigest)
            return inDigest;
        if (reader.Rest.Length == LastProcessedLength)
        {
            LastProcessed = new(reader.Long());
            if (ReadSeal(ref reader) is { } inSeal)
                return inSeal;
        }
        return reader.Rest.IsEmpty ? null : Unreadable(reader.Position, "end");
    }

    private ImportError? ReadDigest(ref JuteReader reader)
    {
        var start = reader.Position;
        var zxid = new Zxid(reader.Long());
        var version = reader.Int();
        if (version < TxnDigest.KnownVersion)
            reader.NonNull();
        else
            Digest = new(zxid, version, (ulong)reader.Long());
        return reader.Failed ? Unreadable(start, "digest") : ReadSeal(ref reader);
    }

    private ReadOnlyMemory<byte> Slice(ref JuteReader reader, out bool isNull)
    {
        var length = reader.Buffer(out isNull).Length;
        return reader.Failed ? default : _bytes.Slice(reader.Position - length, length);
    }

    private ImportError Unreadable(int offset, string part) =>
        new(File, offset, $"The {part} is incomplete or invalid: the file is damaged", ImportError.AnotherCopy);
}
