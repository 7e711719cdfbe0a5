using Quorate.Kernel.Ground;

namespace Quorate.Hosts.Tcp;

/// <summary>The bytes in the blocks of a recording. Each block begins with its length and its checksum.</summary>
/// <remarks>
/// A recording is never flushed, so a power failure can leave zeros or old data in it. They must not look like a fault of the kernel. The
/// stream ends before the first block that is incomplete or damaged.
/// </remarks>
internal sealed class CheckedBlocks(Stream file) : Stream
{
    public const int HeadBytes = 2 * sizeof(uint), BlockBytesMax = 1 << 20;

    private readonly byte[] _block = new byte[BlockBytesMax];
    private int _at, _end;
    private bool _hasEnded;

    /// <summary>The position in the file of the damaged block that has ended the stream; otherwise null.</summary>
    public long? DamagedAt { get; private set; }

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>Divides bytes into blocks, and passes on the head and the content of each.</summary>
    public static void Encode(ReadOnlySpan<byte> bytes, Action<ReadOnlySpan<byte>> append)
    {
        Span<byte> head = stackalloc byte[HeadBytes];
        while (!bytes.IsEmpty)
        {
            var block = bytes[..Math.Min(bytes.Length, BlockBytesMax)];
            BinaryPrimitives.WriteInt32LittleEndian(head, block.Length);
            BinaryPrimitives.WriteUInt32LittleEndian(head[sizeof(int)..], Crc32C.Of(block));
            append(head);
            append(block);
            bytes = bytes[block.Length..];
        }
    }

    public override int ReadByte() => HasBytes() ? _block[_at++] : -1;

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int Read(Span<byte> buffer)
    {
        var count = HasBytes() ? Math.Min(buffer.Length, _end - _at) : 0;
        _block.AsSpan(_at, count).CopyTo(buffer);
        _at += count;
        return count;
    }

    public override void Flush() { }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private bool HasBytes() => _at < _end || !(_hasEnded = _hasEnded || !TryReadBlock());

    private bool TryReadBlock()
    {
        var start = file.Position;
        Span<byte> head = stackalloc byte[HeadBytes];
        if (!TryFill(head))
            return false;
        var length = BinaryPrimitives.ReadInt32LittleEndian(head);
        var block = _block.AsSpan(0, length is > 0 and <= BlockBytesMax ? length : 0);
        if (!TryFill(block))
            return false;
        if (block.IsEmpty || Crc32C.Of(block) != BinaryPrimitives.ReadUInt32LittleEndian(head[sizeof(int)..]))
            DamagedAt = start;
        else
            (_at, _end) = (0, length);
        return DamagedAt is null;
    }

    private bool TryFill(Span<byte> bytes) => file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) == bytes.Length;
}
