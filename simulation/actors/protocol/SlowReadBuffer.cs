namespace Quorate.Simulation.Actors;

/// <summary>Buffers received bytes and releases them in small portions, to simulate a program that reads its socket slowly.</summary>
internal sealed class SlowReadBuffer
{
    private const int PortionBytes = 100;

    private readonly StreamBuffer _buffer = new();
    private Instant _freeAt = Instant.Origin;

    /// <summary>When the next portion can be read, or never if there is none.</summary>
    public Instant NextAt { get; private set; } = Instant.Never;

    public void Add(ReadOnlySpan<byte> bytes, Instant now)
    {
        _buffer.Add(bytes);
        NextAt = Instant.Earlier(NextAt, Instant.Later(now, _freeAt));
    }

    /// <summary>
    /// Takes the next portion if it is due, or all bytes if the program is not slow. The span is valid until more bytes are added.
    /// </summary>
    public bool TryTake(Instant now, TimeSpan pace, out ReadOnlySpan<byte> portion)
    {
        portion = default;
        if (now < NextAt)
            return false;
        var length = pace > TimeSpan.Zero ? Math.Min(PortionBytes, _buffer.Length) : _buffer.Length;
        portion = _buffer.Bytes[..length];
        _buffer.Skip(length);
        _freeAt = now + pace;
        NextAt = _buffer.Length == 0 ? Instant.Never : _freeAt;
        return true;
    }

    /// <summary>Discards all bytes when the connection ends.</summary>
    public void Clear()
    {
        _buffer.Clear();
        NextAt = Instant.Never;
    }
}
