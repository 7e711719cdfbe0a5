namespace Quorate.Kernel.Scans;

/// <summary>Keeps the highest-scoring items, up to a positive capacity. On a tie, the earlier item wins.</summary>
internal sealed class TopList<T>(int capacity)
{
    private readonly PriorityQueue<T, (long Score, long Seniority)> _lowestFirst = new();
    private long _added;

    /// <summary>
    /// Returns whether an item with the given score would be kept, so that the caller can avoid allocating one that would not.
    /// </summary>
    public bool Admits(long score) => _lowestFirst.Count < capacity || (_lowestFirst.TryPeek(out _, out var last) && score > last.Score);

    public void Add(T item, long score)
    {
        _lowestFirst.Enqueue(item, (score, -_added++));
        if (_lowestFirst.Count > capacity)
            _lowestFirst.Dequeue();
    }

    /// <summary>Removes all items, and returns them with the highest score first.</summary>
    public T[] Take()
    {
        var items = new T[_lowestFirst.Count];
        for (var place = items.Length - 1; place >= 0; place--)
            items[place] = _lowestFirst.Dequeue();
        return items;
    }
}
