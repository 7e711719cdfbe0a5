namespace Quorate.Kernel.Primitives;

/// <summary>A queue of bytes: appended at one end, removed at the other, and readable as spans in between.</summary>
/// <remarks>
/// A position is an offset into the stream of all bytes ever appended, so it stays valid when the backing array is compacted or
/// reallocated.
/// </remarks>
/// <param name="kept">When the queue becomes empty, it releases its array if the array is larger than this many bytes.</param>
internal sealed partial class ByteQueue(int kept = 64 << 10)
{
    private byte[] _bytes = [];
    private int _head, _end;
    private long _origin;   // the offset of _bytes[0] in the stream of all bytes ever appended

    /// <summary>The size of the array, in bytes.</summary>
    public int Capacity => _bytes.Length;

    public int Length => _end - _head;

    /// <summary>Appends a copy and returns its position.</summary>
    public long Append(ReadOnlySpan<byte> bytes)
    {
        if (_bytes.Length - _end < bytes.Length)
            MakeRoom(bytes.Length);
        bytes.CopyTo(_bytes.AsSpan(_end));
        _end += bytes.Length;
        return _origin + _end - bytes.Length;
    }

    /// <summary>Returns the bytes at the given position. The span is valid until the next <see cref="Append"/>.</summary>
    public ReadOnlySpan<byte> Read(long position, int length) => _bytes.AsSpan((int)(position - _origin), length);

    /// <summary>Removes all bytes before the given position.</summary>
    public void DropTo(long position)
    {
        _head = (int)(position - _origin);
        Invariant.Holds(_head >= 0 && _head <= _end);
        if (_head < _end)
            return;
        _origin = position;
        _head = _end = 0;
        if (_bytes.Length > kept)
            _bytes = [];
    }

    /// <summary>Releases the array if the queue is empty.</summary>
    public void Trim()
    {
        if (_end == 0)
            _bytes = [];
    }

    private void MakeRoom(int length)
    {
        var live = _end - _head;
        var isTight = live + (long)length > _bytes.Length / 2;
        var larger = isTight ? new byte[Math.Max(256, Math.Max(2L * _bytes.Length, live + length))] : _bytes;
        _bytes.AsSpan(_head, live).CopyTo(larger);
        _bytes = larger;
        _origin += _head;
        _head = 0;
        _end = live;
        Invariant.Holds(_bytes.Length - _end >= length);
    }
}
