namespace Quorate.Simulation.Drawing;

/// <summary>The acquisition of an exclusive lock or leadership whose previous holder did not release it.</summary>
/// <param name="Since">When the last fault hit the previous holder, or shortly before the takeover if none did.</param>
/// <param name="At">When the next holder started.</param>
internal sealed record LockTakeover(TrueTime Since, TrueTime At)
{
    private static readonly TimeSpan SpanWithoutFault = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Returns the first time in the given run that a client acquired a lock that its previous holder had not released, or null.
    /// </summary>
    public static LockTakeover? FirstOf(DiagramData run)
    {
        var holders = new Dictionary<string, LockSpan>();
        foreach (var next in run.Locks.Where(static span => span.Lock.Sharing == LockSharing.Exclusive))
        {
            var previous = holders.GetValueOrDefault(next.Lock.Queue);
            if (previous is { Reason: not LeaseEndReason.Released } && previous.Node != next.Node)
                return new(LastFault(run, previous, next.Begun)?.Begun ?? next.Begun + -SpanWithoutFault, next.Begun);
            holders[next.Lock.Queue] = next;
        }
        return null;
    }

    private static FaultSpan? LastFault(DiagramData run, LockSpan holder, TrueTime before) => run.Faults
        .Where(fault => fault.Begun >= holder.Begun && fault.Begun < before)
        .LastOrDefault(fault => fault.Targets.Contains(holder.Node) || fault.Directions.Any(link => link.To == holder.Node));
}
