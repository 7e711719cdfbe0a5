using System.ComponentModel;
using Microsoft.Win32.SafeHandles;

namespace Quorate.Cli.Jobs;

/// <summary>A small child process whose standard input ends when this process ends.</summary>
internal sealed class Companion(int id, SafeFileHandle input) : IDisposable
{
    public int Id => id;

    /// <summary>Starts a companion. Returns null if the system lacks the program, as an image without a shell does.</summary>
    public static Companion? Start(string[] command, string[] variables, bool isApart = false)
    {
        var (own, other) = UnixProcess.SocketPair();
        var socket = (int)other.DangerousGetHandle();
        using (other)
            try
            {
                var child = UnixProcess.Start(command, variables, SignalRelay.Blocked, [(socket, 0), (socket, 1), (socket, 2)], isApart);
                return new(child, own);
            }
            catch (Win32Exception e) when (e.NativeErrorCode == UnixProcess.NoSuchFile)
            {
                own.Dispose();
                return null;
            }
    }

    /// <summary>Kills the process before it sees the end of its input.</summary>
    public void Dispose()
    {
        // Once another call has reaped the child, its id may belong to another process.
        if (!input.IsClosed && UnixProcess.Reap(id, wait: false, out _) == 0)
        {
            UnixProcess.Signal(id, UnixProcess.Kill);
            UnixProcess.Reap(id, wait: true, out _);
        }
        input.Dispose();
    }
}
