using System.Runtime.CompilerServices;
using Quorate.Kernel;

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
    private const int SlotBits = 24, Children = 4;

    /// <summary>
    /// The time, and the sequence number and slot in a single number. Sequence numbers are unique, so this orders as they do.
    /// </summary>
    private readonly record struct HeapEntry(long At, ulong Order)
    {
        public int Slot => (int)(Order & ((1 << SlotBits) - 1));

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public bool IsBefore(in HeapEntry other) => At != other.At ? At < other.At : Order < other.Order;
    }

    private struct Slot
    {
        public IEventTarget Target;
        public int What;
        public ulong Subject;
        public PooledBytes Bytes;
    }

    private HeapEntry[] _heap = new HeapEntry[1024];
    private Slot[] _slots = new Slot[1024];
    private int[] _free = new int[1024];
    private int _freeCount;
    private int _slotsUsed;
    private ulong _sequence;

    /// <summary>The current true time.</summary>
    public TrueTime Now { get; private set; }

    /// <summary>The number of events in the queue.</summary>
    public int Count { get; private set; }

    /// <summary>The number of events processed so far.</summary>
    public long ProcessedCount { get; private set; }

    public void Add(TrueTime at, IEventTarget target, int what, ulong subject = 0, PooledBytes bytes = default)
    {
        if (at == TrueTime.Never)
            return;
        Invariant.Holds(at >= Now);
        var slot = _freeCount > 0 ? _free[--_freeCount] : NewSlot();
        _slots[slot] = new() { Target = target, What = what, Subject = subject, Bytes = bytes };
        if (Count == _heap.Length)
            Array.Resize(ref _heap, Count * 2);
        Up(Count++, new(at.Ticks, ++_sequence << SlotBits | (uint)slot));
    }

    /// <summary>Processes the next event up to <paramref name="end"/>. If there is none, moves time to the end and returns false.</summary>
    public bool Next(TrueTime end)
    {
        if (Count == 0 || _heap[0].At > end.Ticks)
        {
            Now = end;
            return false;
        }
        var first = _heap[0];
        var last = _heap[--Count];
        if (Count > 0)
            Down(last);
        var slot = _slots[first.Slot];
        _slots[first.Slot] = default;
        if (_freeCount == _free.Length)
            Array.Resize(ref _free, _freeCount * 2);
        _free[_freeCount++] = first.Slot;
        Now = new(first.At);
        ProcessedCount++;
        slot.Target.HandleEvent(slot.What, slot.Subject, slot.Bytes);
        return true;
    }

    private int NewSlot()
    {
        if (_slotsUsed == _slots.Length)
            Array.Resize(ref _slots, _slotsUsed * 2);
        Invariant.Holds(_slotsUsed < 1 << SlotBits);
        return _slotsUsed++;
    }

    private void Up(int position, HeapEntry place)
    {
        var heap = _heap;
        while (position > 0)
        {
            var parent = (position - 1) / Children;
            if (!place.IsBefore(heap[parent]))
                break;
            heap[position] = heap[parent];
            position = parent;
        }
        heap[position] = place;
    }

    private void Down(HeapEntry place)
    {
        var heap = _heap.AsSpan(0, Count);
        var position = 0;
        while (Children * position + 1 is var first && first < heap.Length)
        {
            var least = first;
            var end = Math.Min(first + Children, heap.Length);
            for (var child = first + 1; child < end; child++)
                if (heap[child].IsBefore(heap[least]))
                    least = child;
            if (!heap[least].IsBefore(place))
                break;
            heap[position] = heap[least];
            position = least;
        }
        heap[position] = place;
    }
}
