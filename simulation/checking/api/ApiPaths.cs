namespace Quorate.Simulation.Checking;

/// <summary>The znode paths used by the test programs that exercise the .NET client. No other workload changes these znodes.</summary>
internal static class ApiPaths
{
    /// <summary>The root of all paths in this class. Some test programs use it as their chroot.</summary>
    public const string Root = "/dotnet";

    /// <summary>The subtree used for testing basic requests, watches and caches, as opposed to recipes.</summary>
    public const string Data = Root + "/data";

    public const string Lock = Root + "/locks/lock", ReadWriteLock = Root + "/locks/shared", Semaphore = Root + "/locks/permits";

    public const string Election = Root + "/locks/election";

    public const string Services = Root + "/services", ServiceName = "orders", Service = Services + "/" + ServiceName;

    public const string Group = Root + "/group", Counter = Root + "/counter", Queue = Root + "/queue", QueueItems = Queue + "/items";

    public const string Barriers = Root + "/barriers", DoubleBarrier = Root + "/rounds";

    /// <summary>
    /// Returns how many clients may hold the lock or semaphore at the given path simultaneously. Readers are not limited.
    /// </summary>
    public static int PermitsOf(string queue) => queue == Semaphore ? 2 : 1;

    /// <summary>Returns the znode to which the holders of a lock write with guarded transactions.</summary>
    public static string GuardedBy(string queue) => $"{Root}/guarded-{PathRules.Name(queue)}";

    /// <summary>Returns whether <paramref name="path"/> is <paramref name="root"/> or one of its descendants.</summary>
    public static bool IsWithin(string path, string root) =>
        path.StartsWith(root, StringComparison.Ordinal) && (path.Length == root.Length || path[root.Length] == '/');
}
