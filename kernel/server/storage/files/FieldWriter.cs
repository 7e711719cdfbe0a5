namespace Quorate.Kernel.Storage;

/// <summary>Writes little-endian fields in order. All files use this encoding.</summary>
internal ref struct FieldWriter(Span<byte> bytes)
{
    private readonly Span<byte> _bytes = bytes;

    /// <summary>The number of bytes written so far.</summary>
    public int Length { get; private set; }

    public void Byte(byte value) => _bytes[Length++] = value;

    public void UInt(uint value)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(_bytes[Length..], value);
        Length += sizeof(uint);
    }

    public void ULong(ulong value)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(_bytes[Length..], value);
        Length += sizeof(ulong);
    }

    public void Position(in LogPosition value)
    {
        ULong(value.Index.Value);
        UInt(value.Term.Value);
        ULong(value.Chain);
    }

    public void Bytes(scoped ReadOnlySpan<byte> value)
    {
        value.CopyTo(_bytes[Length..]);
        Length += value.Length;
    }
}

/// <summary>
/// Reads fields that <see cref="FieldWriter"/> wrote. The caller must validate the bytes first, because reading past their end throws.
/// </summary>
internal ref struct FieldReader(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _rest = bytes;

    public byte Byte() => Bytes(1)[0];

    public uint UInt() => BinaryPrimitives.ReadUInt32LittleEndian(Bytes(sizeof(uint)));

    public ulong ULong() => BinaryPrimitives.ReadUInt64LittleEndian(Bytes(sizeof(ulong)));

    public LogPosition Position() => new(new(ULong()), new(UInt()), ULong());

    public ReadOnlySpan<byte> Bytes(int length)
    {
        var value = _rest[..length];
        _rest = _rest[length..];
        return value;
    }
}
