namespace Quorate.Kernel.Primitives;

/// <summary>A first-in-first-out queue in an array that doubles up to a maximum size.</summary>
/// <remarks>Position 0 is the oldest item. Check <see cref="IsFull"/> before you add an item to a queue with a maximum.</remarks>
internal sealed partial class Ring<T>(int bound)
{
    private T[] _items = [];
    private int _head;

    public int Count { get; private set; }

    /// <summary>The number of items that the array can hold.</summary>
    public int Capacity => _items.Length;

    public bool IsFull => Count == bound;

    /// <summary>The number of item accesses so far. The simulator uses it to measure how much work the server does.</summary>
    public long Visits { get; private set; }

    /// <summary>The item at <paramref name="position"/>, counted from the oldest.</summary>
    public ref T this[int position]
    {
        get
        {
            Visits++;
            Invariant.Holds((uint)position < (uint)Count);
            return ref _items[(_head + position) & (_items.Length - 1)];
        }
    }

    /// <summary>Appends an item and returns it by reference.</summary>
    public ref T Enqueue(in T item)
    {
        Invariant.Holds(!IsFull);
        if (Count == _items.Length)
            Grow();
        Count++;
        ref T slot = ref this[Count - 1];
        slot = item;
        return ref slot;
    }

    /// <summary>Removes and returns the oldest item.</summary>
    public T Dequeue()
    {
        ref T oldest = ref this[0];
        var item = oldest;
        oldest = default!;
        _head = (_head + 1) & (_items.Length - 1);
        Count--;
        return item;
    }

    /// <summary>Removes every item.</summary>
    public void Clear()
    {
        Array.Clear(_items);
        _head = Count = 0;
    }

    /// <summary>Releases the array if the queue is empty.</summary>
    public void Trim()
    {
        if (Count == 0)
        {
            _items = [];
            _head = 0;
        }
    }

    private void Grow()
    {
        Invariant.Holds(_items.Length == 0 || int.IsPow2(_items.Length));
        var larger = new T[Math.Max(4, _items.Length * 2)];
        for (var i = 0; i < Count; i++)
            larger[i] = this[i];
        _items = larger;
        _head = 0;
    }
}
