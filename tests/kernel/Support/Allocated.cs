namespace Quorate.Tests.Support;

/// <summary>Counts the bytes that this thread allocates.</summary>
internal static class Allocated
{
    private const int AttemptsMax = 5;

    /// <summary>
    /// Returns the bytes that each call of an action allocates. It ignores occasional additional bytes, for example when the runtime
    /// recompiles a method or another test causes a garbage collection.
    /// </summary>
    public static long By(Action work)
    {
        var least = long.MaxValue;
        for (var attempt = 0; attempt < AttemptsMax && least > 0; attempt++)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            work();
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }
        return least;
    }
}
