namespace Quorate.Kernel.Storage;

/// <summary>The header of a journal record.</summary>
/// <param name="Index">The index of the entry.</param>
/// <param name="Term">The term of the entry.</param>
/// <param name="Time">The leader's time stamp.</param>
/// <param name="Commit">The commit index that was known when the record was written. Recovery may apply entries up to it.</param>
/// <param name="Chain">The chain value after this entry.</param>
/// <param name="BodyLength">The length of the body in bytes.</param>
/// <param name="BodyChecksum">The CRC-32C of the body.</param>
/// <param name="Flushed">
/// The last entry that had been flushed when this record was written. This is the flush mark of the record.
/// </param>
internal readonly record struct JournalEntry(
    LogIndex Index, Term Term, WallTime Time, LogIndex Commit, ulong Chain, int BodyLength, uint BodyChecksum, LogIndex Flushed)
{
    public LogPosition Position => new(Index, Term, Chain);
}

/// <summary>The layout of a record: a 64-byte header with its own checksum, the body, and zeros up to a multiple of eight bytes.</summary>
/// <remarks>
/// Little-endian: magic u32, header checksum u32, index u64, chain u64, time i64, commit u64, flushed u64, term u32, segment u32, body
/// length i32, body checksum u32.
/// <para>
/// Records begin at multiples of eight, so that a scan can find the next valid record after a corrupt one. Bodies contain data from
/// clients, which could imitate a record. The header checksum therefore starts from a salt that is derived from the member's disk id,
/// which clients never see. The header has the segment number because sectors of a deleted segment may appear in a newer file after a
/// crash.
/// </para>
/// </remarks>
internal static class JournalRecord
{
    public const int HeaderBytes = 64;

    public const int Alignment = 8;

    /// <summary>The maximum length of a body in bytes.</summary>
    public const int BodyBytesMax = 1 << 30;

    private const uint Magic = 0x4345_5251;   // "QREC"
    private const int ChecksumAt = 4;
    private const int FlushedAt = 40;
    private const int SegmentAt = 52;

    /// <summary>Returns the size of a record with a body of the given length, in bytes.</summary>
    public static int SizeOf(int bodyLength) => (HeaderBytes + bodyLength + Alignment - 1) & ~(Alignment - 1);

    /// <summary>Returns the initial value of the header checksums of a member's records.</summary>
    public static uint SaltOf(ulong diskId) => (uint)Hash64.Bits(diskId);

    /// <summary>Writes a record of <see cref="SizeOf"/> bytes without the fields that <see cref="Seal"/> adds.</summary>
    public static void Write(Span<byte> record, in JournalEntry entry, ReadOnlySpan<byte> body)
    {
        var fields = new FieldWriter(record);
        fields.UInt(Magic);
        fields.UInt(0);
        fields.ULong(entry.Index.Value);
        fields.ULong(entry.Chain);
        fields.ULong((ulong)entry.Time.Milliseconds);
        fields.ULong(entry.Commit.Value);
        fields.ULong(entry.Flushed.Value);
        fields.UInt(entry.Term.Value);
        fields.UInt(0);
        fields.UInt((uint)entry.BodyLength);
        fields.UInt(entry.BodyChecksum);
        fields.Bytes(body);
        record[fields.Length..].Clear();
    }

    /// <summary>Adds the fields that are known only when the record is written: its segment, and what has been flushed so far.</summary>
    public static void Seal(Span<byte> record, ulong segment, LogIndex flushed, uint salt)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(record[FlushedAt..], flushed.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(record[SegmentAt..], (uint)segment);
        BinaryPrimitives.WriteUInt32LittleEndian(record[ChecksumAt..], HeaderChecksum(record, salt));
    }

    /// <summary>Reads a header from memory, without verification.</summary>
    public static JournalEntry Read(ReadOnlySpan<byte> record)
    {
        var fields = new FieldReader(record[8..]);
        var index = new LogIndex(fields.ULong());
        var chain = fields.ULong();
        var time = new WallTime((long)fields.ULong());
        var commit = new LogIndex(fields.ULong());
        var flushed = new LogIndex(fields.ULong());
        var term = new Term(fields.UInt());
        fields.UInt();
        return new(index, term, time, commit, chain, (int)fields.UInt(), fields.UInt(), flushed);
    }

    /// <summary>Reads a header from a file. Returns false unless it is an intact header of this segment and member.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, ulong segment, uint salt, out JournalEntry entry)
    {
        entry = default;
        if (bytes.Length < HeaderBytes
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes) != Magic
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[SegmentAt..]) != (uint)segment
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[ChecksumAt..]) != HeaderChecksum(bytes, salt))
            return false;
        entry = Read(bytes);
        return entry.BodyLength is >= 0 and <= BodyBytesMax;
    }

    /// <summary>Returns the body of a record whose header has been read.</summary>
    public static ReadOnlySpan<byte> Body(ReadOnlySpan<byte> record, in JournalEntry entry) => record.Slice(HeaderBytes, entry.BodyLength);

    /// <summary>Returns whether the body of a record is complete and matches its checksum.</summary>
    public static bool IsWhole(ReadOnlySpan<byte> record, in JournalEntry entry) =>
        record.Length >= HeaderBytes + entry.BodyLength && Crc32C.Of(Body(record, entry)) == entry.BodyChecksum;

    /// <summary>Returns whether an entry continues the log after <paramref name="previous"/>.</summary>
    public static bool Continues(in JournalEntry entry, in LogPosition previous) =>
        entry.Index == previous.Index.Next
        && entry.Chain == Chain.Next(previous.Chain, entry.Index, entry.Term, entry.Time, entry.BodyChecksum, entry.BodyLength);

    private static uint HeaderChecksum(ReadOnlySpan<byte> record, uint salt) =>
        Crc32C.Of(record[(ChecksumAt + sizeof(uint))..HeaderBytes], salt);
}
