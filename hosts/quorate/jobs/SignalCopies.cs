namespace Quorate.Cli.Jobs;

/// <summary>
/// Deduplicates signals, so that the supervised program receives each only once. A single kill command can reach the holder (the process
/// that owns the session), the guard (the process that supervises the program) and their process group. This class has no clock and does no
/// I/O.
/// </summary>
internal sealed class SignalCopies
{
    /// <summary>
    /// How long forwarding a signal is delayed, so that its duplicates can arrive. systemd and timeout(1) signal the holder process first,
    /// and the other processes just afterwards.
    /// </summary>
    public static readonly TimeSpan Wait = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// If the holder and guard processes report the same signal within this time, the second report counts as a duplicate.
    /// </summary>
    public static readonly TimeSpan CopyDelayMax = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// How long a signal to the whole process group is remembered, to match it with the same signal reported by the holder or guard
    /// process. A long time is harmless, because such a report almost always arrives.
    /// </summary>
    public static readonly TimeSpan GroupDelayMax = TimeSpan.FromSeconds(5);

    private readonly Queue<(int Signal, TimeSpan At)> _waiting = new();

    // These arrays are indexed by signal number. Lead is how many more times the holder process has reported the signal than the guard.
    private readonly (int Lead, TimeSpan Until)[] _unpaired = new (int, TimeSpan)[65];
    private readonly (int Count, TimeSpan At)[] _inGroup = new (int, TimeSpan)[65];
    private readonly TimeSpan[] _burstUntil = new TimeSpan[65], _guardUntil = new TimeSpan[65];

    /// <summary>The time at which the next queued signal becomes due, and <see cref="TakeDue"/> returns it.</summary>
    public TimeSpan NextAt => _waiting.TryPeek(out var first) ? first.At + Wait : Supervisor.Never;

    /// <summary>
    /// Records that the whole process group received the given signal. One call may stand for a burst of identical signals.
    /// </summary>
    public void ReachedGroup(int signal, TimeSpan now) => _inGroup[signal] = (InGroup(signal, now) + 1, now);

    /// <summary>
    /// Records that the holder or guard process received the given signal, and queues it for forwarding unless it is a duplicate. If
    /// <paramref name="isPassed"/> is false, the signal is never queued, and only its arrival at the guard is recorded.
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

    /// <summary>
    /// Dequeues the signals that are due for forwarding, in order. Each result also says whether the process group and the guard process
    /// received that signal.
    /// </summary>
    public IEnumerable<(int Signal, bool ToGroup, bool ToGuard)> TakeDue(TimeSpan now)
    {
        while (NextAt <= now)
        {
            var (signal, at) = _waiting.Dequeue();
            // A burst of signals to the process group may be observed only once, whereas the holder process reports each one. So treat all
            // reports until _burstUntil as having reached the group.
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
