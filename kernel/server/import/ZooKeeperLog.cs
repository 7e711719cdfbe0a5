using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Importing;

/// <summary>A record of a transaction log.</summary>
internal readonly ref struct LogRecord
{
    public required string File { get; init; }
    /// <summary>The position of the record in the file.</summary>
    public required long Offset { get; init; }
    /// <summary>The number of the record in the file, from 1.</summary>
    public required int Number { get; init; }
    public required TxnHeader Header { get; init; }
    /// <summary>The header, the transaction's own record, and a digest in newer files.</summary>
    public required ReadOnlySpan<byte> Transaction { get; init; }

    /// <summary>The place at which the record can be read again.</summary>
    public LogPlace Place => new(File, Offset, Header);

    /// <summary>Creates an error for something in this record that its checksum did not reveal.</summary>
    public ImportError Error(string what, string remedy) =>
        new(File, Offset, string.Create(CultureInfo.InvariantCulture, $"Record {Number}, transaction {Header.Zxid}: {what}"), remedy);
}

/// <summary>A reader for a transaction log of ZooKeeper, which checks its records (docs/semantics.md#transaction-logs).</summary>
/// <remarks>
/// A log ends with the zeros of preallocated space, at the end of the file, or with a record that was being written when the machine
/// stopped. Such a last record was never acknowledged and is skipped, with a <see cref="Note"/>. Only the last record can be torn. If a
/// complete record follows, the file is damaged, and the rest must not be dropped silently.
/// </remarks>
/// <param name="file">The name of the log.</param>
/// <param name="bytes">Its bytes.</param>
/// <param name="start">The position of the bytes in the file: 0, or that of a record.</param>
internal ref struct ZooKeeperLog(string file, ReadOnlySpan<byte> bytes, long start = 0)
{
    /// <summary>The bytes of a record before its transaction: checksum and length.</summary>
    public const int FrameLength = sizeof(long) + sizeof(int);

    private const int Magic = 0x5A4B4C47;       // ZKLG
    private const int FormatVersion = 2;
    private const int FileHeaderLength = 2 * sizeof(int) + sizeof(long);
    private const byte EndMark = (byte)'B';

    private readonly ReadOnlySpan<byte> _bytes = bytes;
    private int _at;
    private int _number;
    private bool _ended;

    public LogRecord Current { get; private set; }

    /// <summary>The number of bytes up to the end of the current record.</summary>
    public readonly int End => _at;

    /// <summary>The error in the file, or null. After an error there is no next record.</summary>
    public ImportError? Error { get; private set; }

    /// <summary>A note for the operator on the end of the log, or null.</summary>
    public string? Note { get; private set; }

    /// <summary>Advances to the next record. Returns false at the end, or if there is an <see cref="Error"/>.</summary>
    public bool MoveNext()
    {
        if (_ended)
            return false;
        var isPastHeader = start + _at > 0 || ReadFileHeader();
        _ended = !isPastHeader || !ReadRecord();
        return !_ended;
    }

    private bool ReadFileHeader()
    {
        // If a server stopped directly after creating the file, it is empty, truncated, or all zeros.
        if (_bytes.Length < FileHeaderLength || !_bytes.ContainsAnyExcept((byte)0))
        {
            HandleTornRecord();
            return false;
        }
        var reader = new JuteReader(_bytes);
        var magic = reader.Int();
        var version = reader.Int();
        var database = reader.Long();
        if (magic != Magic)
            Error = new(file, 0, "This is not a transaction log of ZooKeeper: it does not begin with ZKLG", ImportError.Foreign);
        else if (version != FormatVersion)
            Error = ZooKeeperSnapshot.UnknownVersion(file, version);
        else if (database != 0)
            Error = new(
                file, 2 * sizeof(int), "The database number is not 0: the file is damaged", ImportError.AnotherCopy);
        _at = FileHeaderLength;
        return Error is null;
    }

    private bool ReadRecord()
    {
        var rest = _bytes[_at..];
        if (!rest.ContainsAnyExcept((byte)0))
            return false;
        _number++;
        if (rest.Length < FrameLength || !rest[..FrameLength].ContainsAnyExcept((byte)0))
        {
            HandleTornRecord();
            return false;
        }
        var checksum = BinaryPrimitives.ReadInt64BigEndian(rest);
        var length = BinaryPrimitives.ReadInt32BigEndian(rest[sizeof(long)..]);
        if (length <= 0 || length >= rest.Length - FrameLength || rest[FrameLength + length] != EndMark)
        {
            HandleMissingEndMark(rest, checksum, length);
            return false;
        }
        return ReadEntry(rest.Slice(FrameLength, length), checksum, rest[(FrameLength + length + 1)..]);
    }

    private bool ReadEntry(ReadOnlySpan<byte> entry, long checksum, ReadOnlySpan<byte> behind)
    {
        var isIntact = checksum == Adler32.Of(entry);
        if (!isIntact || entry.Length < TxnHeader.Length)
        {
            ReportDamage(isIntact ? "it is too short for a transaction" : "its checksum does not match", behind);
            return false;
        }
        Current = new() { File = file, Offset = start + _at, Number = _number, Header = TxnHeader.Of(entry), Transaction = entry };
        _at += FrameLength + entry.Length + 1;
        return true;
    }

    /// <summary>Handles a record without its end mark: it is torn if the file ends inside it, or has only zeros after it.</summary>
    private void HandleMissingEndMark(ReadOnlySpan<byte> rest, long checksum, int length)
    {
        var behind = length >= 0 && length < rest.Length - FrameLength ? rest[(FrameLength + length)..] : default;
        if (length < 0 || EndsElsewhere(rest[FrameLength..], checksum))
            ReportDamage("its length is wrong", behind);
        else if (behind.ContainsAnyExcept((byte)0))
            ReportDamage("it does not end where its length says", behind);
        else
            HandleTornRecord();
    }

    /// <summary>Whether the checksum matches the bytes up to another end mark. Then only the length of the record is wrong.</summary>
    private static bool EndsElsewhere(ReadOnlySpan<byte> entry, long checksum)
    {
        var adler = new Adler32();
        for (var mark = entry.IndexOf(EndMark); mark >= 0; mark = entry.IndexOf(EndMark))
        {
            adler.Append(entry[..mark]);
            if (adler.Value == checksum)
                return true;
            adler.Append(entry.Slice(mark, 1));
            entry = entry[(mark + 1)..];
        }
        return false;
    }

    private void HandleTornRecord()
    {
        if (ContainsRecord(_bytes[_at..]))
            ReportDamage("it is empty or cut off, although complete records follow", _bytes[_at..]);
        else
            Note = Invariantly($"{file} ends at byte {_at} with an incomplete record. It was never acknowledged and is not imported.");
    }

    private void ReportDamage(string how, ReadOnlySpan<byte> behind)
    {
        var cut = behind.ContainsAnyExcept((byte)0)
            ? ""
            : " This is the last record. If the machine stopped while it was being written, it was never acknowledged, "
                + Invariantly($"and you can import a copy of the file that is cut to {start + _at} bytes.");
        Error = new(file, start + _at, Invariantly($"Record {_number} is damaged: {how}"), ImportError.AnotherCopy + cut);
    }

    private static string Invariantly(FormattableString text) => FormattableString.Invariant(text);

    /// <summary>Whether <paramref name="rest"/> contains a complete record with a valid checksum at any position.</summary>
    /// <remarks>
    /// Only a transaction after the current transaction counts, because the data of a torn record can be a copy of a log.
    /// </remarks>
    private readonly bool ContainsRecord(ReadOnlySpan<byte> rest)
    {
        for (; rest.Length > FrameLength; rest = rest[1..])
        {
            var zeros = rest.IndexOfAnyExcept((byte)0);
            if (zeros < 0)
                return false;
            // A record begins with at least four zeros of its checksum, and its length is not 0.
            rest = rest[Math.Max(0, zeros - FrameLength)..];
            if (IsRecord(rest) && TxnHeader.Of(rest[FrameLength..]).Zxid > Current.Header.Zxid)
                return true;
        }
        return false;
    }

    private static bool IsRecord(ReadOnlySpan<byte> at)
    {
        if (at.Length <= FrameLength || BinaryPrimitives.ReadInt32BigEndian(at) != 0)
            return false;
        var length = BinaryPrimitives.ReadInt32BigEndian(at[sizeof(long)..]);
        return length >= TxnHeader.Length && length < at.Length - FrameLength && at[FrameLength + length] == EndMark
            && BinaryPrimitives.ReadUInt32BigEndian(at[sizeof(int)..]) == Adler32.Of(at.Slice(FrameLength, length));
    }
}
