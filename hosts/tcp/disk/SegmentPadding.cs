namespace Quorate.Hosts.Tcp;

/// <summary>The zeros that are written ahead of the records of a new journal segment.</summary>
/// <remarks>
/// If a write makes a file longer, its flush must store the new length too, which is a further write to the device. A record that replaces
/// zeros does not need that. Large batches gain nothing, so zeros follow only a series of small ones. Recovery reads zeros as the end of
/// the segment. They never cover bytes that were written before.
/// </remarks>
/// <param name="file">The segment, which is empty.</param>
/// <param name="segmentBytes">The space that is reserved for the segment.</param>
internal sealed class SegmentPadding(DiskFile file, long segmentBytes)
{
    /// <summary>The number of small writes in a row after which zeros are written.</summary>
    public const int SmallWritesMin = 16;

    private const int SmallWriteBytes = 4 << 10;

    private static readonly byte[] Zeros = new byte[64 << 10];

    private long _length;
    private int _smallWrites;

    public DiskFile File => file;

    /// <summary>Records a write. Returns the zeros to write directly after it; usually none.</summary>
    public ReadOnlySpan<byte> After(long offset, long bytes)
    {
        _smallWrites = bytes <= SmallWriteBytes ? Math.Min(_smallWrites + 1, SmallWritesMin) : 0;
        var end = offset + bytes;
        if (end <= _length)
            return [];
        var zeros = _smallWrites == SmallWritesMin ? (int)Math.Clamp(segmentBytes - end, 0, Zeros.Length) : 0;
        _length = end + zeros;
        return Zeros.AsSpan(0, zeros);
    }
}
