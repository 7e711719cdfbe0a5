using System.Runtime.InteropServices;

namespace Quorate.Tests.Support;

/// <summary>The signals that tests send to processes, with the numbers of Linux.</summary>
internal static class Signals
{
    public const int Kill = 9, Terminate = 15, Continue = 18, Stop = 19;

    /// <summary>
    /// How long to wait for SIGSTOP to take effect. A process blocked on a hung disk may not stop until the disk resumes.
    /// </summary>
    private static readonly TimeSpan StopWait = TimeSpan.FromSeconds(10);

    /// <summary>Sends a signal. After <see cref="Stop"/>, waits until no thread of the process can run.</summary>
    /// <remarks>A single thread receives the signal. On a busy machine the others answer requests until that thread gets a core.</remarks>
    public static void Send(int process, int signal)
    {
        _ = SendSignal(process, signal);   // fails only for a process that has ended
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
