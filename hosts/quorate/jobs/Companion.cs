using Microsoft.Win32.SafeHandles;

namespace Quorate.Cli.Jobs;

/// <summary>A shell beside the program, whose standard input ends when this process ends.</summary>
internal sealed class Companion(int id, SafeFileHandle input) : IDisposable
{
    public int Id => id;

    /// <summary>Starts a companion. Returns null if the system has no shell.</summary>
    /// <param name="name">The name of its process, so that a <c>pkill sh</c> misses it.</param>
    /// <param name="script">What it runs.</param>
    /// <param name="variables">Its whole environment, raw.</param>
    /// <param name="isApart">Whether it is born in a new session.</param>
    public static Companion? Start(string name, string script, string[] variables, bool isApart = false)
    {
        string[] command = ["/bin/sh", "-c", $"printf {name} >/proc/self/comm; {script}"];
        var (own, other) = UnixProcess.SocketPair();
        var socket = (int)other.DangerousGetHandle();
        using (other)
            try
            {
                // It blocks all signals, to outlive those that quorate survives. It cannot trap one that it has inherited as ignored.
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

    /// <summary>Sends a line to its standard input. It is lost if the process has long been stopped, or has ended.</summary>
    public void Send(string line) => UnixProcess.TrySend(input, Encoding.ASCII.GetBytes($"{line}\n"));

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
