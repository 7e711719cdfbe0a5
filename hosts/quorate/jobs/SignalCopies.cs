namespace Quorate.Cli.Jobs;

/// <summary>
/// The signals that have reached the processes of a job lately. One kill can reach the holder, its guard and their process group, and the
/// program must get it once. This class has no clock and does no I/O.
/// </summary>
internal sealed class SignalCopies
{
    /// <summary>How long a signal waits for its copies. systemd and timeout(1) signal the holder first, and then the others.</summary>
    public static readonly TimeSpan Wait = TimeSpan.FromMilliseconds(20);

    /// <summary>How far apart the holder and the guard may notice one signal.</summary>
    public static readonly TimeSpan CopyDelayMax = TimeSpan.FromMilliseconds(500);

    /// <summary>How late they may notice one to the group. It can be long, since a signal seldom reaches the group without them.</summary>
    public static readonly TimeSpan GroupDelayMax = TimeSpan.FromSeconds(5);

    private readonly Queue<(int Signal, TimeSpan At)> _waiting = new();

    // By the number of the signal. Lead is how many more the holder has reported than the guard.
    private readonly (int Lead, TimeSpan Until)[] _unpaired = new (int, TimeSpan)[65];
    private readonly (int Count, TimeSpan At)[] _inGroup = new (int, TimeSpan)[65];
    private readonly TimeSpan[] _burstUntil = new TimeSpan[65], _guardUntil = new TimeSpan[65];

    /// <summary>When <see cref="TakeDue"/> has the next signal.</summary>
    public TimeSpan NextAt => _waiting.TryPeek(out var first) ? first.At + Wait : Supervisor.Never;

    /// <summary>Records a signal to the process group, or a burst of them.</summary>
    public void ReachedGroup(int signal, TimeSpan now) => _inGroup[signal] = (InGroup(signal, now) + 1, now);

    /// <summary>Records a signal to the holder or the guard. One that is not to be passed on only tells how far another has gone.</summary>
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
            // The group shows a burst as one signal, and the holder reports each of them.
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
