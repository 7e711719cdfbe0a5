using System.Diagnostics;
using System.IO.Pipes;
using Quorate.Hosts;

namespace Quorate.Cli.Jobs;

/// <summary>A program that runs only while this process holds a lease, and everything that the program starts.</summary>
/// <remarks>
/// Two processes keep the deadline: this one, and a <see cref="JobGuard"/> that starts the program. If one of them is stopped or killed,
/// the other ends the program before another client can get the lease. If both are killed, a <see cref="GroupKillPipe"/> ends it.
/// </remarks>
internal sealed class Job : IDisposable
{
    private const long NanosecondsPerTick = 100;

    /// <summary>The time between SIGKILL and the end of the lease. The system needs some of it to end all processes.</summary>
    private static readonly TimeSpan KillMargin = TimeSpan.FromMilliseconds(300);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    private readonly AnonymousPipeServerStream _pipe = new(PipeDirection.Out, HandleInheritability.Inheritable);
    private readonly AnonymousPipeServerStream _killPipe = new(PipeDirection.Out, HandleInheritability.Inheritable);
    private readonly StreamWriter _deadlines;
    private readonly Func<TimeSpan> _timeLeft;
    private readonly TimeSpan _grace;
    private readonly Process _guard;
    private JobDeadlines _sent;

    /// <summary>Starts a program.</summary>
    /// <param name="command">The program and its arguments.</param>
    /// <param name="environment">Variables to add to its environment.</param>
    /// <param name="timeLeft">Returns how long the lease is still valid; not positive when it has ended.</param>
    /// <param name="grace">The time between SIGTERM and SIGKILL.</param>
    public Job(IReadOnlyList<string> command, IEnumerable<(string Name, string Value)> environment, Func<TimeSpan> timeLeft, TimeSpan grace)
    {
        (_timeLeft, _grace) = (timeLeft, grace);
        _deadlines = new(_pipe) { AutoFlush = true };
        var start = OwnProgram.With(
            [JobGuard.Name, _pipe.GetClientHandleAsString(), _killPipe.GetClientHandleAsString(), "--", .. command]);
        foreach (var (name, value) in environment)
            start.Environment[name] = value;
        _guard = OwnProgram.Start(start);
        _pipe.DisposeLocalCopyOfClientHandle();
        _killPipe.DisposeLocalCopyOfClientHandle();
        Send(Deadlines());
    }

    /// <summary>Whether the program was stopped. That begins while the lease is still valid, and goes on if it is extended.</summary>
    public bool WasStopped { get; private set; }

    private bool IsStopDue => BootClock.Read() >= _sent.TerminateAt;

    public void Dispose()
    {
        _guard.Dispose();
        _pipe.Dispose();
        _killPipe.Dispose();
    }

    /// <summary>
    /// Waits until the program has ended, and everything that it has started. Returns its exit code; 128 plus the number of the signal if
    /// it was killed.
    /// </summary>
    /// <param name="cancel">Stops the program: SIGTERM, and SIGKILL after the grace period.</param>
    public async Task<int> Run(CancellationToken cancel)
    {
        var exited = _guard.WaitForExitAsync(CancellationToken.None);
        JobDeadlines? stop = null;
        while (!exited.IsCompleted)
        {
            var deadlines = IsStopDue ? Deadlines().And(_sent) : Deadlines();
            if (cancel.IsCancellationRequested)
                deadlines = deadlines.And(stop ??= StopNow());
            Send(deadlines);
            if (BootClock.Read() >= deadlines.KillAt)
                UnixProcess.SignalGroup(_guard.Id, UnixProcess.Kill);   // in case that the guard itself is stopped
            await Task.WhenAny(exited, Task.Delay(CheckInterval, CancellationToken.None));
        }
        WasStopped = IsStopDue;
        await EndRest();
        return _guard.ExitCode;
    }

    /// <summary>Ends processes that the program has left behind, or the program itself if the guard was killed.</summary>
    private async Task EndRest()
    {
        var stop = StopNow().And(Deadlines());
        for (var signal = UnixProcess.Terminate; UnixProcess.SignalGroup(_guard.Id, signal); signal = 0)
        {
            if (BootClock.Read() >= stop.KillAt)
                UnixProcess.SignalGroup(_guard.Id, UnixProcess.Kill);
            await Task.Delay(CheckInterval / 10, CancellationToken.None);
        }
    }

    private JobDeadlines StopNow()
    {
        var now = BootClock.Read();
        return new(now, now + _grace.Ticks * NanosecondsPerTick);
    }

    private JobDeadlines Deadlines()
    {
        var (now, left) = (BootClock.Read(), _timeLeft());
        var killAt = left == TimeSpan.MaxValue ? long.MaxValue : now + (left - KillMargin).Ticks * NanosecondsPerTick;
        return new(killAt == long.MaxValue ? killAt : killAt - _grace.Ticks * NanosecondsPerTick, killAt);
    }

    private void Send(JobDeadlines deadlines)
    {
        if (deadlines == _sent)
            return;
        _sent = deadlines;
        try
        {
            _deadlines.WriteLine(deadlines);
        }
        catch (IOException)
        {
            // The guard has ended: Run notices that.
        }
    }
}
