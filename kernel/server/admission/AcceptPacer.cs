namespace Quorate.Kernel.Admission;

/// <summary>
/// Applies backpressure to the listening sockets while far more clients connect than can be admitted
/// (docs/design/admission.md#paced-accepts).
/// </summary>
/// <remarks>
/// While pacing is active, the host accepts only slightly more connections than the <c>AdmissionGate</c> admits, and shrinks the listen
/// backlog to a third of the number admitted per tick. The operating system drops the excess connection attempts, and the clients' TCP
/// stacks retry them.
/// </remarks>
internal sealed class AcceptPacer
{
    /// <summary>While pacing, the host may accept this many more connections per tick than the admission gate lets through.</summary>
    private const int Spare = 4;

    private const int BusyTicksMin = 2;

    /// <summary>
    /// The thresholds for detecting a thundering herd: at least <c>CrowdAddresses</c> client addresses are waiting, and admitting them
    /// would take at least <c>CrowdTicks</c> ticks. At that point per-address fairness no longer helps, and most clients would time out in
    /// the queue.
    /// </summary>
    private const int CrowdAddresses = 1000, CrowdTicks = 8;

    /// <summary>
    /// Pacing stops after this many consecutive ticks with an empty admission queue and no listen backlog overflow. The period must outlast
    /// the 2 s that TCP may wait before it retries a dropped connection attempt.
    /// </summary>
    private const int QuietTicksMax = 5;

    /// <summary>
    /// Pacing stops after this many consecutive ticks in which most admitted connections never get a ConnectResponse, which suggests an
    /// attack. Pacing would then hurt legitimate clients, because the listen backlog, unlike the admission queue, is not fair among
    /// addresses.
    /// </summary>
    private const int FruitlessTicksMax = 60;

    private TimeSpan _accepting;
    private int _arrived, _admitted, _answered, _credit;   // per-tick counters; _credit is the number of accepts still allowed
    private int _rate;                                     // a decaying maximum of admissions per tick
    private bool _wasBacklogEmpty;
    private int _busyTicks, _backlogTicks, _quietTicks, _fruitlessTicks;

    /// <summary>
    /// The listen backlog that the host should set on each port, or null while accepts are not paced. Linux queues one connection more than
    /// this value.
    /// </summary>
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

    /// <summary>
    /// Allows one more accept in this tick, because an accepted client turned out to have disconnected already. Dead connections would
    /// otherwise delay the live ones behind them in the listen backlog.
    /// </summary>
    public void CountAbandonedArrival() => _credit++;

    public void CountAdmission()
    {
        _admitted++;
        _credit++;
    }

    public void CountAnswer() => _answered++;

    /// <param name="waitingAddresses">The number of addresses in the admission queue.</param>
    /// <param name="queueDelay">The longest wait in the admission queue.</param>
    public void Tick(int waitingAddresses, TimeSpan queueDelay)
    {
        _rate = Math.Max(_admitted, _rate * 3 / 4);
        var isBusy = 4 * _accepting.Ticks > AdmissionGate.TickInterval.Ticks;
        _busyTicks = isBusy ? _busyTicks + 1 : 0;
        _backlogTicks = isBusy && !_wasBacklogEmpty ? _backlogTicks + 1 : 0;
        // Detect overload only from delays in the admission queue or the listen backlog. The number of abandoned connections is not used,
        // because an attacker could inflate it even on an idle server.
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
    /// Returns the listen backlog for the next tick: doubled if the host keeps up, and otherwise a third of the admission rate. An empty
    /// admission queue does not prove that the overload is over, because the operating system may be dropping many attempts. Restoring the
    /// full backlog at once could fill it with clients that time out before they are accepted.
    /// </summary>
    private int NextBacklog(bool keepsUp) => keepsUp ? 2 * Math.Max(Backlog.GetValueOrDefault(), _rate / 3) + 1 : _rate / 3;
}
