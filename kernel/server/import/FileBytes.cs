namespace Quorate.Kernel.Importing;

/// <summary>The decompressed content of a file, which may be larger than memory. Readers mostly move forward.</summary>
internal abstract class FileBytes : IDisposable
{
    /// <summary>The chunk size for scanning a file without holding it in memory.</summary>
    public const int PortionBytes = 16 << 10;

    public static implicit operator FileBytes(byte[] bytes) => Of(bytes);

    /// <summary>Wraps the given bytes as an in-memory file.</summary>
    public static FileBytes Of(ReadOnlyMemory<byte> bytes) => new InMemory(bytes);

    /// <summary>Reads <paramref name="length"/> bytes, or fewer at the end of the file. The result is valid until the next call.</summary>
    public abstract ReadOnlyMemory<byte> Read(long offset, int length);

    /// <inheritdoc/>
    public abstract void Dispose();

    /// <summary>Returns the position of the first nonzero byte at or after <paramref name="offset"/>; null if there is none.</summary>
    public long? FindNonZero(long offset)
    {
        while (Read(offset, PortionBytes).Span is { IsEmpty: false } portion)
        {
            var index = portion.IndexOfAnyExcept((byte)0);
            if (index >= 0)
                return offset + index;
            offset += portion.Length;
        }
        return null;
    }

    /// <summary>Adds the given byte range to the checksum, chunk by chunk. Returns false if the file ends before the range does.</summary>
    public bool TryAppendTo(ref Adler32 checksum, long offset, int length)
    {
        while (length > 0 && Read(offset, Math.Min(length, PortionBytes)).Span is { IsEmpty: false } portion)
        {
            checksum.Append(portion);
            offset += portion.Length;
            length -= portion.Length;
        }
        return length == 0;
    }

    private sealed class InMemory(ReadOnlyMemory<byte> bytes) : FileBytes
    {
        public override ReadOnlyMemory<byte> Read(long offset, int length) =>
            offset < bytes.Length ? bytes.Slice((int)offset, Math.Min(length, bytes.Length - (int)offset)) : default;

        public override void Dispose() { }
    }
}
