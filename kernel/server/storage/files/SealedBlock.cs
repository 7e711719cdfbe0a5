namespace Quorate.Kernel.Storage;

/// <summary>The result of validating a checksummed block that was read from a file.</summary>
internal enum BlockCondition : byte
{
    /// <summary>Never written: only zeros, or no bytes.</summary>
    Blank,
    /// <summary>Intact.</summary>
    Valid,
    /// <summary>The block is corrupt: its magic number, length or checksum is wrong.</summary>
    Corrupt,
    /// <summary>Written by a newer version of this program, which is needed to read it.</summary>
    Newer,
    /// <summary>Written by an older version of this program, in a format that is not supported any more.</summary>
    Older,
}

/// <summary>
/// A small block with magic number, format version, length and checksum before its payload. Superblock slots, tail mark slots and segment
/// headers are such blocks.
/// </summary>
/// <remarks>The prefix is the same in every format version, so that a newer version can be distinguished from corruption.</remarks>
internal static class SealedBlock
{
    /// <summary>The length of the prefix: magic (8 bytes), version (4), payload length (4), checksum (4), zeros (4).</summary>
    public const int PrefixBytes = 24;

    private const int VersionAt = 8;
    private const int LengthAt = 12;
    private const int ChecksumAt = 16;

    /// <summary>Returns a block's bytes, or fewer if the file is too short.</summary>
    public static ReadOnlySpan<byte> At(ReadOnlySpan<byte> file, int offset, int length) =>
        offset >= file.Length ? default : file.Slice(offset, Math.Min(length, file.Length - offset));

    /// <summary>Returns the payload area of the given block, which follows the prefix.</summary>
    public static Span<byte> Payload(Span<byte> block) => block[PrefixBytes..];

    /// <summary>
    /// Writes the prefix and checksum of a block whose payload of <paramref name="length"/> bytes is already in place, and zeroes the rest
    /// of the block. Binaries that do not support <paramref name="version"/> will reject the block.
    /// </summary>
    public static void Seal(Span<byte> block, ulong magic, int length, uint version = FormatVersion.First)
    {
        block[(PrefixBytes + length)..].Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(block, magic);
        BinaryPrimitives.WriteUInt32LittleEndian(block[VersionAt..], version);
        BinaryPrimitives.WriteInt32LittleEndian(block[LengthAt..], length);
        BinaryPrimitives.WriteUInt32LittleEndian(block[(ChecksumAt + sizeof(uint))..], 0);
        BinaryPrimitives.WriteUInt32LittleEndian(block[ChecksumAt..], Checksum(block, length));
    }

    /// <summary>Checks a block, and returns its payload if it is valid. A payload that is too short counts as corruption.</summary>
    public static BlockCondition Read(
        ReadOnlySpan<byte> block, ulong magic, out ReadOnlySpan<byte> payload, int payloadBytesMin = 0,
        uint newestFormat = FormatVersion.Newest)
    {
        payload = default;
        if (!block.ContainsAnyExcept((byte)0))
            return BlockCondition.Blank;
        if (block.Length < PrefixBytes || BinaryPrimitives.ReadUInt64LittleEndian(block) != magic)
            return BlockCondition.Corrupt;
        var length = BinaryPrimitives.ReadInt32LittleEndian(block[LengthAt..]);
        if (length < 0 || length > block.Length - PrefixBytes
            || BinaryPrimitives.ReadUInt32LittleEndian(block[ChecksumAt..]) != Checksum(block, length))
            return BlockCondition.Corrupt;
        if (VersionOf(block) > newestFormat)
            return BlockCondition.Newer;
        payload = block.Slice(PrefixBytes, length);
        return length < payloadBytesMin ? BlockCondition.Corrupt : BlockCondition.Valid;
    }

    /// <summary>Returns the format version in a block, without checking the block.</summary>
    public static uint VersionOf(ReadOnlySpan<byte> block) =>
        block.Length < PrefixBytes ? 0 : BinaryPrimitives.ReadUInt32LittleEndian(block[VersionAt..]);

    private static uint Checksum(ReadOnlySpan<byte> block, int length) =>
        Crc32C.Of(block.Slice(PrefixBytes, length), Crc32C.Of(block[..ChecksumAt]));
}
