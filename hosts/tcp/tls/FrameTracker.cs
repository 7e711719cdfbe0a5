namespace Quorate.Hosts.Tcp;

/// <summary>
/// Tracks frame boundaries in a stream of length-prefixed frames. The stream may be split into pieces anywhere, even inside a length
/// prefix.
/// </summary>
internal struct FrameTracker
{
    private uint _prefix;
    private int _prefixBytesSeen;
    private uint _payloadBytesLeft;

    /// <summary>Moves past the next piece of the stream.</summary>
    /// <returns>The offset at which the piece's last frame starts; 0 if that frame started in an earlier piece.</returns>
    public int Advance(ReadOnlySpan<byte> piece)
    {
        var lastFrameStart = 0;
        var offset = SkipPayload(piece.Length);
        while (offset < piece.Length)
        {
            if (_prefixBytesSeen == 0)
                lastFrameStart = offset;
            AddToPrefix(piece[offset]);
            offset++;
            offset += SkipPayload(piece.Length - offset);
        }
        return lastFrameStart;
    }

    private void AddToPrefix(byte next)
    {
        _prefix = (_prefix << 8) | next;
        _prefixBytesSeen++;
        if (_prefixBytesSeen < sizeof(uint))
            return;
        _payloadBytesLeft = _prefix;
        _prefixBytesSeen = 0;
    }

    private int SkipPayload(int availableBytes)
    {
        var skipped = Math.Min(_payloadBytesLeft, (uint)availableBytes);
        _payloadBytesLeft -= skipped;
        return (int)skipped;
    }
}
