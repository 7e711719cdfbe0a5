using System.Runtime.InteropServices;

namespace Quorate.Tests.Support;

/// <summary>Sends POSIX signals to processes. The signal numbers are those of Linux.</summary>
internal static class Signals
{
    public const int Kill = 9, Terminate = 15, Continue = 18, Stop = 19;

    /// <summary>
    /// How long to wait for SIGSTOP to take effect. A process blocked on a hung disk may not stop until the disk resumes.
    /// </summary>
    private static readonly TimeSpan StopWait = TimeSpan.FromSeconds(10);

    /// <summary>Sends a signal. After <see cref="Stop"/>, waits until no thread of the process can run.</summary>
    /// <remarks>
    /// SIGSTOP is first delivered to a single thread. On a busy machine, the other threads keep answering requests until that thread is
    /// scheduled.
    /// </remarks>
    public static void Send(int process, int signal)
    {
        _ = SendSignal(process, signal);   // Ignore the result: kill fails here only if the process has already exited.
        if (signal == Stop)
            SpinWait.SpinUntil(() => !CanRun(process), StopWait);
    }

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int SendSignal(int process, int signal);

    private static bool CanRun(int process)
    {
        try
        {
            return Directory.GetDirectories($"/proc/{process}/task").Select(static thread => File.ReadAllText($"{thread}/stat"))
                .Any(static stat => stat[stat.LastIndexOf(')') + 2] is 'R' or 'S');
        }
        catch (IOException)   // a thread or the whole process has exited
        {
            return Directory.Exists($"/proc/{process}");
        }
    }
}
