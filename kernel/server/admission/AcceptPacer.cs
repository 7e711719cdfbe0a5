namespace Quorate.Kernel.Admission;

/// <summary>
/// The back-pressure on the ports while far more clients connect than can be admitted (docs/design/admission.md#paced-accepts).
/// </summary>
/// <remarks>
/// The host then accepts little more than the gate admits, from a backlog that takes a third of a tick. The system ignores further
/// attempts, and TCP repeats them.
/// </remarks>
internal sealed class AcceptPacer
{
    /// <summary>The number of connections that are accepted in a tick beyond those that are admitted.</summary>
    private const int Spare = 4;

    private const int BusyTicksMin = 2;

    /// <summary>A crowd has so many addresses that turns among them protect nobody, and needs so many ticks that most give up.</summary>
    private const int CrowdAddresses = 1000, CrowdTicks = 8;

    /// <summary>The ticks without a line or an overflow after which pacing ends. TCP may wait for 2 s before it tries again.</summary>
    private const int QuietTicksMax = 5;

    /// <summary>The ticks after which pacing ends if it admits mostly strangers, since the system is not fair among addresses.</summary>
    private const int FruitlessTicksMax = 60;

    private TimeSpan _accepting;
    private int _arrived, _admitted, _answered, _credit;   // in this tick
    private int _rate;                                     // the recent peak of admissions in a tick
    private bool _wasBacklogEmpty;
    private int _busyTicks, _backlogTicks, _quietTicks, _fruitlessTicks;

    /// <summary>The length that the backlog of each port may have (Linux keeps one more); null while accepting is not paced.</summary>
    public int? Backlog { get; private set; }

    public bool MayAccept(int unopened) => Backlog is null || unopened < _rate || _credit > 0;

    public void CountAccept(TimeSpan time, bool wasBacklogEmpty)
    {
        _accepting += time;
        _wasBacklogEmpty |= wasBacklogEmpty;
    }

    public void CountArrival()
    {
        _arrived++;
        _credit--;
    }

    /// <summary>Takes back the arrival of a client that had left already. It must not keep waiting clients in the backlog.</summary>
    public void CountAbandonedArrival() => _credit++;

    public void CountAdmission()
    {
        _admitted++;
        _credit++;
    }

    public void CountAnswer() => _answered++;

    /// <param name="waitingAddresses">The number of addresses in the line.</param>
    /// <param name="queueDelay">The longest wait in the line.</param>
    public void Tick(int waitingAddresses, TimeSpan queueDelay)
    {
        _rate = Math.Max(_admitted, _rate * 3 / 4);
        var isBusy = 4 * _accepting.Ticks > AdmissionGate.TickInterval.Ticks;
        _busyTicks = isBusy ? _busyTicks + 1 : 0;
        _backlogTicks = isBusy && !_wasBacklogEmpty ? _backlogTicks + 1 : 0;
        // Only a real wait counts, in the line or in the backlog. Anybody can give up connections at an idle server.
        var isBehind = queueDelay > BusyTicksMin * AdmissionGate.TickInterval || _backlogTicks >= BusyTicksMin;
        var isCrowded = waitingAddresses >= Math.Max(CrowdAddresses, CrowdTicks * _rate);
        var hasReason = isBehind && (isCrowded || _busyTicks >= BusyTicksMin);

        var keepsUp = waitingAddresses == 0 && !isBehind && _backlogTicks == 0;
        var mayHaveOverflowed = _arrived > Math.Max(Spare, Backlog.GetValueOrDefault());
        _quietTicks = keepsUp && !mayHaveOverflowed ? _quietTicks + 1 : 0;
        _fruitlessTicks = hasReason || 2 * _answered > _admitted ? 0 : _fruitlessTicks + 1;
        var goesOn = Backlog is not null && _quietTicks < QuietTicksMax && _fruitlessTicks < FruitlessTicksMax;
        Backlog = hasReason || goesOn ? NextBacklog(keepsUp) : null;

        _accepting = TimeSpan.Zero;
        _wasBacklogEmpty = false;
        _arrived = _admitted = _answered = 0;
        _credit = Spare;
    }

    /// <summary>
    /// A short backlog keeps the line empty however many clients the system ignores. So it doubles while the host keeps up, and a crowd
    /// shows itself before it can fill the whole backlog with connections that are abandoned when their turn comes.
    /// </summary>
    private int NextBacklog(bool keepsUp) => keepsUp ? 2 * Math.Max(Backlog.GetValueOrDefault(), _rate / 3) + 1 : _rate / 3;
}
