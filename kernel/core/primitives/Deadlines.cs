namespace Quorate.Kernel.Primitives;

/// <summary>A set of timers, one per owner, ordered by deadline.</summary>
/// <remarks>
/// A binary heap ordered by (instant, owner), so that equal deadlines have a defined order. Owners are small dense numbers, so an array
/// maps them to their heap positions. Setting, moving and clearing a deadline takes O(log n) and allocates nothing.
/// </remarks>
internal sealed partial class Deadlines
{
    private (Instant At, int Owner)[] _heap = [];
    private int[] _positions = [];   // owner → 1 + position in the heap; 0 if not set
    private int _count;

    /// <summary>The earliest deadline, or <see cref="Instant.Never"/>.</summary>
    public Instant Earliest => _count == 0 ? Instant.Never : _heap[0].At;

    /// <summary>The number of owners with a deadline.</summary>
    public int Count => _count;

    /// <summary>Sets or moves the deadline of <paramref name="owner"/>.</summary>
    public void Set(int owner, Instant at)
    {
        if (owner >= _positions.Length)
            Array.Resize(ref _positions, Math.Max(16, Math.Max(owner + 1, _positions.Length * 2)));
        var place = _positions[owner] - 1;
        Invariant.Holds(place < _count);
        if (place < 0)
        {
            if (_count == _heap.Length)
                Array.Resize(ref _heap, Math.Max(16, _heap.Length * 2));
            place = _count++;
        }
        _heap[place] = (at, owner);
        _positions[owner] = place + 1;
        SiftDown(SiftUp(place));
    }

    /// <summary>Removes the deadline of <paramref name="owner"/>, if it has one.</summary>
    public void Clear(int owner)
    {
        if (owner >= _positions.Length || _positions[owner] == 0)
            return;
        var place = _positions[owner] - 1;
        Invariant.Holds(_heap[place].Owner == owner);
        _positions[owner] = 0;
        var last = _heap[--_count];
        if (place == _count)
            return;
        _heap[place] = last;
        _positions[last.Owner] = place + 1;
        SiftDown(SiftUp(place));
    }

    public void ClearAll()
    {
        Array.Clear(_positions);
        _count = 0;
    }

    /// <summary>If the earliest deadline is due at <paramref name="now"/>, removes it and returns its owner.</summary>
    public bool TryTake(Instant now, out int owner)
    {
        owner = -1;
        if (_count == 0 || _heap[0].At > now)
            return false;
        owner = _heap[0].Owner;
        Clear(owner);
        return true;
    }

    private int SiftUp(int place)
    {
        while (place > 0 && IsBefore(place, (place - 1) / 2))
        {
            Swap(place, (place - 1) / 2);
            place = (place - 1) / 2;
        }
        return place;
    }

    private void SiftDown(int place)
    {
        while (true)
        {
            var least = place;
            for (var child = 2 * place + 1; child <= 2 * place + 2; child++)
                if (child < _count && IsBefore(child, least))
                    least = child;
            if (least == place)
                return;
            Swap(place, least);
            place = least;
        }
    }

    private bool IsBefore(int a, int b)
    {
        var order = _heap[a].At.CompareTo(_heap[b].At);
        return order != 0 ? order < 0 : _heap[a].Owner < _heap[b].Owner;
    }

    private void Swap(int a, int b)
    {
        (_heap[a], _heap[b]) = (_heap[b], _heap[a]);
        _positions[_heap[a].Owner] = a + 1;
        _positions[_heap[b].Owner] = b + 1;
    }
}
