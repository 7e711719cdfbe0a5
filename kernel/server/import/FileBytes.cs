namespace Quorate.Kernel.Importing;

/// <summary>The decompressed content of a file, which may be larger than memory. Readers mostly move forward.</summary>
internal abstract class FileBytes : IDisposable
{
    /// <summary>The chunk size for scanning bytes that are not kept.</summary>
    public const int PortionBytes = 16 << 10;

    public static implicit operator FileBytes(byte[] bytes) => Of(bytes);

    /// <summary>Returns a file that is in memory.</summary>
    public static FileBytes Of(ReadOnlyMemory<byte> bytes) => new InMemory(bytes);

    /// <summary>Returns a part of the file, which is valid until the next call. It is shorter only at the end of the file.</summary>
    public abstract ReadOnlyMemory<byte> Read(long offset, int length);

    /// <inheritdoc/>
    public abstract void Dispose();

    /// <summary>Returns the offset of the first nonzero byte at or after an offset; null if there is none.</summary>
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

    /// <summary>Adds a part of the file to a checksum, in portions. Returns false if the file ends inside that part.</summary>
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
