namespace Quorate.Kernel.Storage;

/// <summary>
/// Computes the provisional and final cluster ids of a cluster that takes over from ZooKeeper
/// (docs/design/takeover.md#identity-after-a-takeover).
/// </summary>
/// <remarks>
/// The provisional id is derived from the server ids, so many clusters share it. Its upper 40 bits are all set, and the final id replaces
/// them with random bits. The lower bits stay the same, so a member that missed the takeover can tell whether a final id could be that of
/// its own cluster.
/// </remarks>
internal static class EnsembleId
{
    private const ulong RandomBits = 0xFFFF_FFFF_FF00_0000;

    /// <summary>
    /// Returns the provisional cluster id for <paramref name="id"/>, which is either a final cluster id or a hash of the server ids.
    /// </summary>
    public static ulong ProvisionalOf(ulong id) => id | RandomBits;

    public static bool IsProvisional(ulong id) => id == ProvisionalOf(id);

    /// <summary>
    /// Generates a random final cluster id that keeps the lower bits of the given provisional id. The result is never 0 and never looks
    /// provisional.
    /// </summary>
    public static ulong Draw(ulong provisional, SeededRandom random)
    {
        const ulong Lowest = 1UL << 24;
        return Math.Clamp(random.Next() & RandomBits, Lowest, RandomBits - Lowest) | (provisional & ~RandomBits);
    }
}
