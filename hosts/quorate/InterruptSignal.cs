using Quorate.Cli.Jobs;

namespace Quorate.Cli;

/// <summary>
/// Turns SIGINT (Ctrl-C), SIGTERM and SIGHUP into a cancellation, so that a command can stop gracefully and print its partial results.
/// </summary>
internal sealed class InterruptSignal : IDisposable
{
    /// <summary>Added to the number of the signal to form the exit code, as shells do.</summary>
    public const int Signalled = 128;

    private static ulong _received;

    private readonly List<PosixSignalRegistration> _signals = [];
    private readonly CancellationTokenSource _source = new();
    private int _number;

    public InterruptSignal()
    {
        Await(PosixSignal.SIGHUP, 1);
        Await(PosixSignal.SIGINT, 2);
        Await(PosixSignal.SIGTERM, 15);
    }

    /// <summary>The signal number that most recently interrupted a command in this process, or 0 if there was none.</summary>
    public static int Latest { get; set; }

    public CancellationToken Token => _source.Token;

    /// <summary>The exit code for an interrupted command, which is 128 plus the signal number; null if no signal has arrived.</summary>
    public int? ExitCode
    {
        get
        {
            var number = Volatile.Read(ref _number);
            return number == 0 ? null : Signalled + number;
        }
    }

    /// <summary>Records that this process has received a signal.</summary>
    public static void Received(int signal) => Interlocked.Or(ref _received, UnixProcess.SetOf(signal));

    /// <summary>
    /// Re-raises SIGHUP, SIGINT or SIGTERM if this process received that signal and the exit code is 128 plus its number.
    /// </summary>
    /// <remarks>
    /// Exiting with that code is not equivalent: systemd treats 143 as a failure, and a shell script continues after 130.
    /// </remarks>
    public static void DieIfStopped(int exitCode)
    {
        var signal = exitCode - Signalled;
        var isStop = signal is UnixProcess.Hangup or Supervisor.Interrupt or Supervisor.Terminate;
        if (OperatingSystem.IsLinux() && isStop && (Volatile.Read(ref _received) & UnixProcess.SetOf(signal)) != 0)
            UnixProcess.DieOf(signal);
    }

    public void Dispose()
    {
        foreach (var signal in _signals)
            signal.Dispose();
        _source.Dispose();
    }

    private void Await(PosixSignal signal, int number) =>
        _signals.Add(PosixSignalRegistration.Create(signal, context => Take(context, number)));

    // A signal sent to the whole process group can arrive more than once. Only the first signal cancels the token and sets the exit code.
    private void Take(PosixSignalContext context, int number)
    {
        context.Cancel = true;
        Received(number);
        Latest = number;
        if (Interlocked.CompareExchange(ref _number, number, 0) == 0)
            _source.Cancel();
    }
}
