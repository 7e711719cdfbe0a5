using System.Runtime.InteropServices;

namespace Quorate.Cli.Jobs;

/// <summary>The signals to the holder. They go to the program while it runs, and end the command at other times.</summary>
/// <remarks>
/// The program shares the holder's process group, so Ctrl-C reaches both, and must not be passed on as a second one. .NET does not tell who
/// sent a signal. So a <c>cat</c> that blocks these signals stays in the group: a signal that is pending there went to the whole group.
/// </remarks>
internal sealed class SignalRelay : IDisposable
{
    private const int WindowChanged = 28;

    /// <summary>SIGHUP, SIGINT, SIGQUIT, SIGUSR1, SIGUSR2, SIGALRM, SIGTERM and SIGWINCH.</summary>
    private static readonly int[] Passed = [1, 2, 3, 10, 12, 14, 15, WindowChanged];

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _interrupted = new();
    private readonly PosixSignalRegistration[] _registrations;
    private Action<int, bool>? _receiver;
    private Companion? _member;
    private ulong _toGroup;

    public SignalRelay() => _registrations =
    [
        .. Passed.Select(signal => PosixSignalRegistration.Create((PosixSignal)signal, context => Take(context, signal))),
        // Or .NET sets the modes of the terminal again. That undoes those of the program, and in the background it stops the group.
        PosixSignalRegistration.Create((PosixSignal)UnixProcess.Continue, static context => context.Cancel = true),
    ];

    /// <summary>What quorate's other processes block: the signals that are passed on, SIGCHLD, and those of job control.</summary>
    public static ulong Blocked { get; } = UnixProcess.SetOf([.. Passed, UnixProcess.Child]) | JobControl.Stops;

    /// <summary>Fires when a signal has asked the command to end. A running program decides by itself whether it obeys.</summary>
    public CancellationToken Interrupted => _interrupted.Token;

    /// <summary>The first signal that has asked the command to end; 0 if none has.</summary>
    public int Signal { get; private set; }

    /// <summary>Hands each further signal to a receiver, with whether it went to the whole group. Null ends that.</summary>
    public void PassTo(Action<int, bool>? receiver)
    {
        lock (_gate)
        {
            if (receiver is not null)
                Interrupted.ThrowIfCancellationRequested();
            _receiver = receiver;
            RenewMember();
        }
    }

    public void Dispose() => Array.ForEach(_registrations, static registration => registration.Dispose());

    private void Take(PosixSignalContext context, int signal)
    {
        context.Cancel = true;
        lock (_gate)
        {
            if (Signal == 0 && (_receiver is null ? signal != WindowChanged : Supervisor.IsStop(signal)))
            {
                Signal = signal;
                _ = _interrupted.CancelAsync();
            }
            if (_member is not null && UnixProcess.SignalsOf($"{_member.Id}", "ShdPnd") is not 0 and var pending)
            {
                _toGroup |= pending;
                RenewMember();   // nothing else clears the pending signals of another process
            }
            _receiver?.Invoke(signal, (_toGroup & UnixProcess.SetOf(signal)) != 0);
            _toGroup &= ~UnixProcess.SetOf(signal);
        }
    }

    private void RenewMember()
    {
        using var former = _member;
        _member = _receiver is null ? null : Companion.Start(["/bin/cat"], []);
    }
}
