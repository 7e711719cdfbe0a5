namespace Quorate.Simulation.Checking;

/// <summary>The znodes of the programs that use the .NET client. No other workload changes them.</summary>
internal static class ApiPaths
{
    /// <summary>The ancestor of all others, and the chroot of some programs.</summary>
    public const string Root = "/dotnet";

    /// <summary>The subtree of plain requests, watches and caches.</summary>
    public const string Data = Root + "/data";

    public const string Lock = Root + "/locks/lock", ReadWriteLock = Root + "/locks/shared", Semaphore = Root + "/locks/permits";

    public const string Election = Root + "/locks/election";

    public const string Services = Root + "/services", ServiceName = "orders", Service = Services + "/" + ServiceName;

    public const string Group = Root + "/group", Counter = Root + "/counter", Queue = Root + "/queue", QueueItems = Queue + "/items";

    public const string Barriers = Root + "/barriers", DoubleBarrier = Root + "/rounds";

    /// <summary>Returns how many contenders of a queue may hold it together, unless they are readers.</summary>
    public static int PermitsOf(string queue) => queue == Semaphore ? 2 : 1;

    /// <summary>Returns the znode to which the holders of a lock write with guarded transactions.</summary>
    public static string GuardedBy(string queue) => $"{Root}/guarded-{PathRules.Name(queue)}";

    /// <summary>Returns whether a path is that of a znode or of one of its descendants.</summary>
    public static bool IsWithin(string path, string root) =>
        path.StartsWith(root, StringComparison.Ordinal) && (path.Length == root.Length || path[root.Length] == '/');
}
