namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of revoked locks. If another client deletes a holder's znode, the holder is notified and stops, at the latest a session
/// timeout after it has received a reply that is newer than the deletion (kernel/docs/design/client.md#recipes).
/// </summary>
/// <remarks>
/// The watch event precedes such a reply, or arrives when the watches are set again after a reconnect. A session timeout is enough for
/// that.
/// </remarks>
internal sealed class LockRevocation : Checker
{
    private sealed class Eviction(Zxid zxid)
    {
        public Zxid Zxid => zxid;
        public TrueTime SeenAt { get; set; } = TrueTime.Never;
    }

    private readonly SortedDictionary<string, List<Eviction>> _evictions = new(StringComparer.Ordinal);

    /// <summary>The number of znodes deleted by other clients.</summary>
    public int Evictions => _evictions.Count;

    /// <summary>Records that a znode in a queue was deleted by another client.</summary>
    public void Evicted(string znode, Zxid zxid)
    {
        _evictions.TryAdd(znode, []);
        _evictions[znode].Add(new(zxid));
    }

    /// <summary>Checks a holder that still acts.</summary>
    /// <param name="held">The lock.</param>
    /// <param name="seen">The newest zxid in a reply to its client.</param>
    /// <param name="timeout">The session timeout.</param>
    /// <param name="now">The true time.</param>
    public void Acts(HeldLock held, Zxid seen, TimeSpan timeout, TrueTime now)
    {
        // A contender can get the same path again, because the sequence starts over in a queue that was deleted and created.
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
