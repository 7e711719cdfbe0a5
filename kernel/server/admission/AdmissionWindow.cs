namespace Quorate.Kernel.Admission;

/// <summary>The number of ConnectRequests that may be unanswered. It follows the delay of the answers.</summary>
/// <remarks>
/// An answer passes the queues of this member and of the leader, the network and the disks. What it takes with the smallest window is the
/// base delay, and the rest is queueing. The window grows with each timely answer, and shrinks with each late one.
/// </remarks>
internal sealed class AdmissionWindow
{
    private const int FloorMin = 2, FloorMax = 32;

    /// <summary>The number of connections over which the cost is averaged.</summary>
    private const int CostSamples = 8;

    /// <summary>The smallest window has the connections that the host opens in this time, so served clients keep the processor.</summary>
    private static readonly TimeSpan FloorTime = TimeSpan.FromMilliseconds(250);

    private TimeSpan _cost, _baseDelay;
    private int _aboveFloor, _unanswered;

    public bool HasRoom => _unanswered < Floor + _aboveFloor;

    private int Floor => (int)Math.Clamp(FloorTime.Ticks / (_cost.Ticks + 1), FloorMin, FloorMax);

    /// <summary>Counts the time that the steps of a connection have taken. A pause of the process counts little.</summary>
    public void CountCost(TimeSpan cost) => _cost += new TimeSpan((Math.Min(cost.Ticks, FloorTime.Ticks) - _cost.Ticks) / CostSamples);

    public void Asked() => _unanswered++;

    /// <summary>Counts an answer. The window grows only if it is needed, so each storm finds a small one.</summary>
    public void Answered(TimeSpan delay, bool othersWait)
    {
        if (_aboveFloor == 0 || delay < _baseDelay)
            _baseDelay = delay;
        // A request that just misses a flush waits for two.
        var isTimely = delay <= _baseDelay + _baseDelay + AdmissionGate.TargetDelay;
        var isHalfUsed = 2 * _unanswered >= Floor + _aboveFloor;
        _unanswered--;
        if (!isTimely || !othersWait)
            Shrink();
        else if (isHalfUsed)
            _aboveFloor += 2;
    }

    /// <summary>Counts a connection that has ended without an answer.</summary>
    public void Unanswered()
    {
        _unanswered--;
        Shrink();
    }

    private void Shrink() => _aboveFloor = Math.Max(0, _aboveFloor - 1);
}
