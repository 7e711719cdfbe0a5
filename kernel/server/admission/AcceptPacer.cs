namespace Quorate.Kernel.Admission;

/// <summary>
/// Applies backpressure to the listening sockets while far more clients connect than can be admitted
/// (docs/design/admission.md#paced-accepts).
/// </summary>
/// <remarks>
/// While pacing, the host accepts only slightly more connections than the gate admits, and shrinks the listen backlog to a third of one
/// tick's admissions. The operating system drops further connection attempts, and TCP retries them.
/// </remarks>
internal sealed class AcceptPacer
{
    /// <summary>The number of connections that are accepted in a tick beyond those that are admitted.</summary>
    private const int Spare = 4;

    private const int BusyTicksMin = 2;

    /// <summary>
    /// The thresholds for a thundering herd: so many waiting addresses that round-robin among them protects nobody, and so many ticks to
    /// admit them that most clients give up.
    /// </summary>
    private const int CrowdAddresses = 1000, CrowdTicks = 8;

    /// <summary>Pacing stops after this many ticks with no queue and no backlog overflow. TCP may wait 2 s before it retries.</summary>
    private const int QuietTicksMax = 5;

    /// <summary>
    /// Pacing stops after this many ticks in which most admitted connections get no ConnectResponse, as during an attack. Unlike the gate,
    /// the listen backlog is not fair among addresses.
    /// </summary>
    private const int FruitlessTicksMax = 60;

    private TimeSpan _accepting;
    private int _arrived, _admitted, _answered, _credit;   // in this tick
    private int _rate;                                     // the recent peak of admissions in a tick
    private bool _wasBacklogEmpty;
    private int _busyTicks, _backlogTicks, _quietTicks, _fruitlessTicks;

    /// <summary>The listen backlog for each port (Linux allows one more); null while accepts are not paced.</summary>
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
    /// Refunds the accept credit of a client that has already disconnected, so that it does not delay clients in the backlog.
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
        // Only actual waiting, in the queue or the backlog, indicates overload. Abandoned connections do not: anybody can cause those at an
        // idle server.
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
    /// Doubles the backlog while the host keeps up. A short backlog hides demand, because the queue stays empty however many attempts the
    /// operating system drops. Growing it gradually reveals a thundering herd before the herd fills the full backlog with connections that
    /// would be abandoned before they are accepted.
    /// </summary>
    private int NextBacklog(bool keepsUp) => keepsUp ? 2 * Math.Max(Backlog.GetValueOrDefault(), _rate / 3) + 1 : _rate / 3;
}
