using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Fronts;

/// <summary>A search for empty containers and expired TTL znodes, which the leader runs (docs/semantics.md#containers-and-ttls).</summary>
/// <remarks>
/// A round visits all such znodes in slot order, <see cref="Portion"/> znodes at a time, so that a step stays short. The caller calls
/// <see cref="TryTake"/> until it returns false, and again at <see cref="NextDeadline"/>, which is immediate while a round is unfinished.
/// The number of deletions per minute is limited; a round that reaches the limit waits for the end of the minute. A later round may propose
/// the same znode again while its deletion is under way. This is harmless, because the deletion is checked again when it is applied.
/// </remarks>
internal sealed class ContainerCleaner(Settings settings, Tree tree)
{
    /// <summary>The number of znodes visited before other work continues.</summary>
    public const int Portion = 256;

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private int _cursor = Tree.None;
    private int _looked, _taken;
    private Instant _minuteEnds, _roundBegan;

    /// <summary>The time of the next call of <see cref="TryTake"/>.</summary>
    public Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>Starts when this member is elected. The first round begins one interval later.</summary>
    public void Begin(ClockReading now)
    {
        _cursor = Tree.None;
        _looked = _taken = 0;
        _minuteEnds = now.Instant + Minute;
        NextDeadline = now.Instant + settings.ContainerCheckInterval;
    }

    /// <summary>Takes the next znode to delete; returns false if there is none for now.</summary>
    public bool TryTake(ClockReading now, out int slot)
    {
        slot = Tree.None;
        if (now.Instant < NextDeadline || !MayTake(now))
            return false;
        if (_cursor == Tree.None)
            _roundBegan = now.Instant;
        for (; _looked < Portion; _looked++)
        {
            _cursor = tree.NextContainerOrTtl(_cursor);
            if (_cursor == Tree.None)
                return Pause(_roundBegan + settings.ContainerCheckInterval);
            if (!ContainerRules.IsDue(tree, _cursor, now.Wall, settings.ContainerNeverUsed))
                continue;
            _looked++;
            _taken++;
            Invariant.Holds(_taken <= settings.ContainerDeletesPerMinute);
            slot = _cursor;
            return true;
        }
        return Pause(now.Instant);
    }

    private bool MayTake(ClockReading now)
    {
        if (now.Instant >= _minuteEnds)
        {
            _minuteEnds = now.Instant + Minute;
            _taken = 0;
        }
        return _taken < settings.ContainerDeletesPerMinute || Pause(_minuteEnds);
    }

    private bool Pause(Instant until)
    {
        _looked = 0;
        NextDeadline = until;
        return false;
    }
}
