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
    /// <summary>The serialized transaction: its header, its body and, in newer ZooKeeper versions, a tree digest.</summary>
    public required ReadOnlySpan<byte> Transaction { get; init; }

    /// <summary>The record's file, offset and header, which allow reading it again later.</summary>
    public LogPlace Place => new(File, Offset, Header);

    /// <summary>Creates an import error that points at this record, for a problem found although its checksum is valid.</summary>
    public ImportError Error(string what, string remedy) =>
        new(File, Offset, string.Create(CultureInfo.InvariantCulture, $"Record {Number}, transaction {Header.Zxid}: {what}"), remedy);
}

/// <summary>Reads and validates the records of a ZooKeeper transaction log (docs/semantics.md#transaction-logs).</summary>
/// <remarks>
/// A log ends with the zeros of preallocated space, at the end of the file, or with a record that was being written when the machine
/// stopped. Such a last record was never acknowledged and is skipped, with a <see cref="Note"/>. Only the last record can be torn. If a
/// complete record follows, the file is corrupt, and the rest must not be dropped silently.
/// </remarks>
/// <param name="file">The name of the log.</param>
/// <param name="bytes">The content of the log, beginning at <paramref name="start"/>.</param>
/// <param name="start">The file offset at which <paramref name="bytes"/> begins: 0, or the start of a record.</param>
internal sealed class ZooKeeperLog(string file, FileBytes bytes, long start = 0)
{
    /// <summary>The bytes of a record before its transaction: checksum and length.</summary>
    public const int FrameLength = sizeof(long) + sizeof(int);

    private const int Magic = 0x5A4B4C47;       // ZKLG
    private const int FormatVersion = 2;
    private const int FileHeaderLength = 2 * sizeof(int) + sizeof(long);
    private const byte EndMark = (byte)'B';

    /// <summary>Longer transactions are checksummed before they are loaded, so that a corrupt length cannot exhaust memory.</summary>
    private const int UncheckedBytesMax = 4 << 20;

    private (long Offset, TxnHeader Header, ReadOnlyMemory<byte> Transaction) _current;
    private long _at;
    private int _number;
    private bool _ended;

    /// <summary>The record that <see cref="MoveNext"/> has found. It is valid until the file is read again.</summary>
    public LogRecord Current => new()
    {
        File = file,
        Offset = _current.Offset,
        Number = _number,
        Header = _current.Header,
        Transaction = _current.Transaction.Span,
    };

    /// <summary>The number of bytes up to the end of the current record.</summary>
    public long End => _at;

    /// <summary>The error in the file, or null. After an error there is no next record.</summary>
    public ImportError? Error { get; private set; }

