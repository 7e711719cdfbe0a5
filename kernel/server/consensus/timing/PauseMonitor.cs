namespace Quorate.Kernel.Consensus;

/// <summary>Measures the fraction of time for which this process is paused.</summary>
/// <remarks>
/// Time is divided into windows, and a window is "late" if the process was paused for at least a third of it. A leader transfers leadership
/// after three consecutive late windows, so a single pause never causes a transfer. A member reports itself as unreliable after just one
/// late window, so that if all members are pausing, the leader knows it before choosing a successor. After three late windows, a member
/// stays unreliable for a backoff period. That period doubles on each recurrence, so that leadership does not bounce between members that
/// pause.
/// </remarks>
internal sealed partial class PauseMonitor(Settings settings)
{
    private const int WindowTimeouts = 4, WindowsLate = 3, UnreliableMin = 32, UnreliableMax = 2048;

    private Instant _windowEnd, _reliableFrom;
    private TimeSpan _late;
    private int _lateWindows;
    // For how many election timeouts this member will report itself as unreliable the next time it pauses repeatedly.
    private int _unreliable = UnreliableMin;

    private TimeSpan Window => WindowTimeouts * settings.ElectionTimeout;

    /// <summary>Whether the process was paused for at least a third of each of the last three measurement windows.</summary>
    public bool IsLate => _lateWindows >= WindowsLate;

    /// <summary>Returns whether this process has recently paused so much that it should not become the leader.</summary>
    public bool IsUnreliable(Instant now) => _lateWindows > 0 || now < _reliableFrom;

    /// <summary>
    /// Adds the gap between two batches to the paused time. Only the part beyond one heartbeat interval counts, because a process that is
    /// merely busy runs more often than that.
    /// </summary>
    public void RecordRun(Instant before, Instant now)
    {
        Invariant.Holds(before <= now);
        if (now - before > settings.HeartbeatInterval)
            _late += now - before - settings.HeartbeatInterval;
    }

    /// <summary>
    /// Ends the current measurement window if it has elapsed. Returns true if it did and <see cref="IsLate"/> is now true.
    /// </summary>
    public bool EndWindowIfDue(Instant now)
    {
        if (now < _windowEnd)
            return false;
        _lateWindows = 3 * _late >= Window ? _lateWindows + 1 : 0;
        _late = TimeSpan.Zero;
        _windowEnd = now + Window;
        if (_lateWindows == WindowsLate)
            MarkUnreliable(now);
        return IsLate;
    }

    private void MarkUnreliable(Instant now)
    {
        if (now >= _reliableFrom + UnreliableMax * settings.ElectionTimeout)
            _unreliable = UnreliableMin;   // reset the backoff, because the process has run reliably for a long time
        _reliableFrom = now + _unreliable * settings.ElectionTimeout;
        _unreliable = Math.Min(2 * _unreliable, UnreliableMax);
    }
}
