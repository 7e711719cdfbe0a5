namespace Quorate.Simulation.Times;

/// <summary>A receiver of events.</summary>
internal interface IEventTarget
{
    /// <summary>Handles an event. The receiver must return the bytes to the pool.</summary>
    void HandleEvent(int what, ulong subject, PooledBytes bytes);
}

/// <summary>
/// The queue of future events, ordered by time and then by insertion. Events are never removed. A receiver must recognize and ignore those
/// that are out of date.
/// </summary>
internal sealed class EventQueue
{
    private readonly record struct Entry(IEventTarget Target, int What, ulong Subject, PooledBytes Bytes);

    // The heap holds indexes into _slots rather than the entries themselves, so that reordering it copies less data and no object
    // references.
    private readonly PriorityQueue<int, (long At, ulong Sequence)> _heap = new();
    private readonly List<Entry> _slots = [];
    private readonly Stack<int> _free = new();
    private ulong _sequence;

    /// <summary>The current true time.</summary>
    public TrueTime Now { get; private set; }

    public int Count => _heap.Count;

    /// <summary>The number of events processed so far.</summary>
    public long ProcessedCount { get; private set; }

    public void Add(TrueTime at, IEventTarget target, int what, ulong subject = 0, PooledBytes bytes = default)
    {
        if (at == TrueTime.Never)
            return;
        Invariant.Holds(at >= Now);
        var slot = _free.TryPop(out var free) ? free : _slots.Count;
        if (slot == _slots.Count)
            _slots.Add(default);
        _slots[slot] = new(target, what, subject, bytes);
        _heap.Enqueue(slot, (at.Ticks, ++_sequence));
    }

    /// <summary>
    /// Processes the next event if it is due by <paramref name="end"/>. Otherwise advances the time to <paramref name="end"/> and returns
    /// false.
    /// </summary>
    public bool Next(TrueTime end)
    {
        if (!_heap.TryPeek(out var slot, out var order) || order.At > end.Ticks)
        {
            Now = end;
            return false;
        }
        _heap.Dequeue();
        var first = _slots[slot];
        _slots[slot] = default;
        _free.Push(slot);
        Now = new(order.At);
        ProcessedCount++;
        first.Target.HandleEvent(first.What, first.Subject, first.Bytes);
        return true;
    }
}
