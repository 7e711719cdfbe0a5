namespace Quorate.Kernel.Wire;

/// <summary>A writer for jute, ZooKeeper's binary encoding. It appends to an <see cref="Arena"/>.</summary>
internal readonly struct JuteWriter(Arena arena)
{
    /// <summary>The arena that receives the bytes.</summary>
    public Arena Arena { get; } = arena;

    /// <summary>The position of the next byte: the end of the arena.</summary>
    public int Position => Arena.Length;

    public void Byte(byte value) => Arena[Arena.Reserve(1)][0] = value;

    /// <summary>Writes a boolean as 0 or 1.</summary>
    public void Bool(bool value) => Byte(value ? (byte)1 : (byte)0);

    /// <summary>Writes a big-endian 32-bit integer.</summary>
    public void Int(int value) => BinaryPrimitives.WriteInt32BigEndian(Arena[Arena.Reserve(sizeof(int))], value);

    /// <summary>Writes a big-endian 64-bit integer.</summary>
    public void Long(long value) => BinaryPrimitives.WriteInt64BigEndian(Arena[Arena.Reserve(sizeof(long))], value);

    /// <summary>Writes a buffer or string with its length prefix.</summary>
    public void Buffer(ReadOnlySpan<byte> value)
    {
        Int(value.Length);
        Arena.Append(value);
    }

    /// <summary>Writes a null buffer, string or vector.</summary>
    public void Null() => Int(-1);

    /// <summary>Writes a buffer that may be null.</summary>
    public void Buffer(ReadOnlySpan<byte> value, bool isNull)
    {
        if (isNull)
            Null();
        else
            Buffer(value);
    }

    /// <summary>Writes bytes without a length prefix.</summary>
    public void Raw(ReadOnlySpan<byte> value) => Arena.Append(value);

    /// <summary>Reserves space for a 32-bit integer that <see cref="Patch"/> fills in later, and returns its offset.</summary>
    public int Gap() => Arena.Reserve(sizeof(int)).Offset;

    /// <summary>Writes the integer reserved by <see cref="Gap"/>.</summary>
    public void Patch(int gap, int value) => BinaryPrimitives.WriteInt32BigEndian(Arena[new Slice(gap, sizeof(int))], value);

    /// <summary>Starts a frame and reserves its length prefix. <see cref="EndFrame"/> writes it.</summary>
    public int BeginFrame() => Gap();

    /// <summary>Ends the frame that started at <paramref name="start"/> by writing its length prefix.</summary>
    public void EndFrame(int start) => Patch(start, Arena.Length - start - sizeof(int));
}
