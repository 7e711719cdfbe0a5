namespace Quorate.Kernel.Admission;

/// <summary>The number of ConnectRequests that may be unanswered. It follows the delay of the answers.</summary>
/// <remarks>
/// An answer passes the queues of this member and of the leader, the network and the disks. Its delay with the smallest window is the
/// base delay, and the rest is queueing. The window grows with each timely answer, and shrinks with each late one.
/// </remarks>
internal sealed class AdmissionWindow
{
    private const int FloorMin = 2, FloorMax = 32;

    /// <summary>The number of connections over which the cost is averaged.</summary>
    private const int CostSamples = 8;

    /// <summary>The number of answers for which the window does not grow after a client has given up.</summary>
    private const int CautiousAnswers = 32;

    /// <summary>The smallest window has the connections that the host opens in this time, so served clients keep the processor.</summary>
    private static readonly TimeSpan FloorTime = TimeSpan.FromMilliseconds(100);

    private TimeSpan _cost, _baseDelay;
    private int _aboveFloor, _unanswered, _answersUntilGrowth;

    public bool HasRoom => _unanswered < Floor + _aboveFloor;

    private int Floor => (int)Math.Clamp(FloorTime.Ticks / (_cost.Ticks + 1), FloorMin, FloorMax);

    /// <summary>Counts the time that the steps of a connection have taken. A pause of the process counts little.</summary>
    public void CountCost(TimeSpan cost) => _cost += new TimeSpan((Math.Min(cost.Ticks, FloorTime.Ticks) - _cost.Ticks) / CostSamples);

    public void Asked() => _unanswered++;

    /// <summary>Counts an answer. The window grows only if it is needed, so each burst finds a small window.</summary>
    public void Answered(TimeSpan delay, bool othersWait)
    {
        if (_aboveFloor == 0 || delay < _baseDelay)
            _baseDelay = delay;
        // A request that just misses a flush waits for two.
        var isTimely = delay <= _baseDelay + _baseDelay + AdmissionGate.TargetDelay;
        var isHalfUsed = 2 * _unanswered >= Floor + _aboveFloor;
        _unanswered--;
        _answersUntilGrowth = Math.Max(0, _answersUntilGrowth - 1);
        if (!isTimely || !othersWait)
            Shrink();
        else if (isHalfUsed && _answersUntilGrowth == 0)
            _aboveFloor += 2;
    }

    /// <summary>Counts a connection that ends without an answer. If its client gave up, even a timely answer may be too late.</summary>
    public void Unanswered(bool byClient)
    {
        _unanswered--;
        if (!byClient)
            return;
        _aboveFloor /= 2;
        _answersUntilGrowth = CautiousAnswers;
    }

    private void Shrink() => _aboveFloor = Math.Max(0, _aboveFloor - 1);
}
