using System.Diagnostics.CodeAnalysis;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Importing;

/// <summary>ZooKeeper's tree digest in a snapshot, and the transaction after which it was computed.</summary>
internal readonly record struct SnapshotDigest(Zxid Zxid, int Version, ulong Value);

/// <summary>A session as ZooKeeper stores it.</summary>
internal readonly record struct ImportedSession(SessionId Id, int TimeoutMilliseconds);

/// <summary>A znode in a ZooKeeper snapshot. The root has an empty path, and the encoded ACL begins with its entry count.</summary>
internal readonly ref struct SnapshotZnode
{
    public required ReadOnlySpan<byte> Path { get; init; }
    public required ReadOnlySpan<byte> Data { get; init; }
    public required bool DataIsNull { get; init; }
    public required ReadOnlySpan<byte> Acl { get; init; }
    public required Znode Stat { get; init; }
}

/// <summary>The receiver of a snapshot's content, in the order of the file. Each method returns an error message, or null.</summary>
internal interface IZooKeeperSnapshotSink
{
    string? Add(ImportedSession session);

    string? Add(in SnapshotZnode node);
}

/// <summary>Reads a ZooKeeper snapshot file: the sessions, the znodes with their ACLs, and the optional trailing digest and zxid.</summary>
/// <remarks>
/// A seal is the Adler-32 checksum of everything before it, including earlier seals. So every byte of the file is checked. The parts after
/// the first seal were added by later versions and may be missing; their lengths show which ones exist (docs/semantics.md#snapshots).
/// <para>
/// The file is read twice. <see cref="TryRead"/> checks it and keeps no content, so that corrupt counts and lengths take no memory.
/// <see cref="ReadInto"/> then holds the ACL table and one znode at a time.
/// </para>
/// </remarks>
internal sealed class ZooKeeperSnapshot
{
    /// <summary>The first four bytes of every snapshot: ZKSN.</summary>
    public const int Magic = 0x5A4B534E;

    public const int FormatVersion = 2;

    /// <summary>The placeholder for the header's database id, which no ZooKeeper version uses.</summary>
    public const long NoDatabaseId = -1;

    /// <summary>The id of <see cref="OpenAcl"/>, which is not in the ACL table.</summary>
    public const long OpenToAll = -1;

    private const int StatLength = 6 * sizeof(long) + 3 * sizeof(int);
    private const int SealLength = sizeof(long) + 5;
    private const int LastProcessedLength = sizeof(long) + SealLength;

    /// <summary>The sentinel path that terminates the list of znodes. ZooKeeper also writes it after every checksum.</summary>
    public static ReadOnlySpan<byte> End => "/"u8;

    /// <summary><see cref="End"/> as it appears in the file, with its length prefix.</summary>
    private static ReadOnlySpan<byte> EncodedEnd => [0, 0, 0, 1, (byte)'/'];

    /// <summary>The ACL with all permissions for world:anyone, which is not in the ACL table.</summary>
    public static readonly ReadOnlyMemory<byte> OpenAcl = AclList.Open.ToArray();

    private readonly FileBytes _bytes;
    private readonly JuteFileReader _reader;
    private readonly IZooKeeperSnapshotSink? _sink;   // null in the first pass, which only validates the file
    private readonly Dictionary<long, ReadOnlyMemory<byte>> _acls = [];
    private readonly Arena _record = new();

    private ZooKeeperSnapshot(string file, FileBytes bytes, IZooKeeperSnapshotSink? sink)
    {
        File = file;
        _bytes = bytes;
        _sink = sink;
        _reader = new(bytes, skipsBuffers: sink is null);
    }

    public string File { get; }

    /// <summary>The snapshot's optional tree digest, or null.</summary>
    public SnapshotDigest? Digest { get; private set; }

    /// <summary>The last transaction applied when the snapshot was completed; null if the file does not record it.</summary>
    public Zxid? LastProcessed { get; private set; }

    /// <summary>Checks the structure and the checksums of a file.</summary>
    public static bool TryRead(
        string file, FileBytes bytes, [NotNullWhen(true)] out ZooKeeperSnapshot? snapshot, [NotNullWhen(false)] out ImportError? flaw)
    {
        snapshot = new(file, bytes, sink: null);
        flaw = snapshot.Read();
        if (flaw is not null)
            snapshot = null;
        return flaw is null;
    }

    /// <summary>Reads the sessions and znodes. Returns an error if the sink rejects one, or if the file is no longer intact.</summary>
    public ImportError? ReadInto(IZooKeeperSnapshotSink sink) => new ZooKeeperSnapshot(File, _bytes, sink).Read();

    private ImportError? Read() => ReadHeader() ?? ReadSessions() ?? ReadAcls() ?? ReadNodes() ?? ReadSeal() ?? ReadLaterParts();

    private ImportError? ReadHeader()
    {
        var magic = _reader.Int();
        var version = _reader.Int();
        _reader.Long();
        if (_reader.Failed)
            return Unreadable(0, "header");
        if (magic != Magic)
            return new(File, 0, "This is not a ZooKeeper snapshot: it does not begin with ZKSN", ImportError.Foreign);
        return version == FormatVersion ? null : UnknownVersion(File, version);
    }

    /// <summary>Creates the error for a file whose format is newer than this code.</summary>
    public static ImportError UnknownVersion(string file, int version)
    {
        var what = string.Create(CultureInfo.InvariantCulture, $"The file has format version {version}, not {FormatVersion}");
        return new(file, sizeof(int), what, ImportError.AnotherCopy);
    }

