namespace Quorate.Kernel.Admission;

/// <summary>The limit on unanswered ConnectRequests. It adapts to their latency, like a congestion window.</summary>
/// <remarks>
/// An answer passes the queues of this member and of the leader, the network and the disks. Its delay with the smallest window is the
/// base delay, and the rest is queueing. The window shrinks with each answer that is late, or that comes while nobody waits. Any other
/// answer makes it grow, if at least half of the window is in use and no client has given up recently.
/// </remarks>
internal sealed partial class AdmissionWindow
{
    private const int FloorMin = 2, FloorMax = 32;

    /// <summary>The number of connections over which the cost is averaged.</summary>
    private const int CostSamples = 8;

    /// <summary>The number of answers for which the window does not grow after a client has given up.</summary>
    private const int CautiousAnswers = 32;

    /// <summary>
    /// The minimum window is the number of connections that the host can open in this time, which leaves CPU time for established clients.
    /// </summary>
    private static readonly TimeSpan FloorTime = TimeSpan.FromMilliseconds(100);

    private TimeSpan _cost, _baseDelay;
    private int _aboveFloor, _unanswered, _answersUntilGrowth;

    public bool HasRoom => _unanswered < Floor + _aboveFloor;

    private int Floor => (int)Math.Clamp(FloorTime.Ticks / (_cost.Ticks + 1), FloorMin, FloorMax);

    /// <summary>Counts the time of a connection's steps, up to <see cref="FloorTime"/>, since the process may have been paused.</summary>
    public void CountCost(TimeSpan cost) => _cost += new TimeSpan((Math.Min(cost.Ticks, FloorTime.Ticks) - _cost.Ticks) / CostSamples);

    public void RecordRequest() => _unanswered++;

    /// <summary>Counts an answer. The window grows only if it is needed, so each burst starts with a small window.</summary>
    public void RecordAnswer(TimeSpan delay, bool othersWait)
    {
        if (_aboveFloor == 0 || delay < _baseDelay)
            _baseDelay = delay;
        // Twice the base delay is allowed, because a request that just misses a flush also waits for the next flush.
        var isTimely = delay <= _baseDelay + _baseDelay + AdmissionGate.TargetDelay;
        var isHalfUsed = 2 * _unanswered >= Floor + _aboveFloor;
        _unanswered--;
        _answersUntilGrowth = Math.Max(0, _answersUntilGrowth - 1);
        if (!isTimely || !othersWait)
            Shrink();
        else if (isHalfUsed && _answersUntilGrowth == 0)
            _aboveFloor += 2;
    }

    /// <summary>
    /// Counts a connection that closed unanswered. If the client gave up, the window is halved, because even a latency within the target
    /// may be too long for the clients.
    /// </summary>
    public void RecordEndWithoutAnswer(bool byClient)
    {
        _unanswered--;
        if (!byClient)
            return;
        _aboveFloor /= 2;
        _answersUntilGrowth = CautiousAnswers;
    }

    private void Shrink() => _aboveFloor = Math.Max(0, _aboveFloor - 1);
}
