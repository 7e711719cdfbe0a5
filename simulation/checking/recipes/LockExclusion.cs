namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of mutual exclusion for locks, read-write locks, semaphores and leadership. At no instant of true time may two conflicting
/// holders both find their lease valid on their own clocks, regardless of the notifications that they have received. Exclusive locks must
/// also be granted in the order in which the znodes were created.
/// </summary>
/// <remarks>
/// This holds while no clock differs from true time by more than clients assume (kernel/docs/design.md#the-fence). With a larger drift
/// overlaps are only counted, and the fencing token protects the resource. Two holders can begin to overlap only when a lock is acquired,
/// or when a fence that had been reached moves. The checker compares them at these times.
/// <para>
/// A client whose znode was deleted by another client may act until it is notified: see <see cref="LockRevocation"/>.
/// </para>
/// </remarks>
/// <param name="now">Returns the true time.</param>
/// <param name="isWithinBound">Whether all clocks stay within the drift that clients assume.</param>
internal sealed class LockExclusion(Func<TrueTime> now, bool isWithinBound) : Checker
{
    private readonly List<HeldLock> _held = [];
    private readonly SortedDictionary<string, HeldLock> _newest = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _revoked = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _overlapping = new(StringComparer.Ordinal);

    /// <summary>Whether all clocks have stayed within the drift that clients assume.</summary>
    public bool IsWithinBound { get; set; } = isWithinBound;

    /// <summary>The number of pairs of conflicting holders that held the same lock at the same time.</summary>
    public int Overlaps => _overlapping.Count;

    /// <summary>The locks that clients currently believe they hold.</summary>
    public IReadOnlyList<HeldLock> Holds => _held;

    /// <summary>Records that a client has acquired a lock, and checks the grant order and mutual exclusion.</summary>
    public void Acquired(HeldLock held)
    {
        if (!held.MayAct(now()))
            Report($"{held} acquired the lock at {now()}, after its lease had ended.");
        _held.Add(held);
        if (_revoked.Contains(held.Znode))
            return;
        if (held.Sharing == LockSharing.Exclusive && _newest.TryGetValue(held.Queue, out var newest)
            && held.Token <= newest.Token && IsWithinBound)
            Report($"At {now()}, {held} acquired the lock after {newest}, which is later in the queue.");
        if (held.Sharing == LockSharing.Exclusive)
            _newest[held.Queue] = held;
        CheckOverlaps();
    }

    /// <summary>Records that a client has released a lock or knows that it is lost.</summary>
    public void Ended(HeldLock held) => _held.Remove(held);

    /// <summary>
    /// Records that a contender's znode is about to be deleted by another client, which exempts the contender from the overlap check.
    /// </summary>
    public void Evicted(string znode) => _revoked.Add(znode);

    /// <summary>Checks that no conflicting holders of a lock have valid leases at this instant.</summary>
    public void CheckOverlaps()
    {
        for (var i = 0; i < _held.Count; i++)
            for (var j = i + 1; j < _held.Count; j++)
                if (AreAtOnce(_held[i], _held[j]))
                    Overlap(_held[i], _held[j]);
        foreach (var held in _held)
            if (held.Sharing == LockSharing.Counted && Acts(held)
                && _held.Count(other => Counts(held, other)) is var count && count > held.Places)
                Overlap(held, $"{count} clients hold {held.Queue} at {now()}, including {held.Owner}, but only {held.Places} may.");
    }

    private bool AreAtOnce(HeldLock one, HeldLock other) => one.Queue == other.Queue && !MayShare(one, other) && Acts(one) && Acts(other);

    private static bool MayShare(HeldLock one, HeldLock other) =>
        one.Sharing != LockSharing.Exclusive && (one.Sharing, one.Places) == (other.Sharing, other.Places);

    private bool Counts(HeldLock held, HeldLock other) => other.Queue == held.Queue && Acts(other);

    private bool Acts(HeldLock held) => held.MayAct(now()) && !_revoked.Contains(held.Znode);

    private void Overlap(HeldLock one, HeldLock other) => Overlap(one, $"Two clients may act at {now()}: {one}, and {other}.", other.Znode);

    private void Overlap(HeldLock one, string text, string other = "")
    {
        _overlapping.Add(one.Znode + other);
        if (IsWithinBound)
            Report(text);
    }
}
