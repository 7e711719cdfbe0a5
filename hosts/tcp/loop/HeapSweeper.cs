namespace Quorate.Hosts.Tcp;

/// <summary>
/// Triggers early, non-compacting garbage collections, which free the buffers of large requests without moving the znode tree.
/// </summary>
/// <remarks>
/// Only a full collection frees large arrays, and the runtime postpones it until the garbage is larger than the tree. Returning that much
/// memory to the system is a long pause. Near the heap limit, the runtime also compacts the whole tree. An early collection takes a few
/// milliseconds, because the tree has no references to trace.
/// </remarks>
internal sealed class HeapSweeper
{
    private const long BytesPerCheck = 16 << 20, GrowthMin = 64 << 20;

    private long _nextCheck = GrowthMin;

    /// <summary>Returns the heap size above which a full collection is due.</summary>
    /// <param name="liveBytes">The size of all objects that survived the last full collection.</param>
    /// <param name="smallObjectBytes">
    /// The part that is not on the large object heap. Small objects, such as those of connections, make a collection slow, so they
    /// postpone it.
    /// </param>
    public static long Threshold(long liveBytes, long smallObjectBytes)
    {
        var growth = Math.Max(liveBytes / 8, 4 * smallObjectBytes);
        return liveBytes + Math.Max(growth, GrowthMin);
    }

    public void SweepIfDue()
    {
        var allocated = GC.GetTotalAllocatedBytes();
        if (allocated < _nextCheck)
            return;
        _nextCheck = allocated + BytesPerCheck;

        // The growth may be young garbage, which a cheaper collection frees.
        if (IsAboveThreshold())
            GC.Collect(0);
        if (IsAboveThreshold())
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: true, compacting: false);
    }

    private static bool IsAboveThreshold()
    {
        var last = GC.GetGCMemoryInfo(GCKind.FullBlocking);
        var smallObjectBytes = 0L;
        foreach (var generation in last.GenerationInfo[..(GC.MaxGeneration + 1)])
            smallObjectBytes += generation.SizeAfterBytes - generation.FragmentationAfterBytes;
        return GC.GetTotalMemory(forceFullCollection: false) > Threshold(last.HeapSizeBytes - last.FragmentedBytes, smallObjectBytes);
    }
}
