namespace Quorate.Kernel.Storage;

/// <summary>The chained checksum of the log. The value after an entry depends on this entry and all entries before it.</summary>
/// <remarks>
/// Two logs with the same value after an index hold the same entries up to it. A lost write, a record of another history or a missing
/// segment shows at the next record.
/// </remarks>
internal static class Chain
{
    /// <summary>The value before the first entry.</summary>
    public const ulong Start = 0;

    /// <summary>Returns a ZooKeeper transaction's log position. It is the same on all members, wherever their logs begin.</summary>
    public static LogPosition PositionOf(Zxid zxid) => new(new((ulong)zxid.Value + 1), zxid.Epoch, OfImport(new((ulong)zxid.Value + 1)));

    /// <summary>
    /// Returns the chain value of an imported ZooKeeper transaction: an entry at <see cref="PositionOf"/> with timestamp 0.
    /// </summary>
    public static ulong OfImport(LogIndex index) => Hash64.Bits(index.Value) | 1;

    /// <summary>Returns the value after an entry, given the value before it.</summary>
    public static ulong Next(ulong previous, LogIndex index, Term term, WallTime time, ReadOnlySpan<byte> body) =>
        Next(previous, index, term, time, Crc32C.Of(body), body.Length);

    /// <summary>Returns the value after an entry whose body checksum is known.</summary>
    public static ulong Next(ulong previous, LogIndex index, Term term, WallTime time, uint bodyChecksum, int bodyLength)
    {
        if (time == default && (index.Value - 1) >> 32 == term.Value)
            return OfImport(index);
        // Each step is a bijection of the previous value, so no entry can make two different histories equal.
        var value = Hash64.Bits(previous + 0x9E3779B97F4A7C15);
        value = Hash64.Bits(value ^ index.Value);
        value = Hash64.Bits(value ^ (((ulong)term.Value << 32) | (uint)bodyLength));
        value = Hash64.Bits(value ^ (ulong)time.Milliseconds);
        return Hash64.Bits(value ^ bodyChecksum);
    }
}
