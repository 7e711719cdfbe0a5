namespace Quorate.Hosts.Tcp;

/// <summary>The memory for an image of the kernel's state. Bytes beyond its capacity are only counted.</summary>
/// <remarks>It is not on the managed heap, so it causes no garbage collection, and is free as soon as the image is in its file.</remarks>
internal sealed unsafe class ImageBuffer : IDisposable
{
    private byte* _bytes;
    private int _capacity;

    /// <summary>Allocates the memory, and touches it: page faults would take the kernel thread much longer than the copy.</summary>
    public ImageBuffer(int capacity)
    {
        _bytes = (byte*)NativeMemory.Alloc((nuint)capacity);
        _capacity = capacity;
        for (var page = 0; page < capacity; page += Environment.SystemPageSize)
            _bytes[page] = 0;
    }

    /// <summary>The size of the image, also if it does not fit.</summary>
    public long Length { get; private set; }

    /// <summary>Whether the buffer has the whole image.</summary>
    public bool IsComplete => Length <= _capacity;

    /// <summary>The image, if it is complete.</summary>
    public ReadOnlySpan<byte> Written => Bytes[..(int)Length];

    private Span<byte> Bytes => new(_bytes, _capacity);

    public void Write(ReadOnlySpan<byte> bytes)
    {
        if (Length + bytes.Length <= _capacity)
            bytes.CopyTo(Bytes[(int)Length..]);
        Length += bytes.Length;
    }

    /// <summary>Appends a number with 7 bits in each byte, as <see cref="BinaryReader.Read7BitEncodedInt64"/> reads it.</summary>
    public void WriteNumber(ulong number)
    {
        Span<byte> bytes = stackalloc byte[RecordingFormat.NumberBytesMax];
        Write(bytes[..RecordingFormat.PutNumber(bytes, number)]);
    }

    /// <summary>Appends the length of a text and the text, as <see cref="BinaryReader.ReadString"/> reads it.</summary>
    public void WriteText(string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        WriteNumber((ulong)bytes.Length);
        Write(bytes);
    }

    public void Dispose()
    {
        NativeMemory.Free(_bytes);
        _bytes = null;
        _capacity = 0;
    }
}
