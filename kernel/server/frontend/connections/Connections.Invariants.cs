namespace Quorate.Kernel.Frontend;

internal sealed partial class Connections
{
    /// <summary>Returns the sum of <paramref name="valueOf"/> over all open connections.</summary>
    public long Sum(Func<Connection, long> valueOf)
    {
        var sum = 0L;
        foreach (var connection in _slots)
            sum += connection is null ? 0 : valueOf(connection);
        return sum;
    }

    public int CountWhere(Predicate<Connection> matches)
    {
        var count = 0;
        foreach (var connection in _slots)
            count += connection is not null && matches(connection) ? 1 : 0;
        return count;
    }

    public void CheckInvariants()
    {
        _handshakes.CheckInvariants();
        _delayedEvents.CheckInvariants();
        for (var slot = 0; slot < Slots; slot++)
            CheckSlot(slot);
        foreach (var slot in _freeSlots)
            Invariant.Holds(_slots[slot] is null && watches.CountOf(slot) == 0);
        foreach (var slot in _closedWithWatches)
            Invariant.Holds(_slots[slot] is null);
        Invariant.Holds(Count == CountWhere(static _ => true) && Count <= limits.Connections);
        Invariant.Holds(_bySession.Count == CountWhere(static it => it.IsAttached));
        Invariant.Holds(Unanswered == Sum(static it => it.Traffic.IsStalled ? 0 : it.Traffic.Unanswered));
        Invariant.Holds(UnansweredBytes == Sum(static it => it.Traffic.UnansweredBytes));
        Invariant.Holds(BufferBytes == Sum(static it => it.Traffic.BufferBytes));
        Invariant.Holds(DelayedEventBytes == Sum(static it => it.DelayedEvents.BytesWith(DelayedEventOverhead)));
        Invariant.Holds(NextDeadline >= Now.Instant);
    }

    public void CheckBaseline()
    {
        Invariant.Holds(Count == 0 && _byId.Count == 0 && _bySession.Count == 0);
        Invariant.Holds(Unanswered == 0 && BufferBytes == 0 && DelayedEventBytes == 0);
    }

    private void CheckSlot(int slot)
    {
        if (_slots[slot] is not { } connection)
        {
            Invariant.Holds(_handshakes.Of(slot) == Instant.Never && _delayedEvents.Of(slot) == Instant.Never);
            return;
        }
        connection.CheckInvariants();
        Invariant.Holds(connection.Slot == slot && Find(connection.Id) == connection);
        Invariant.Holds(!connection.IsAttached || FindBySession(connection.Session) == connection);
        Invariant.Holds(watches.CountOf(slot) <= limits.WatchesPerConnection && watches.BytesOf(slot) <= connection.Watches.MostBytes);

        // New and read-only connections need their own deadline, because session expiry would never close them.
        var needsDeadline = connection.State is ConnectionState.Fresh or ConnectionState.ReadOnly;
        var closesAt = needsDeadline ? connection.HandshakeDeadline : Instant.Never;
        Invariant.Holds(_handshakes.Of(slot) == closesAt);
        var eventsDueAt = connection.DelayedEvents.BytesWith(DelayedEventOverhead) > 0 ? connection.DelayedEvents.Due : Instant.Never;
        Invariant.Holds(_delayedEvents.Of(slot) == eventsDueAt);
    }
}
