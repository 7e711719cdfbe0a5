namespace Quorate.Kernel.Consensus;

/// <summary>Measures the fraction of time for which this process is paused.</summary>
/// <remarks>
/// Time is divided into windows. A window is late if the process was paused for a third of it. After three late windows in a row a leader
/// transfers leadership; a single pause, however long, is no reason. After one late window the member already reports itself as unreliable,
/// so that when all members are late, all have reported it in time. After three late windows it stays unreliable for a while. That time
/// doubles each time it pauses again, so that leadership does not alternate between members that are late.
/// </remarks>
internal sealed partial class PauseMonitor(Settings settings)
{
    private const int WindowTimeouts = 4, WindowsLate = 3, UnreliableMin = 32, UnreliableMax = 2048;

    private Instant _windowEnd, _reliableFrom;
    private TimeSpan _late;
    private int _lateWindows;
    private int _unreliable = UnreliableMin;   // duration of the next unreliable time, in election timeouts

    private TimeSpan Window => WindowTimeouts * settings.ElectionTimeout;

    /// <summary>Whether the last three windows were all late.</summary>
    public bool IsLate => _lateWindows >= WindowsLate;

    /// <summary>Returns whether this member should not lead.</summary>
    public bool IsUnreliable(Instant now) => _lateWindows > 0 || now < _reliableFrom;

    /// <summary>
    /// Adds the pause between two batches. Only the time beyond a heartbeat interval counts: a member that is only busy runs more often.
    /// </summary>
    public void RecordRun(Instant before, Instant now)
    {
        Invariant.Holds(before <= now);
        if (now - before > settings.HeartbeatInterval)
            _late += now - before - settings.HeartbeatInterval;
    }

    /// <summary>Ends the present window if its time is over. Returns true if it has ended and <see cref="IsLate"/> holds.</summary>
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
            _unreliable = UnreliableMin;   // it has been reliable for a long time
        _reliableFrom = now + _unreliable * settings.ElectionTimeout;
        _unreliable = Math.Min(2 * _unreliable, UnreliableMax);
    }
}
