namespace Quorate.Tests.Support;

/// <summary>Counts the bytes that this thread allocates.</summary>
internal static class Allocated
{
    private const int AttemptsMax = 5;

    /// <summary>
    /// Returns how many bytes one call of the given action allocates. It takes the minimum over several calls, to filter out noise such as
    /// the runtime recompiling a method or another test causing a garbage collection.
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
