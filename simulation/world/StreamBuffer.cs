namespace Quorate.Simulation;

/// <summary>A contiguous buffer for received bytes of a stream that have not been processed yet.</summary>
internal sealed class StreamBuffer
{
    private byte[] _bytes = new byte[256];
    private int _start, _end;

    public int Length => _end - _start;

    /// <summary>The bytes in the buffer. The span is valid until more bytes are added.</summary>
    public Span<byte> Bytes => _bytes.AsSpan(_start, Length);

    public void Add(ReadOnlySpan<byte> bytes)
    {
        if (_bytes.Length - _end < bytes.Length)
        {
            var length = Length;
            var larger = length + bytes.Length > _bytes.Length ? new byte[2 * (length + bytes.Length)] : _bytes;
            Bytes.CopyTo(larger);
            (_bytes, _start, _end) = (larger, 0, length);
        }
        bytes.CopyTo(_bytes.AsSpan(_end));
        _end += bytes.Length;
    }

    /// <summary>
    /// Removes the next complete frame, if any, and returns it without its length prefix. The span is valid until more bytes are added.
    /// </summary>
    public bool TryTakeFrame(out ReadOnlySpan<byte> frame)
    {
        frame = default;
        if (Length < sizeof(int))
            return false;
        var length = BinaryPrimitives.ReadInt32BigEndian(Bytes);
        if (Length - sizeof(int) < length)
            return false;
        frame = Bytes.Slice(sizeof(int), length);
        Skip(sizeof(int) + length);
        return true;
    }

    /// <summary>Removes bytes at the beginning.</summary>
    public void Skip(int count) => _start += count;

    /// <summary>Removes all bytes.</summary>
    public void Clear() => _start = _end = 0;
}
