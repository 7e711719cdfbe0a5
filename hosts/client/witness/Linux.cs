using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Quorate;

/// <summary>Linux process and file information that .NET does not expose.</summary>
[SupportedOSPlatform("linux")]
internal static partial class Linux
{
    private const int NonBlocking = 0x800, CloseOnExec = 0x80000, NoSuchProcess = 3, PidfdOpen = 434;
    private const int CurrentFolder = -100, OfLinkItself = 0x100, OfDescriptor = 0x1000, BasicStatus = 0x7ff;
    private const int ClosedAfterWrite = 0x8, MovedHere = 0x80;
    private const short Readable = 1;

    /// <summary>The index of starttime (field 22 of /proc/PID/stat), counted from the first field after the process name.</summary>
    private const int StartTimeField = 19;

    private static readonly int NoFollow =
        RuntimeInformation.ProcessArchitecture is Architecture.Arm or Architecture.Arm64 or Architecture.Ppc64le ? 0x8000 : 0x20000;

    /// <summary>The fields of struct statx that tell whose a file is, and whether it has changed.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    public readonly record struct FileStatus(
        [field: FieldOffset(16)] uint Links, [field: FieldOffset(20)] uint User, [field: FieldOffset(28)] ushort Mode,
        [field: FieldOffset(32)] ulong Inode, [field: FieldOffset(40)] long Size, [field: FieldOffset(96)] long ChangedSeconds,
        [field: FieldOffset(104)] uint ChangedNanoseconds)
    {
        /// <summary>Whether it is a regular file with one name, and without permissions for the group and for others.</summary>
        public bool IsPrivateFile => (Mode & 0xF03F) == 0x8000 && Links == 1;
    }

    private readonly record struct PollRequest(int Descriptor, short Events, short Results = 0);

    /// <summary>Returns the identity of this process.</summary>
    /// <exception cref="IOException">/proc does not show it.</exception>
    public static ProcessIdentity Self() => new(
        new(File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim(), Namespace("pid"), Namespace("time")),
        Environment.ProcessId, ReadStartTime(new DirectoryInfo("/proc/self").LinkTarget ?? "self"));

    /// <summary>Returns the start time of a process; null if /proc hides it, or shows the pids of another namespace.</summary>
    public static long? StartTimeOf(int pid)
    {
        try
        {
            // NSpid lists one pid per nested namespace, so a single pid means that /proc belongs to this process's namespace.
            var isOwnProc = File.ReadLines("/proc/self/status").Contains($"NSpid:\t{Environment.ProcessId}");
            return isOwnProc ? ReadStartTime(pid.ToString(CultureInfo.InvariantCulture)) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Returns a pidfd, which is readable once all threads of the process have exited; null if pidfd_open fails.</summary>
    public static SafeFileHandle? OpenProcess(int pid) => Handle((int)SystemCall(PidfdOpen, pid, 0));

    /// <summary>Returns whether a pid is unused. Unlike /proc, which can hide other users' processes, kill(pid, 0) sees them all.</summary>
    public static bool IsFree(int pid) => Kill(pid, 0) != 0 && Marshal.GetLastPInvokeError() == NoSuchProcess;

    /// <summary>Waits until one of the descriptors is readable, and returns whether one is.</summary>
    public static bool AnyIsReadable(IEnumerable<SafeFileHandle?> handles, TimeSpan wait)
    {
        PollRequest[] requests =
            [.. handles.OfType<SafeFileHandle>().Select(static handle => new PollRequest((int)handle.DangerousGetHandle(), Readable))];
        return Poll(requests, (nuint)requests.Length, (int)wait.TotalMilliseconds) > 0
            && requests.Any(static request => (request.Results & Readable) != 0);
    }

    /// <summary>Returns a file's status without following a symbolic link; null if statx fails.</summary>
    public static FileStatus? StatusOf(string path) =>
        Statx(CurrentFolder, path, OfLinkItself, BasicStatus, out var status) == 0 ? status : null;

    /// <summary>
    /// Reads a file if it still matches the given status. Safe even if the file has been swapped for a symbolic link or a FIFO.
    /// </summary>
    /// <exception cref="IOException">The file cannot be read, or has changed.</exception>
    public static byte[] Read(string path, FileStatus status)
    {
        using var file = Handle(Open(path, NonBlocking | NoFollow | CloseOnExec))
            ?? throw new IOException($"it cannot be read ({Marshal.GetLastPInvokeErrorMessage()}); run the witness as its owner or root");
        if (Statx((int)file.DangerousGetHandle(), "", OfDescriptor, BasicStatus, out var opened) != 0 || opened != status)
            throw new IOException("it changed while being read; write it under another name, then rename it");
        var bytes = new byte[status.Size];
        return bytes[..RandomAccess.Read(file, bytes, 0)];
    }

    /// <summary>Returns an inotify descriptor for <see cref="AwaitNewFiles"/>; null if the user has too many.</summary>
    public static SafeFileHandle? OpenNotifications() => Handle(InotifyInit(NonBlocking | CloseOnExec));

    /// <summary>
    /// Consumes pending inotify events and watches a directory for new files. The watch is added on every call, in case the directory was
    /// recreated.
    /// </summary>
    public static void AwaitNewFiles(SafeFileHandle notifications, string folder)
    {
        var descriptor = (int)notifications.DangerousGetHandle();
        var events = new byte[4096];
        _ = InotifyAddWatch(descriptor, folder, MovedHere | ClosedAfterWrite);
        _ = Read(descriptor, events, (nuint)events.Length);
    }

    [LibraryImport("libc", EntryPoint = "geteuid")]
    public static partial uint User();

    private static string Namespace(string kind) =>
        new FileInfo($"/proc/self/ns/{kind}").LinkTarget ?? "";   // time namespaces exist since Linux 5.6

    private static long ReadStartTime(string process)
    {
        var stat = File.ReadAllText($"/proc/{process}/task/{process}/stat");   // QEMU emulates /proc/self/stat, but not this file
        var fields = stat[(stat.LastIndexOf(')') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return long.TryParse(fields.ElementAtOrDefault(StartTimeField), CultureInfo.InvariantCulture, out var ticks)
            ? ticks
            : throw new IOException($"/proc/{process}/stat has no start time.");
    }

    private static SafeFileHandle? Handle(int descriptor) => descriptor < 0 ? null : new(descriptor, ownsHandle: true);

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial nint SystemCall(nint number, nint first, nint second);

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int Kill(int pid, int signal);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll([In, Out] PollRequest[] requests, nuint count, int milliseconds);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "read")]
    private static partial nint Read(int descriptor, [Out] byte[] bytes, nuint count);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Statx(int folder, string path, int flags, uint fields, out FileStatus status);

    [LibraryImport("libc", EntryPoint = "inotify_init1")]
    private static partial int InotifyInit(int flags);

    [LibraryImport("libc", EntryPoint = "inotify_add_watch", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int InotifyAddWatch(int descriptor, string path, uint events);
}
