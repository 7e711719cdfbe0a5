using System.Buffers.Binary;

namespace Quorate;

/// <summary>Splits the bytes received on a connection into frames.</summary>
internal sealed class FrameInbox(int frameBytesMax)
{
    private byte[] _partial = [];
    private int _length;

    /// <summary>Whether a frame had a length that is negative or above the limit.</summary>
    public bool IsTooLong { get; private set; }

    /// <summary>
    /// Takes the next complete frame, without its length. If there is none, returns false and keeps the incomplete frame. The frame is
    /// valid until the next call.
    /// </summary>
    public bool TryTake(ref ReadOnlySpan<byte> bytes, out ReadOnlySpan<byte> frame)
    {
        if (_length == 0 && SizeOf(bytes) is { } received && received <= bytes.Length)
        {
            frame = bytes[sizeof(int)..received];
            bytes = bytes[received..];
            return true;
        }
        frame = default;
        if (_length < sizeof(int))
            Keep(ref bytes, sizeof(int) - _length);
        if (SizeOf(_partial.AsSpan(0, _length)) is not { } whole)
            return false;
        Keep(ref bytes, whole - _length);
        if (_length < whole)
            return false;
        frame = _partial.AsSpan(sizeof(int), whole - sizeof(int));
        _length = 0;
        return true;
    }

    /// <summary>Returns a frame's size including its length prefix; null if the prefix is incomplete or out of range.</summary>
    private int? SizeOf(ReadOnlySpan<byte> start)
    {
        if (!BinaryPrimitives.TryReadInt32BigEndian(start, out var length))
            return null;
        IsTooLong = length < 0 || length > frameBytesMax;
        return IsTooLong ? null : sizeof(int) + length;
    }

    private void Keep(ref ReadOnlySpan<byte> bytes, int count)
    {
        count = Math.Min(count, bytes.Length);
        if (_partial.Length < _length + count)
            Array.Resize(ref _partial, Math.Max(_length + count, Math.Min(_partial.Length * 2, frameBytesMax + sizeof(int))));
        bytes[..count].CopyTo(_partial.AsSpan(_length));
        _length += count;
        bytes = bytes[count..];
    }
}
