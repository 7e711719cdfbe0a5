namespace Quorate.Kernel.Importing;

/// <summary>A reader like <see cref="JuteReader"/> for a whole file. It keeps the checksum of all bytes that it has consumed.</summary>
/// <param name="bytes">The file.</param>
/// <param name="skipsBuffers">
/// Whether to checksum buffers but return them empty, so that a corrupt length field cannot cause a huge allocation.
/// </param>
internal sealed class JuteFileReader(FileBytes bytes, bool skipsBuffers)
{
    private Adler32 _adler = new();
    private bool _hasInvalidLength;

    /// <summary>The number of bytes read.</summary>
    public long Position { get; private set; }

    /// <summary>The Adler-32 checksum of all bytes read so far.</summary>
    public uint Checksum => _adler.Value;

    /// <summary>Whether the file has ended inside a value.</summary>
    public bool IsTruncated { get; private set; }

    /// <summary>Whether a value could not be read. All later results are zero or empty.</summary>
    public bool Failed => IsTruncated || _hasInvalidLength;

    public int Int() => new JuteReader(Take(sizeof(int))).Int();

    public long Long() => new JuteReader(Take(sizeof(long))).Long();

    /// <summary>Returns the next bytes without consuming them; fewer at the end of the file.</summary>
    public ReadOnlySpan<byte> Peek(int length) => bytes.Read(Position, length).Span;

    /// <summary>Consumes the next <paramref name="length"/> bytes. The returned span is valid until the next read.</summary>
    public ReadOnlySpan<byte> Take(int length)
    {
        if (Failed)
            return [];
        var taken = Peek(length);
        IsTruncated = taken.Length < length;
        if (IsTruncated)
            return [];
        _adler.Append(taken);
        Position += length;
        return taken;
    }

    /// <summary>Reads a buffer or string, which is valid until the next call.</summary>
    public ReadOnlySpan<byte> Buffer(out bool isNull)
    {
        var length = Int();
        isNull = length == -1;
        _hasInvalidLength |= length < -1;
        if (length <= 0)
            return [];
        if (!skipsBuffers)
            return Take(length);
        IsTruncated = !bytes.TryAppendTo(ref _adler, Position, length);
        Position += length;
        return [];
    }
}
