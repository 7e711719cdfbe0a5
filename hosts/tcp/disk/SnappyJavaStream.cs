using System.Buffers.Binary;
using Snappier;

namespace Quorate.Hosts.Tcp;

/// <summary>Decompresses the format of snappy-java's SnappyOutputStream: a header, and length-prefixed Snappy blocks.</summary>
/// <param name="source">The compressed data. It stays open.</param>
internal sealed class SnappyJavaStream(Stream source) : Stream
{
    private const int HeaderBytes = 16;   // the magic number and two versions

    /// <summary>ZooKeeper's blocks have 32 KiB. The limit keeps a corrupt length from exhausting memory.</summary>
    private const int BlockBytesMax = 1 << 20;

    private ReadOnlyMemory<byte> _unread;
    private byte[] _compressed = [];
    private byte[] _block = [];
    private bool _hasReadHeader;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    private static ReadOnlySpan<byte> Magic => [0x82, (byte)'S', (byte)'N', (byte)'A', (byte)'P', (byte)'P', (byte)'Y', 0];

    /// <inheritdoc/>
    /// <exception cref="InvalidDataException">The data is corrupt.</exception>
    public override int Read(Span<byte> buffer)
    {
        while (_unread.IsEmpty)
            if (!TryReadBlock())
                return 0;
        var count = Math.Min(buffer.Length, _unread.Length);
        _unread.Span[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Flush() => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private static Span<byte> Reserve(ref byte[] array, int length)
    {
        if (length is < 0 or > BlockBytesMax)
            throw new InvalidDataException("A Snappy block has an invalid length.");
        if (array.Length < length)
            array = new byte[length];
        return array.AsSpan(0, length);
    }

    private bool TryReadBlock()
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        if (!_hasReadHeader && !(TryFill(header) && header.StartsWith(Magic)))
            throw new InvalidDataException("The header of snappy-java is missing.");
        _hasReadHeader = true;
        if (!TryFill(header[..sizeof(int)]))
            return false;
        var compressed = Reserve(ref _compressed, BinaryPrimitives.ReadInt32BigEndian(header));
        if (!TryFill(compressed))
            return false;
        var length = Snappy.Decompress(compressed, Reserve(ref _block, Snappy.GetUncompressedLength(compressed)));
        _unread = _block.AsMemory(0, length);
        return true;
    }

    private bool TryFill(Span<byte> buffer) => source.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false) == buffer.Length;
}
