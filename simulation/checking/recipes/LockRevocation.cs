namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that a lock holder stops acting after another client deletes its znode. It must stop within one session timeout of receiving a
/// reply whose zxid is at or after the deletion (kernel/docs/design/client.md#recipes).
/// </summary>
/// <remarks>
/// The watch event for the deletion either precedes such a reply, or arrives when the client restores its watches after a reconnect, for
/// which a session timeout is enough.
/// </remarks>
internal sealed class LockRevocation : Checker
{
    private sealed class Eviction(Zxid zxid)
    {
        public Zxid Zxid => zxid;
        public TrueTime SeenAt { get; set; } = TrueTime.Never;
    }

    private readonly SortedDictionary<string, List<Eviction>> _evictions = new(StringComparer.Ordinal);

    /// <summary>The number of lock znodes that were deleted by a client other than their owner.</summary>
    public int Evictions => _evictions.Count;

    /// <summary>Records that the given lock znode was deleted by a client other than its owner.</summary>
    public void Evicted(string znode, Zxid zxid)
    {
        _evictions.TryAdd(znode, []);
        _evictions[znode].Add(new(zxid));
    }

    /// <summary>
    /// Reports a violation if the given lock's holder is still acting long after it must have learned that its znode was deleted.
    /// </summary>
    /// <param name="held">The lock.</param>
    /// <param name="seen">The newest zxid in a reply to its client.</param>
    /// <param name="timeout">The session timeout.</param>
    /// <param name="now">The true time.</param>
    public void Acts(HeldLock held, Zxid seen, TimeSpan timeout, TrueTime now)
    {
        // Ignore deletions from before this znode was created. A path can be reused, because sequence numbers restart when the lock's
        // parent znode is deleted and recreated.
        var eviction = _evictions.GetValueOrDefault(held.Znode)?.Find(eviction => eviction.Zxid > held.Token);
        if (eviction is null || seen < eviction.Zxid)
            return;
        if (eviction.SeenAt == TrueTime.Never)
            eviction.SeenAt = now;
        if (now - eviction.SeenAt > timeout && held.MayAct(now))
            Report($"The znode of {held} was deleted at zxid {eviction.Zxid}; " +
                $"its client has seen replies from {seen}, the first at {eviction.SeenAt}, and still holds the lock at {now}.");
    }
}
