namespace Quorate.Kernel.Admission;

/// <summary>The back-pressure on a port whose clients retry so fast that merely accepting them takes the processor.</summary>
/// <remarks>
/// The system's backlog is first in, first out. Once it is longer than the clients' patience, each accepted connection is dead. So the
/// host then accepts little more than the gate admits, from a backlog that holds the connections of one tick. The system ignores further
/// attempts, and TCP repeats them.
/// </remarks>
internal sealed class AcceptPacer
{
    /// <summary>The number of connections by which the line may grow in a tick.</summary>
    private const int Growth = 8;

    private const int BusyTicksMin = 2;

    /// <summary>The ticks without a line after which pacing ends. TCP may wait for 2 s before it repeats an attempt.</summary>
    private const int QuietTicksMax = 5;

    /// <summary>The ticks after which pacing needs its reason anew, since the system is not fair among addresses.</summary>
    private const int PacedTicksMax = 60;

    private TimeSpan _accepting;
    private int _admitted, _waitingMax, _busyTicks, _quietTicks, _pacedTicks;

    /// <summary>The length that the backlog of each port may have; null while accepting is not paced.</summary>
    public int? Backlog { get; private set; }

    public bool MayAccept(int waiting) => Backlog is null || waiting < _waitingMax;

    public void CountAccept(TimeSpan time) => _accepting += time;

    public void CountAdmission() => _admitted++;

    /// <param name="waiting">The length of the line.</param>
    /// <param name="isBehind">Whether clients wait for long, or have given up since the last tick.</param>
    public void Tick(int waiting, bool isBehind)
    {
        var isBusy = 4 * _accepting.Ticks > AdmissionGate.TickInterval.Ticks;
        _busyTicks = isBusy ? _busyTicks + 1 : 0;
        _quietTicks = waiting == 0 && !isBehind ? _quietTicks + 1 : 0;
        var hasReason = isBehind && _busyTicks >= BusyTicksMin;
        _pacedTicks = hasReason ? 0 : _pacedTicks + 1;
        var goesOn = Backlog is not null && _quietTicks < QuietTicksMax && _pacedTicks < PacedTicksMax;
        Backlog = hasReason || goesOn ? _admitted + Growth : null;
        _waitingMax = waiting + Growth;
        _accepting = TimeSpan.Zero;
        _admitted = 0;
    }
}
