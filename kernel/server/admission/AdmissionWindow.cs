namespace Quorate.Kernel.Admission;

/// <summary>The limit on unanswered ConnectRequests. It adapts to their latency, like a congestion window.</summary>
/// <remarks>
/// The latency of a ConnectRequest includes the network, the disks, and queueing on this member and the leader. The latency measured at the
/// minimum window size is the base delay; anything above it is attributed to queueing. Each response shrinks the window if it was late or
/// if no connection is waiting for admission. Otherwise it grows the window, provided that at least half of the window is in use and no
/// client has given up recently.
/// </remarks>
internal sealed partial class AdmissionWindow
{
    private const int FloorMin = 2, FloorMax = 32;

    /// <summary>The smoothing factor, in connections, of the moving average of connection setup time.</summary>
    private const int CostSamples = 8;

    /// <summary>
    /// After a client gives up waiting, the window does not grow until this many more ConnectRequests have been answered.
    /// </summary>
    private const int CautiousAnswers = 32;

    /// <summary>
    /// Determines the minimum window size: the number of connections that the host can set up in this time. So expensive handshakes get a
    /// smaller window, which leaves CPU time for established clients.
    /// </summary>
    private static readonly TimeSpan FloorTime = TimeSpan.FromMilliseconds(100);

    private TimeSpan _cost, _baseDelay;
    private int _aboveFloor, _unanswered, _answersUntilGrowth;

    public bool HasRoom => _unanswered < Floor + _aboveFloor;

    private int Floor => (int)Math.Clamp(FloorTime.Ticks / (_cost.Ticks + 1), FloorMin, FloorMax);

    /// <summary>
    /// Adds a connection's setup time to the moving average. The sample is capped at <see cref="FloorTime"/>, so that a process pause does
    /// not distort the average.
    /// </summary>
    public void CountCost(TimeSpan cost) => _cost += new TimeSpan((Math.Min(cost.Ticks, FloorTime.Ticks) - _cost.Ticks) / CostSamples);

    public void RecordRequest() => _unanswered++;

    /// <summary>
    /// Adjusts the window after a ConnectRequest has been answered. The window shrinks whenever no other connections are waiting, so each
    /// new burst of connections starts with a small window.
    /// </summary>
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
    /// Records that a connection closed before its ConnectRequest was answered. If the client gave up, the part of the window above the
    /// minimum is halved, because the clients' timeouts may be shorter than the latency target.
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
