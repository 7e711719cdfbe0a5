namespace Quorate.Kernel.Storage;

/// <summary>The kinds of snapshot chunks.</summary>
internal enum SnapshotChunkKind : byte
{
    /// <summary>
    /// The first chunk. It holds the log position of the snapshot's last entry, followed by the state machine's own header.
    /// </summary>
    Header = 1,
    /// <summary>A chunk of state machine records, each prefixed with its 4-byte length.</summary>
    Content = 2,
    /// <summary>The last chunk. It holds the state digest against which the loaded content is verified.</summary>
    Trailer = 3,
}

/// <summary>The header of a snapshot chunk.</summary>
/// <param name="Kind">The kind of its contents.</param>
/// <param name="Snapshot">The number of the snapshot.</param>
/// <param name="Number">The number of the chunk in the file, from 0.</param>
/// <param name="PayloadBytes">The length of the payload after the header.</param>
/// <param name="PayloadChecksum">The CRC-32C of the payload.</param>
internal readonly record struct SnapshotChunk(
    SnapshotChunkKind Kind, ulong Snapshot, uint Number, int PayloadBytes, uint PayloadChecksum)
{
    /// <summary>
    /// The length of the header: magic u32, header checksum u32, version u32, kind u32, snapshot u64, number u32, payload length i32,
    /// payload checksum u32, zeros.
    /// </summary>
    public const int HeaderBytes = 40;

    /// <summary>The payload size of a full chunk in bytes. A larger record gets its own chunk.</summary>
    public const int FullBytes = 256 << 10;

    private const uint Magic = 0x504E_5351;   // "QSNP"
    private const int ChecksumAt = 4;
    private const int VersionAt = 8;

    public void Write(Span<byte> header, uint version = FormatVersion.First)
    {
        var fields = new FieldWriter(header[..HeaderBytes]);
        fields.UInt(Magic);
        fields.UInt(0);
        fields.UInt(version);
        fields.UInt((uint)Kind);
        fields.ULong(Snapshot);
        fields.UInt(Number);
        fields.UInt((uint)PayloadBytes);
        fields.UInt(PayloadChecksum);
        fields.UInt(0);
        BinaryPrimitives.WriteUInt32LittleEndian(header[ChecksumAt..], Checksum(header));
    }

    /// <summary>Reads and verifies a header, but not the payload.</summary>
    public static BlockCondition Read(ReadOnlySpan<byte> bytes, out SnapshotChunk chunk)
    {
        chunk = default;
        if (!bytes[..Math.Min(bytes.Length, HeaderBytes)].ContainsAnyExcept((byte)0))
            return BlockCondition.Blank;
        if (bytes.Length < HeaderBytes
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes) != Magic
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[ChecksumAt..]) != Checksum(bytes))
            return BlockCondition.Corrupt;
        if (VersionOf(bytes) > FormatVersion.Newest)
            return BlockCondition.Newer;
        var fields = new FieldReader(bytes[(VersionAt + sizeof(uint))..]);
        chunk = new((SnapshotChunkKind)fields.UInt(), fields.ULong(), fields.UInt(), (int)fields.UInt(), fields.UInt());
        return chunk.PayloadBytes >= 0 ? BlockCondition.Valid : BlockCondition.Corrupt;
    }

    /// <summary>Returns the format version in a header, without checking the header.</summary>
    public static uint VersionOf(ReadOnlySpan<byte> header) => BinaryPrimitives.ReadUInt32LittleEndian(header[VersionAt..]);

    private static uint Checksum(ReadOnlySpan<byte> header) => Crc32C.Of(header[(ChecksumAt + sizeof(uint))..HeaderBytes]);
}
