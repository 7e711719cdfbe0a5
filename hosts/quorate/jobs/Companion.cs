using Microsoft.Win32.SafeHandles;

namespace Quorate.Cli.Jobs;

/// <summary>A helper shell that runs alongside the program. It sees EOF on its standard input when this process exits.</summary>
internal sealed class Companion(int id, SafeFileHandle input) : IDisposable
{
    public int Id => id;

    /// <summary>Starts a companion. Returns null if the system has no shell.</summary>
    /// <param name="name">The name of its process, so that a <c>pkill sh</c> misses it.</param>
    /// <param name="script">What it runs.</param>
    /// <param name="variables">Its whole environment, raw.</param>
    /// <param name="isApart">Whether to start it in a new session (setsid).</param>
    public static Companion? Start(string name, string script, string[] variables, bool isApart = false)
    {
        string[] command = ["/bin/sh", "-c", $"printf {name} >/proc/self/comm; {script}"];
        var (own, other) = UnixProcess.SocketPair();
        var socket = (int)other.DangerousGetHandle();
        using (other)
            try
            {
                // Block all signals, so that the shell survives any that quorate survives. Reset ignored ones, which a shell cannot trap.
                var child = UnixProcess.Start(
                    command, variables, ulong.MaxValue, [(socket, 0), (socket, 1), (socket, 2)], isApart, reset: SignalRelay.Blocked);
                return new(child, own);
            }
            catch (Win32Exception e) when (e.NativeErrorCode == UnixProcess.NoSuchFile)
            {
                own.Dispose();
                return null;
            }
    }

    /// <summary>Sends a line to the shell without blocking. The line is dropped if the socket is full or the shell has exited.</summary>
    public void Send(string line) => UnixProcess.TrySend(input, Encoding.ASCII.GetBytes($"{line}\n"));

    /// <summary>Kills the shell before closing its input, so that it does not react to EOF.</summary>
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
