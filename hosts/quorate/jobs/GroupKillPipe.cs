using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Quorate.Cli.Jobs;

/// <summary>A pipe that makes Linux kill a program when both its <see cref="Job"/> and its <see cref="JobGuard"/> have ended.</summary>
/// <remarks>
/// <c>pkill -9 quorate</c> ends both at once, and leaves no process that keeps the deadline. Both hold the pipe open and never write, and
/// the program inherits the reading end. When the last writer is gone, Linux signals the owner of that end (<c>O_ASYNC</c>, fcntl(2)).
/// Unlike <c>PR_SET_PDEATHSIG</c>, this reaches the whole process group.
/// </remarks>
internal static partial class GroupKillPipe
{
    private const int SetStatusFlags = 4, SetOwner = 8, SetSignal = 10;   // F_SETFL, F_SETOWN, F_SETSIG
    private const int Asynchronous = 0x2000;                              // O_ASYNC

    /// <summary>Directs SIGKILL to the group that this process leads. Returns a writing end; null if the system lacks support.</summary>
    /// <param name="readingEnd">The inherited descriptor.</param>
    public static SafeFileHandle? Arm(int readingEnd)
    {
        if (!OperatingSystem.IsLinux())
            return null;
        try
        {
            // The program does not inherit a descriptor that .NET opens.
            var path = string.Create(CultureInfo.InvariantCulture, $"/proc/self/fd/{readingEnd}");
            var writingEnd = File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.Write);
            Set(readingEnd, SetOwner, -Environment.ProcessId);
            Set(readingEnd, SetSignal, UnixProcess.Kill);
            Set(readingEnd, SetStatusFlags, Asynchronous);
            return writingEnd;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or Win32Exception)
        {
            Console.Error.WriteLine($"quorate: the program will keep running if all processes of quorate are killed: {e.Message}");
            return null;
        }
    }

    private static void Set(int descriptor, int command, int value)
    {
        if (Control(descriptor, command, value) != 0)
            throw new Win32Exception(Marshal.GetLastPInvokeError());
    }

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(int descriptor, int command, nint value);
}
