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
/// The last entry that had been flushed when this record was written. Recovery uses it to tell corruption from a torn write.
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

    /// <summary>
    /// Derives the seed for a member's record header checksums from its disk id. Clients do not know it, so their data cannot pass as a
    /// valid record.
    /// </summary>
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

    /// <summary>
    /// Completes a record's header just before it goes to disk: fills in the segment number, the last flushed index and the header
    /// checksum.
    /// </summary>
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

    /// <summary>
    /// Parses and verifies a record header that was read from disk. Returns false if it is corrupt, or was written for another segment or
    /// by another member.
    /// </summary>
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

    /// <summary>
    /// Returns whether the given entry directly follows <paramref name="previous"/>: it has the next index, and its chained checksum
    /// matches.
    /// </summary>
    public static bool Continues(in JournalEntry entry, in LogPosition previous) =>
        entry.Index == previous.Index.Next
        && entry.Chain == Chain.Next(previous.Chain, entry.Index, entry.Term, entry.Time, entry.BodyChecksum, entry.BodyLength);

    private static uint HeaderChecksum(ReadOnlySpan<byte> record, uint salt) =>
        Crc32C.Of(record[(ChecksumAt + sizeof(uint))..HeaderBytes], salt);
}
