namespace Quorate.Kernel.Frontend;

internal sealed partial class WatchPaths
{
    /// <summary>Checks that no slot or path storage has leaked: both must match the paths that still have watches.</summary>
    /// <param name="paths">The number of paths that have watches.</param>
    /// <param name="bytes">Their total length.</param>
    public void CheckInvariants(int paths, long bytes)
    {
        Invariant.Holds(paths == Count && paths + _paths.Free == _paths.Slots.HighWater);
        Invariant.Holds(bytes == _blobs.Bytes);
    }
}
