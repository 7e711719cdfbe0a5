using Microsoft.Win32.SafeHandles;

namespace Quorate.Cli.Jobs;

/// <summary>A helper shell that runs alongside the program. It sees EOF on its standard input when this process exits.</summary>
internal sealed class Companion(int id, SafeFileHandle input) : IDisposable
{
    public int Id => id;

    /// <summary>Starts a helper shell that runs the given script. Returns null if /bin/sh does not exist.</summary>
    /// <param name="name">The process name to use instead of "sh", so that <c>pkill sh</c> does not kill the helper.</param>
    /// <param name="script">The shell script to run.</param>
    /// <param name="variables">The shell's complete environment, as undecoded bytes (see <c>UnixProcess.Raw</c>).</param>
    /// <param name="isApart">Whether to start it in a new session (setsid).</param>
    public static Companion? Start(string name, string script, string[] variables, bool isApart = false)
    {
        string[] command = ["/bin/sh", "-c", $"printf {name} >/proc/self/comm; {script}"];
        var (own, other) = UnixProcess.SocketPair();
        var socket = (int)other.DangerousGetHandle();
        using (other)
            try
            {
                // Start the shell with all signals blocked, so that a signal that quorate survives cannot kill it. Also reset ignored
                // signals to their defaults, because a shell cannot trap a signal that was ignored when it started.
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

    /// <summary>
    /// Kills the shell before closing its standard input, because the script would take EOF to mean that this process has died.
    /// </summary>
    public void Dispose()
    {
        // Kill the shell only if it is still running. If it has already been reaped, its PID may have been reused by another process.
        if (!input.IsClosed && UnixProcess.Reap(id, wait: false, out _) == 0)
        {
            UnixProcess.Signal(id, UnixProcess.Kill);
            UnixProcess.Reap(id, wait: true, out _);
        }
        input.Dispose();
    }
}
