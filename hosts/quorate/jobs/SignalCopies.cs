namespace Quorate.Cli.Jobs;

/// <summary>
/// Deduplicates signals. One kill command can reach the holder, its guard and their process group, but the program must receive the signal
/// only once. This class has no clock and does no I/O.
/// </summary>
internal sealed class SignalCopies
{
    /// <summary>
    /// How long a signal is held to detect duplicates. systemd and timeout(1) signal the holder first, and then the others.
    /// </summary>
    public static readonly TimeSpan Wait = TimeSpan.FromMilliseconds(20);

    /// <summary>The maximum gap between the holder's and the guard's reports of the same signal.</summary>
    public static readonly TimeSpan CopyDelayMax = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// How long a group signal waits for a matching report from the holder or the guard. It can be generous, because a group signal rarely
    /// goes unreported.
    /// </summary>
    public static readonly TimeSpan GroupDelayMax = TimeSpan.FromSeconds(5);

    private readonly Queue<(int Signal, TimeSpan At)> _waiting = new();

    // Indexed by signal number. Lead is the holder's report count minus the guard's.
    private readonly (int Lead, TimeSpan Until)[] _unpaired = new (int, TimeSpan)[65];
    private readonly (int Count, TimeSpan At)[] _inGroup = new (int, TimeSpan)[65];
    private readonly TimeSpan[] _burstUntil = new TimeSpan[65], _guardUntil = new TimeSpan[65];

    /// <summary>When <see cref="TakeDue"/> has the next signal.</summary>
    public TimeSpan NextAt => _waiting.TryPeek(out var first) ? first.At + Wait : Supervisor.Never;

    /// <summary>Records a signal to the process group, or a burst of them.</summary>
    public void ReachedGroup(int signal, TimeSpan now) => _inGroup[signal] = (InGroup(signal, now) + 1, now);

    /// <summary>
    /// Records a signal to the holder or the guard. Unless <paramref name="isPassed"/> is set, it is not queued for forwarding, and only
    /// shows that the guard was reached.
    /// </summary>
    public void Reached(int signal, bool isAtGuard, TimeSpan now, bool isPassed = true)
    {
        if (isAtGuard)
            _guardUntil[signal] = now + Wait;
        if (!isPassed)
            return;
        var (lead, until) = _unpaired[signal];
        var step = isAtGuard ? -1 : 1;
        var isCopy = now <= until && lead * step < 0;
        _unpaired[signal] = (now <= until ? lead + step : step, isCopy ? until : now + CopyDelayMax);
        if (!isCopy)
            _waiting.Enqueue((signal, now));
    }

    /// <summary>Returns the signals that are due, in order. Each says whether it has reached the group and the guard.</summary>
    public IEnumerable<(int Signal, bool ToGroup, bool ToGuard)> TakeDue(TimeSpan now)
    {
        while (NextAt <= now)
        {
            var (signal, at) = _waiting.Dequeue();
            // A burst is coalesced into one pending group signal, whereas the holder reports each signal separately.
            if (InGroup(signal, at) > 0)
            {
                _inGroup[signal].Count--;
                _burstUntil[signal] = (at > _inGroup[signal].At ? at : _inGroup[signal].At) + Wait;
            }
            yield return (signal, at < _burstUntil[signal], at < _guardUntil[signal]);
        }
    }

    private int InGroup(int signal, TimeSpan now) => now <= _inGroup[signal].At + GroupDelayMax ? _inGroup[signal].Count : 0;
}
