namespace Quorate.Hosts.Tcp;

/// <summary>
/// The file descriptors of this process, which connections and files share (<c>ulimit -n</c>). The last ones are reserved for files:
/// without them the server cannot create the next journal segment (<see cref="Limits.ReservedDescriptors"/>).
/// </summary>
internal static partial class FileDescriptors
{
    public const int ReserveMin = 64, ReserveMax = 1024;

    private const int CountedMilliseconds = 1000;

    private const int LimitOnLinux = 7;   // RLIMIT_NOFILE
    private const int LimitOnMac = 8;
    private const int LimitOfSize = 1;   // RLIMIT_FSIZE

    private static (long Until, int? InUse) _counted;

    /// <summary>
    /// Held while open descriptors are being counted, so that concurrent callers share one count instead of each repeating it.
    /// </summary>
    public static Lock Counting { get; } = new();

    /// <summary>
    /// Returns a rejection message if the accepted connection uses one of the descriptors reserved for files; otherwise null.
    /// </summary>
    /// <param name="accepted">The connection.</param>
    /// <param name="reserved">The number of reserved descriptors; null for an eighth of all, within bounds.</param>
    /// <param name="isFromMember">
    /// Whether it may come from another member. Members can use half of the reserve, so that clients cannot block them.
    /// </param>
    /// <remarks>The system assigns the lowest free number, so a new descriptor shows how many the whole process uses.</remarks>
    public static string? Refuse(Socket accepted, int? reserved, bool isFromMember = false)
    {
        if (Max is not { } max)
            return null;
        var reserve = Reserve(reserved, max);
        return accepted.Handle < max - (isFromMember ? reserve / 2 : reserve)
            ? null
            : string.Create(
                CultureInfo.InvariantCulture,
                $"the process is limited to {max} files and connections, "
                + $"and the last {reserve} are reserved for files (quorate.reservedDescriptors). Raise the limit (ulimit -n, LimitNOFILE)");
    }

    /// <summary>
    /// Whether the next client would be rejected for lack of file descriptors. It opens /dev/null to learn the next free descriptor number,
    /// because counting the open ones is slow with many connections.
    /// </summary>
    public static bool AreUsedUp(int? reserved)
    {
        using var next = Max is null ? null : File.OpenHandle("/dev/null");
        return Max is { } max && next?.DangerousGetHandle() >= max - Reserve(reserved, max);
    }

    /// <summary>
    /// Returns the number of descriptors reserved for files: the configured value, or by default an eighth of <paramref name="max"/>,
    /// within fixed bounds.
    /// </summary>
    public static int Reserve(int? reserved, long max) => reserved ?? (int)Math.Clamp(max / 8, ReserveMin, ReserveMax);

    /// <summary>
    /// Raises the soft limit on open files to the hard limit. The .NET runtime normally does this itself, but not under Native AOT. Failure
    /// is ignored.
    /// </summary>
    public static void RaiseLimit()
    {
        if (TryRead(out var limit) && limit.Soft < limit.Hard)
            _ = Write(Resource, limit with { Soft = limit.Hard });
    }

    /// <summary>The number of descriptors that this process can have; null if there is no limit.</summary>
    public static long? Max => TryRead(out var limit) && limit.Soft <= int.MaxValue ? (long)limit.Soft : null;

    /// <summary>The maximum size of a file that this process may write (<c>ulimit -f</c>); null if there is no limit.</summary>
    public static long? FileBytesMax =>
        !OperatingSystem.IsWindows() && Read(LimitOfSize, out var limit) == 0 && limit.Soft < long.MaxValue ? (long)limit.Soft : null;

    /// <summary>
    /// The number of descriptors that this process uses; null if the system does not list them. It is at most a second old, since counting
    /// takes long with many connections.
    /// </summary>
    public static int? InUse
    {
        get
        {
            lock (Counting)
            {
                if (Environment.TickCount64 >= _counted.Until)
                    _counted = (Environment.TickCount64 + CountedMilliseconds, Count());
                return _counted.InUse;
            }
        }
    }

    /// <summary>Counts with readdir, because .NET's enumeration would stat each open file and block on a hung volume.</summary>
    private static int? Count()
    {
        if (OperatingSystem.IsWindows() || OpenList(OperatingSystem.IsMacOS() ? "/dev/fd" : "/proc/self/fd") is not (not 0 and var list))
            return null;
        var count = -3;   // excludes ".", ".." and the descriptor that opendir itself uses
        while (ReadList(list) != 0)
            count++;
        _ = CloseList(list);
        return count;
    }

    private static int Resource => OperatingSystem.IsMacOS() ? LimitOnMac : LimitOnLinux;

    private static bool TryRead(out Limit limit)
    {
        limit = default;
        return !OperatingSystem.IsWindows() && Read(Resource, out limit) == 0;
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int Read(int resource, out Limit limit);

    [LibraryImport("libc", EntryPoint = "setrlimit")]
    private static partial int Write(int resource, in Limit limit);

    [LibraryImport("libc", EntryPoint = "opendir", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint OpenList(string folder);

    [LibraryImport("libc", EntryPoint = "readdir")]
    private static partial nint ReadList(nint list);

    [LibraryImport("libc", EntryPoint = "closedir")]
    private static partial int CloseList(nint list);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Limit(ulong Soft, ulong Hard);
}
