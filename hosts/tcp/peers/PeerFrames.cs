namespace Quorate.Hosts.Tcp;

/// <summary>A sequence of frames between members, each preceded by its length in 4 bytes, little-endian.</summary>
/// <remarks>An empty frame belongs to the link itself: it is a ping or its reply, and is not delivered.</remarks>
internal ref struct PeerFrames(ReadOnlySpan<byte> bytes)
{
    public const int HeadLength = sizeof(int);

    private ReadOnlySpan<byte> _rest = bytes;

    public ReadOnlySpan<byte> Current { get; private set; }

    public readonly PeerFrames GetEnumerator() => this;

    /// <summary>Moves to the next frame that is not empty.</summary>
    public bool MoveNext()
    {
        do
        {
            if (_rest.IsEmpty)
                return false;
            var length = BinaryPrimitives.ReadInt32LittleEndian(_rest);
            Current = _rest.Slice(HeadLength, length);
            _rest = _rest[(HeadLength + length)..];
        }
        while (Current.IsEmpty);
        return true;
    }

    /// <summary>Returns the total length of the complete frames in <paramref name="buffered"/>.</summary>
    /// <param name="buffered">The received bytes; they begin with a frame.</param>
    /// <param name="max">The largest allowed frame.</param>
    /// <param name="empty">The number of empty frames.</param>
    /// <param name="tooLong">The invalid length that ended the search; 0 if there was none.</param>
    public static int Whole(ReadOnlySpan<byte> buffered, int max, out int empty, out long tooLong)
    {
        empty = 0;
        tooLong = 0;
        var whole = 0;
        while (buffered.Length - whole >= HeadLength)
        {
            var length = BinaryPrimitives.ReadUInt32LittleEndian(buffered[whole..]);
            if (length > max)
            {
                tooLong = length;
                return whole;
            }
            if (buffered.Length - whole - HeadLength < length)
                return whole;
            whole += HeadLength + (int)length;
            empty += length == 0 ? 1 : 0;
        }
        return whole;
    }
}
