namespace Quorate.Hosts.Tcp;

/// <summary>Decides when to extend a new journal segment with zeros past its last record, which makes later flushes cheaper.</summary>
/// <remarks>
/// If a write extends a file, its flush must also store the new length, which costs an extra device write. A record that overwrites zeros
/// avoids that. Large batches gain nothing, so padding is added only after a series of small writes. Recovery treats zeros as the end of
/// the segment. Padding never overwrites earlier data.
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
