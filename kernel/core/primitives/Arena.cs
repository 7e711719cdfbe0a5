namespace Quorate.Kernel;

/// <summary>Represents a byte range in an <see cref="Arena"/>.</summary>
public readonly record struct Slice(int Offset, int Length);

/// <summary>
/// Represents a growable buffer for bytes that share a lifetime. Bytes are appended, addressed as slices, and discarded together by
/// <see cref="Clear"/>.
/// </summary>
/// <remarks>
/// Spans are valid until the next append, because the array may be reallocated. Slices are valid until <see cref="Clear"/> is called. The
/// arena retains its capacity up to a limit, so it does not allocate under steady load.
/// </remarks>
public sealed class Arena
{
    private readonly int _retainedMax;
    private byte[] _bytes;
    private long _removed;

    /// <summary>
    /// Initializes a new instance of the <see cref="Arena"/> class with a capacity of <paramref name="initial"/> bytes. <see cref="Clear"/>
    /// releases arrays larger than <paramref name="kept"/> bytes.
    /// </summary>
    public Arena(int initial = 4096, int kept = 4 << 20)
    {
        _bytes = new byte[initial];
        _retainedMax = Math.Max(initial, kept);
    }

    /// <summary>The number of bytes appended since the last <see cref="Clear"/>.</summary>
    internal int Length { get; private set; }

    /// <summary>The size of the array, in bytes.</summary>
    internal int Capacity => _bytes.Length;

    /// <summary>The number of bytes ever appended, including those that were removed again.</summary>
    internal long Appended => _removed + Length;

    internal Span<byte> this[Slice slice] => _bytes.AsSpan(slice.Offset, slice.Length);

    /// <summary>Gets all appended bytes.</summary>
    public ReadOnlySpan<byte> Written => _bytes.AsSpan(0, Length);

    /// <summary>Appends a copy of <paramref name="bytes"/>.</summary>
    internal Slice Append(ReadOnlySpan<byte> bytes)
    {
        var slice = Reserve(bytes.Length);
        bytes.CopyTo(this[slice]);
        return slice;
    }

    /// <summary>Appends <paramref name="length"/> uninitialized bytes. The caller must write all of them.</summary>
    internal Slice Reserve(int length)
    {
        Invariant.Holds(length >= 0);
        if (_bytes.Length - Length < length)
            Grow(length);
        var slice = new Slice(Length, length);
        Length += length;
        return slice;
    }

    /// <summary>Truncates the arena to <paramref name="length"/> bytes.</summary>
    internal void CutTo(int length)
    {
        Invariant.Holds(length >= 0 && length <= Length);
        _removed += Length - length;
        Length = length;
    }

    /// <summary>Removes all bytes.</summary>
    public void Clear()
    {
        CutTo(0);
        if (_bytes.Length > _retainedMax)
            _bytes = new byte[_retainedMax];
    }

    private void Grow(int length)
    {
        var wanted = Math.Max((long)Length + length, Math.Min((long)_bytes.Length * 2, Array.MaxLength));
        Invariant.Holds(wanted <= Array.MaxLength);
        Array.Resize(ref _bytes, (int)wanted);
    }
}