    /// <summary>A note for the operator if the log ends with a torn record; otherwise null.</summary>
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
        if (bytes.Read(0, FileHeaderLength).Length < FileHeaderLength || IsPadding(0))
        {
            HandleTornRecord();
            return false;
        }
        var reader = new JuteReader(bytes.Read(0, FileHeaderLength).Span);
        var magic = reader.Int();
        var version = reader.Int();
        var database = reader.Long();
        if (magic != Magic)
            Error = new(file, 0, "This is not a ZooKeeper transaction log: it does not begin with ZKLG", ImportError.Foreign);
        else if (version != FormatVersion)
            Error = ZooKeeperSnapshot.UnknownVersion(file, version);
        else if (database != 0)
            Error = new(
                file, 2 * sizeof(int), "The database number is not 0: the file is corrupt", ImportError.AnotherCopy);
        _at = FileHeaderLength;
        return Error is null;
    }

    private bool ReadRecord()
    {
        if (IsPadding(_at))
            return false;
        _number++;
        var frame = FrameAt(_at);
        if (frame is { Checksum: 0, Length: 0 })
        {
            HandleTornRecord();
            return false;
        }
        if (!HasEndMark(frame))
        {
            HandleMissingEndMark(frame);
            return false;
        }
        return ReadEntry(frame);
    }

    private bool ReadEntry(Frame frame)
    {
        var mayBeIntact = frame.Length <= UncheckedBytesMax || MatchesChecksum(frame);
        var entry = mayBeIntact ? bytes.Read(frame.Start, frame.Length) : default;
        var isIntact = entry.Length == frame.Length && frame.Checksum == Adler32.Of(entry.Span);
        if (!isIntact || entry.Length < TxnHeader.Length)
        {
            ReportCorruption(isIntact ? "it is too short for a transaction" : "its checksum does not match", IsPadding(frame.End + 1));
            return false;
        }
        _current = (start + _at, TxnHeader.Of(entry.Span), entry);
        _at = frame.End + 1;
        return true;
    }

    /// <summary>
    /// Classifies a record that lacks its end-of-record byte as torn or corrupt. It can be a torn write only if the file ends inside the
    /// record or has only zeros after it.
    /// </summary>
    private void HandleMissingEndMark(Frame frame)
    {
        var isLast = frame.Length < 0 || IsPadding(frame.End);
        if (frame.Length < 0 || EndsElsewhere(frame))
            ReportCorruption("its length is wrong", isLast && !ContainsRecord(_at));
        else if (!isLast)
            ReportCorruption("it does not end where its length says", isLast: false);
        else
            HandleTornRecord();
    }

    /// <summary>
    /// Whether the record's checksum matches when some other end-of-record byte is taken as its end. If so, the record was written
    /// completely, and its length field is corrupt.
    /// </summary>
    private bool EndsElsewhere(Frame frame)
    {
        var adler = new Adler32();
        var at = frame.Start;
        while (bytes.Read(at, FileBytes.PortionBytes).Span is { IsEmpty: false } portion)
        {
            if (portion[0] == EndMark && adler.Value == frame.Checksum)
                return true;
            var nextMark = portion[1..].IndexOf(EndMark);
            var passed = nextMark < 0 ? portion : portion[..(nextMark + 1)];
            adler.Append(passed);
            at += passed.Length;
        }
        return false;
    }

    private void HandleTornRecord()
    {
        if (ContainsRecord(_at))
            ReportCorruption("it is empty or truncated, although complete records follow", isLast: false);
        else
            Note = Invariantly($"{file} ends at byte {_at} with an incomplete record. It was never acknowledged and is not imported.");
    }

    private void ReportCorruption(string how, bool isLast)
    {
        var cut = isLast
            ? " This is the last record. If the machine stopped while it was being written, it was never acknowledged, "
                + Invariantly($"and you can import a copy of the file truncated to {start + _at} bytes.")
            : "";
        Error = new(file, start + _at, Invariantly($"Record {_number} is corrupt: {how}"), ImportError.AnotherCopy + cut);
    }

    private static string Invariantly(FormattableString text) => FormattableString.Invariant(text);

    /// <summary>Whether a complete record with a valid checksum begins anywhere at or after the given offset.</summary>
    private bool ContainsRecord(long at)
    {
        for (; bytes.FindNonZero(at) is { } nonZero; at++)
        {
            at = Math.Max(at, nonZero - FrameLength);   // skip runs of zeros, because a record's length field is nonzero
            if (IsLaterRecord(FrameAt(at)))
                return true;
        }
        return false;
    }

    /// <summary>
    /// Whether the frame starts an intact record with a higher zxid than the current record. Older records are ignored, because the znode
    /// data inside a torn record could itself be a copy of a log file.
    /// </summary>
    private bool IsLaterRecord(Frame frame)
    {
        if (frame.Checksum is < 0 or > uint.MaxValue || frame.Length < TxnHeader.Length)
            return false;
        var header = TxnHeader.Of(bytes.Read(frame.Start, TxnHeader.Length).Span);
        return header.Zxid > _current.Header.Zxid && HasEndMark(frame) && MatchesChecksum(frame);
    }

    /// <summary>Whether the file contains no nonzero byte at or after the given offset.</summary>
    private bool IsPadding(long at) => bytes.FindNonZero(at) is null;

    private bool HasEndMark(Frame frame) => frame.Length > 0 && bytes.Read(frame.End, 1).Span is [EndMark];

    private bool MatchesChecksum(Frame frame)
    {
        var adler = new Adler32();
        return bytes.TryAppendTo(ref adler, frame.Start, frame.Length) && adler.Value == frame.Checksum;
    }

    /// <summary>Reads the checksum and length that start a record. Returns an all-zero frame if the file ends too early.</summary>
    private Frame FrameAt(long at)
    {
        var reader = new JuteReader(bytes.Read(at, FrameLength).Span);
        var frame = new Frame(at + FrameLength, reader.Long(), reader.Int());
        return reader.Failed ? default : frame;
    }

    /// <summary>The file offset of a transaction, with the unverified checksum and length that precede it.</summary>
    private readonly record struct Frame(long Start, long Checksum, int Length)
    {
        /// <summary>The offset of the end mark.</summary>
        public long End => Start + Length;
    }
}
