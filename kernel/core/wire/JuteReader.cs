namespace Quorate.Kernel.Wire;

/// <summary>
/// A reader for jute, ZooKeeper's binary encoding. Missing bytes or an invalid length set <see cref="Failed"/>, and all later results are
/// zero.
/// </summary>
/// <remarks>
/// A failed reader never reads past its bytes, so you can decode a whole record and check <see cref="Failed"/> once at its end. No
/// allocation depends on a count from the wire.
/// </remarks>
internal ref struct JuteReader(ReadOnlySpan<byte> bytes)
{
    private readonly ReadOnlySpan<byte> _bytes = bytes;
    private int _at;

    public bool Failed { get; private set; }

    /// <summary>The number of bytes read.</summary>
    public readonly int Position => _at;

    public readonly ReadOnlySpan<byte> Rest => _bytes[_at..];

    /// <summary>Marks the reader as failed because a value is invalid.</summary>
    public void Fail()
    {
        Failed = true;
        _at = _bytes.Length;
    }

    public byte Byte() => Take(1, out var span) ? span[0] : (byte)0;

    /// <summary>Reads a boolean. Any nonzero byte is true.</summary>
    public bool Bool() => Byte() != 0;

    /// <summary>Reads a big-endian 32-bit integer.</summary>
    public int Int() => Take(sizeof(int), out var span) ? BinaryPrimitives.ReadInt32BigEndian(span) : 0;

    /// <summary>Reads a big-endian 64-bit integer.</summary>
    public long Long() => Take(sizeof(long), out var span) ? BinaryPrimitives.ReadInt64BigEndian(span) : 0;

    /// <summary>Reads a buffer or string. A null value is returned as an empty span, with <paramref name="isNull"/> set.</summary>
    public ReadOnlySpan<byte> Buffer(out bool isNull)
    {
        var length = Int();
        isNull = length == -1;
        if (isNull || length == 0)
            return default;
        return Take(length, out var span) ? span : default;
    }

    /// <summary>Reads a buffer or string. Fails if it is null.</summary>
    public ReadOnlySpan<byte> NonNull()
    {
        var span = Buffer(out var isNull);
        if (isNull)
            Fail();
        return span;
    }

    /// <summary>
    /// Reads the element count of a vector. Any negative count is returned as 0, and −1 also sets <paramref name="isNull"/>.
    /// </summary>
    public int Count(out bool isNull)
    {
        var count = Int();
        isNull = count == -1;
        return Math.Max(count, 0);
    }

    private bool Take(int length, out ReadOnlySpan<byte> span)
    {
        if (length < 0 || length > _bytes.Length - _at)
        {
            Fail();
            span = default;
            return false;
        }
        span = _bytes.Slice(_at, length);
        _at += length;
        return true;
    }
}
