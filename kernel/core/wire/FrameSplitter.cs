namespace Quorate.Kernel;

/// <summary>Specifies the kind of data at the start of a receive buffer.</summary>
public enum FrameKind : byte
{
    /// <summary>An incomplete frame: receive more bytes.</summary>
    NeedMore,
    /// <summary>A complete frame.</summary>
    Frame,
    /// <summary>A four-letter word and its arguments, sent instead of the first frame.</summary>
    FourLetterWord,
    /// <summary>Invalid data: close the connection. See <see cref="FrameSplitter.Fault"/> for the reason.</summary>
    Bad,
}

/// <summary>
/// Splits the bytes of a client connection into frames, in place. The host passes its receive buffer and then removes the consumed bytes
/// (docs/protocol.md#frames). A connection may start with a four-letter word instead (docs/semantics.md#four-letter-words).
/// </summary>
/// <remarks>
/// The length prefix is validated as soon as its four bytes arrive, so an oversized frame closes the connection before its payload is
/// received. Only the first four bytes on a connection can be a four-letter word. After that, such text is parsed as an oversized length.
/// </remarks>
public struct FrameSplitter(int frameBytesMax)
{
    private const int LengthBytes = sizeof(int);
    private const int TraceMaskBytes = sizeof(long);

    private readonly int _max = frameBytesMax;
    private bool _begun;

    /// <summary>Gets the reason the last result was <see cref="FrameKind.Bad"/>, or <see langword="null"/> for any other result.</summary>
    public string? Fault { get; private set; }

    /// <summary>Finds the next frame or four-letter word in a receive buffer.</summary>
    /// <param name="buffered">The bytes received but not yet consumed, oldest first.</param>
    /// <param name="start">The offset of the payload or word.</param>
    /// <param name="length">The length of the payload or word.</param>
    /// <param name="consumed">The number of bytes to remove from the buffer afterwards; 0 unless a frame or a word was found.</param>
    public FrameKind Next(ReadOnlySpan<byte> buffered, out int start, out int length, out int consumed)
    {
        start = length = consumed = 0;
        if (buffered.Length < LengthBytes)
            return FrameKind.NeedMore;
        if (!_begun && IsFourLetterWord(buffered))
            return ReadFourLetterWord(buffered, out length, out consumed);

        var announced = BinaryPrimitives.ReadInt32BigEndian(buffered);
        if (announced <= 0 || announced > _max)
        {
            Fault = announced switch
            {
                < 0 => "negative frame length",
                0 => "empty frame",
                _ => "frame longer than the limit",
            };
            return FrameKind.Bad;
        }
        if (buffered.Length - LengthBytes < announced)
            return FrameKind.NeedMore;
        _begun = true;
        start = LengthBytes;
        length = announced;
        consumed = LengthBytes + announced;
        Invariant.Holds(consumed <= buffered.Length);
        return FrameKind.Frame;
    }

    private FrameKind ReadFourLetterWord(ReadOnlySpan<byte> buffered, out int length, out int consumed)
    {
        var whole = buffered.StartsWith("stmk"u8) ? LengthBytes + TraceMaskBytes : LengthBytes;
        var complete = buffered.Length >= whole;
        length = consumed = complete ? whole : 0;
        _begun = complete;
        return complete ? FrameKind.FourLetterWord : FrameKind.NeedMore;
    }

    private static bool IsFourLetterWord(ReadOnlySpan<byte> buffered)
    {
        var word = buffered[..LengthBytes];
        for (var known = FourLetterWords; !known.IsEmpty; known = known[LengthBytes..])
            if (known[..LengthBytes].SequenceEqual(word))
                return true;
        return false;
    }

    private static ReadOnlySpan<byte> FourLetterWords => "ruokisrosrvrstatconscrstsrstconfenvidirsdumpwchswchcwchpmntrgtmkstmkhash"u8;
}
