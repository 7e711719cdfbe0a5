namespace Quorate.Cli.Jobs;

/// <summary>Handles the holder's signals. They are forwarded while the program runs, and otherwise abort the command.</summary>
internal sealed class SignalRelay : IDisposable
{
    private const int WindowChanged = 28;

    /// <summary>SIGHUP, INT, QUIT, USR1, USR2, ALRM, TERM, VTALRM, PROF, WINCH, IO, PWR, and the real-time signals above .NET's.</summary>
    public static readonly int[] Passed = [1, 2, 3, 10, 12, 14, 15, 26, 27, WindowChanged, 29, 30, .. Enumerable.Range(36, 29)];

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _interrupted = new();
    private readonly PosixSignalRegistration[] _registrations;
    private Action<int>? _receiver;

    public SignalRelay() => _registrations =
    [
        .. Passed.Select(signal => PosixSignalRegistration.Create((PosixSignal)signal, context => Take(context, signal))),
        // On SIGCONT, .NET would reapply its terminal modes. That overwrites the program's, and stops a background process group.
        PosixSignalRegistration.Create((PosixSignal)UnixProcess.Continue, static context => context.Cancel = true),
    ];

    /// <summary>What the guard blocks: the signals that are passed on, SIGCHLD, and those of job control.</summary>
    public static ulong Blocked { get; } = UnixProcess.SetOf([.. Passed, UnixProcess.Child]) | JobControl.Stops;

    /// <summary>Fires when a signal has asked the command to end. A running program decides by itself whether it obeys.</summary>
    public CancellationToken Interrupted => _interrupted.Token;

    /// <summary>The first signal that has asked the command to end; 0 if none has.</summary>
    public int Signal { get; private set; }

    /// <summary>Forwards all later signals to a receiver. Null stops forwarding.</summary>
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
