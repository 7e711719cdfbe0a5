namespace Quorate.Kernel.Storage;

/// <summary>The chained checksum of the log. The value after an entry depends on this entry and all entries before it.</summary>
/// <remarks>
/// Two logs with the same chain value at an index hold the same entries up to that index. A lost write, a record from a divergent log or a
/// missing segment causes a mismatch at the next record.
/// </remarks>
internal static class Chain
{
    /// <summary>The chain value of an empty log.</summary>
    public const ulong Start = 0;

    /// <summary>
    /// Returns the log position of an imported ZooKeeper transaction. It depends only on the zxid, so members agree on it even if they
    /// began importing at different transactions.
    /// </summary>
    public static LogPosition PositionOf(Zxid zxid) => new(new((ulong)zxid.Value + 1), zxid.Epoch, OfImport(new((ulong)zxid.Value + 1)));

    /// <summary>
    /// Returns the chain value of an imported ZooKeeper transaction, which depends only on its index. Such an entry is recognized by its
    /// timestamp of 0 and by an index and term that match <see cref="PositionOf"/>.
    /// </summary>
    public static ulong OfImport(LogIndex index) => Hash64.Bits(index.Value) | 1;

    /// <summary>Returns the chain value after the given entry, computed from the previous entry's chain value.</summary>
    public static ulong Next(ulong previous, LogIndex index, Term term, WallTime time, ReadOnlySpan<byte> body) =>
        Next(previous, index, term, time, Crc32C.Of(body), body.Length);

    /// <summary>Returns the chain value after the given entry, using a precomputed checksum of its body.</summary>
    public static ulong Next(ulong previous, LogIndex index, Term term, WallTime time, uint bodyChecksum, int bodyLength)
    {
        if (time == default && (index.Value - 1) >> 32 == term.Value)
            return OfImport(index);
        // Each step is a bijection, so two logs with different chain values still differ after the same entry is appended to both.
        var value = Hash64.Bits(previous + 0x9E3779B97F4A7C15);
        value = Hash64.Bits(value ^ index.Value);
        value = Hash64.Bits(value ^ (((ulong)term.Value << 32) | (uint)bodyLength));
        value = Hash64.Bits(value ^ (ulong)time.Milliseconds);
        return Hash64.Bits(value ^ bodyChecksum);
    }
}
