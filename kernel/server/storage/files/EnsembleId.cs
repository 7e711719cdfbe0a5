namespace Quorate.Kernel.Storage;

/// <summary>The ids of an ensemble that takes over from ZooKeeper (docs/design/takeover.md#identity-after-a-takeover).</summary>
/// <remarks>
/// The provisional id is derived from the server ids, so many clusters share it. Its upper 40 bits are all set, and the final id replaces
/// them with random bits. The unchanged lower bits let a late member recognize which clusters could be its own.
/// </remarks>
internal static class EnsembleId
{
    private const ulong RandomBits = 0xFFFF_FFFF_FF00_0000;

    /// <summary>Returns the provisional id that belongs to a final id, or to a hash of the server ids.</summary>
    public static ulong ProvisionalOf(ulong id) => id | RandomBits;

    public static bool IsProvisional(ulong id) => id == ProvisionalOf(id);

    /// <summary>Draws a final id for a provisional one. It is neither 0 nor provisional.</summary>
    public static ulong Draw(ulong provisional, SeededRandom random)
    {
        const ulong Lowest = 1UL << 24;
        return Math.Clamp(random.Next() & RandomBits, Lowest, RandomBits - Lowest) | (provisional & ~RandomBits);
    }
}