    private ImportError? ReadSessions()
    {
        var start = _reader.Position;
        for (var left = _reader.Int(); left > 0 && !_reader.Failed; left--)
        {
            var session = new ImportedSession(new(_reader.Long()), _reader.Int());
            if (!_reader.Failed && _sink?.Add(session) is { } flaw)
                return Invalid(flaw);
        }
        return _reader.Failed ? Unreadable(start, "session table") : null;
    }

    private ImportError? ReadAcls()
    {
        var start = _reader.Position;
        for (var left = _reader.Int(); left > 0 && !_reader.Failed; left--)
        {
            var id = _reader.Long();
            if (_sink is null)
                SkipAcl();
            else
                _acls[id] = ReadAcl();
        }
        return _reader.Failed ? Unreadable(start, "ACL table") : null;
    }

    private void SkipAcl()
    {
        for (var left = _reader.Int(); left > 0 && !_reader.Failed; left--)
        {
            _reader.Int();
            _reader.Buffer(out _);
            _reader.Buffer(out _);
        }
    }

    private ReadOnlyMemory<byte> ReadAcl()
    {
        var count = _reader.Int();
        if (count == -1)
            return OpenAcl;
        _record.Clear();
        var writer = new JuteWriter(_record);
        writer.Int(count);
        for (var left = count; left > 0 && !_reader.Failed; left--)
        {
            writer.Int(_reader.Int());
            writer.Buffer(_reader.Buffer(out var schemeIsNull), schemeIsNull);
            writer.Buffer(_reader.Buffer(out var idIsNull), idIsNull);
        }
        return _record.Written.ToArray();
    }

    private ImportError? ReadNodes()
    {
        var start = _reader.Position;
        while (!_reader.Peek(EncodedEnd.Length).SequenceEqual(EncodedEnd))
            if (ReadNode() is { } flaw)
                return flaw;
        if (_reader.Position == start)
            return new(File, start, "The snapshot has no znodes, not even the root", ImportError.AnotherCopy);
        _reader.Take(EncodedEnd.Length);
        return null;
    }

    private ImportError? ReadNode()
    {
        var start = _reader.Position;
        _record.Clear();
        var path = _record.Append(_reader.Buffer(out var pathIsNull));
        var data = _record.Append(_reader.Buffer(out var dataIsNull));
        var acl = AclOf(_reader.Long());
        var stat = ReadStat(new(_reader.Take(StatLength)));
        if (_reader.Failed || pathIsNull)
            return Unreadable(start, "znode");
        var node = new SnapshotZnode { Path = _record[path], Data = _record[data], DataIsNull = dataIsNull, Acl = acl, Stat = stat };
        return _sink?.Add(node) is { } flaw ? Invalid(flaw) : null;
    }

    /// <summary>
    /// Looks up an ACL. ZooKeeper writes the ACL table before the znodes, so it may lack an ACL that was added during the snapshot.
    /// Replaying the log then restores it.
    /// </summary>
    private ReadOnlySpan<byte> AclOf(long id) =>
        id == OpenToAll ? OpenAcl.Span
        : _acls.TryGetValue(id, out var known) ? known.Span
        : ZooKeeperReplay.UnknownAcl;

    private static Znode ReadStat(JuteReader reader) => new()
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

    private ImportError? ReadSeal()
    {
        var start = _reader.Position;
        var expected = _reader.Checksum;
        var sum = _reader.Long();
        var mark = _reader.Take(EncodedEnd.Length);
        if (_reader.Failed)
            return Unreadable(start, "seal");
        if (sum != expected)
            return new(File, start, "The checksum does not match: the file is corrupt", ImportError.AnotherCopy);
        return mark.SequenceEqual(EncodedEnd) ? null : Unreadable(start + sizeof(long), "end of a seal");
    }

    private ImportError? ReadLaterParts()
    {
        // The digest and the last processed zxid can each be disabled. The remaining length shows which of them comes next.
        var hasDigest = !EndsAfter(0) && !EndsAfter(LastProcessedLength);
        if (hasDigest && ReadDigest() is { } inDigest)
            return inDigest;
        if (EndsAfter(LastProcessedLength))
        {
            LastProcessed = new(_reader.Long());
            if (ReadSeal() is { } inSeal)
                return inSeal;
        }
        return EndsAfter(0) ? null : Unreadable(_reader.Position, "end");
    }

    private bool EndsAfter(int length) => _reader.Peek(length + 1).Length == length;

    private ImportError? ReadDigest()
    {
        var start = _reader.Position;
        var zxid = new Zxid(_reader.Long());
        var version = _reader.Int();
        if (version < TxnDigest.KnownVersion)
            _reader.Buffer(out _);
        else
            Digest = new(zxid, version, (ulong)_reader.Long());
        return _reader.Failed ? Unreadable(start, "digest") : ReadSeal();
    }

    private ImportError Invalid(string what) => new(File, null, what, ImportError.AnotherCopy);

    private ImportError Unreadable(long offset, string part)
    {
        var what = _reader.IsTruncated
            ? $"The snapshot is incomplete or corrupt: the file ends inside this {part}"
            : $"The {part} is invalid: the file is corrupt";
        return new(File, offset, what, ImportError.AnotherCopy);
    }
}
