namespace Quorate.Cli.Jobs;

/// <summary>
/// Handles the signals sent to the holder, the process that owns the session. While the supervised program runs, they are forwarded to it.
/// At other times they abort the command.
/// </summary>
internal sealed class SignalRelay : IDisposable
{
    private const int WindowChanged = 28;

    /// <summary>
    /// The signals that are forwarded to the program: SIGHUP, INT, QUIT, USR1, USR2, ALRM, TERM, VTALRM, PROF, WINCH, IO, PWR, and the
    /// real-time signals above those that .NET uses.
    /// </summary>
    public static readonly int[] Passed = [1, 2, 3, 10, 12, 14, 15, 26, 27, WindowChanged, 29, 30, .. Enumerable.Range(36, 29)];

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _interrupted = new();
    private readonly PosixSignalRegistration[] _registrations;
    private Action<int>? _receiver;

    public SignalRelay() => _registrations =
    [
        .. Passed.Select(signal => PosixSignalRegistration.Create((PosixSignal)signal, context => Take(context, signal))),
        // Suppress .NET's SIGCONT handler, which reapplies its terminal modes. That would overwrite the modes that the supervised program
        // has set, and would suspend the process group if it is in the background.
        PosixSignalRegistration.Create((PosixSignal)UnixProcess.Continue, static context => context.Cancel = true),
    ];

    /// <summary>The signal mask of the guard process: the forwarded signals, SIGCHLD, and the job control stop signals.</summary>
    public static ulong Blocked { get; } = UnixProcess.SetOf([.. Passed, UnixProcess.Child]) | JobControl.Stops;

    /// <summary>
    /// Is canceled when a signal asks the command to exit. If the supervised program is running, the signal is forwarded, and the program
    /// decides whether to exit.
    /// </summary>
    public CancellationToken Interrupted => _interrupted.Token;

    /// <summary>The first signal that has asked the command to end; 0 if none has.</summary>
    public int Signal { get; private set; }

    /// <summary>Forwards all later signals to <paramref name="receiver"/>. Null stops forwarding.</summary>
    public void PassTo(Action<int>? receiver)
    {
        lock (_gate)
        {
            if (receiver is not null)
                Interrupted.ThrowIfCancellationRequested();
            _receiver = receiver;
        }
    }

    public void Dispose() => Array.ForEach(_registrations, static registration => registration.Dispose());

    private void Take(PosixSignalContext context, int signal)
    {
        context.Cancel = true;
        InterruptSignal.Received(signal);
        lock (_gate)
        {
            if (Signal == 0 && (_receiver is null ? signal != WindowChanged : Supervisor.IsStop(signal)))
            {
                InterruptSignal.Latest = Signal = signal;
                _ = _interrupted.CancelAsync();
            }
            _receiver?.Invoke(signal);
        }
    }
}
