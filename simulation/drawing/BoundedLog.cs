namespace Quorate.Simulation.Drawing;

/// <summary>A bounded list of recorded items in order. It keeps either the newest or the oldest, as many as a page can show.</summary>
/// <param name="most">The maximum number of items.</param>
/// <param name="isNewest">Whether to keep the newest items. Otherwise the oldest are kept and later ones are ignored.</param>
internal sealed class BoundedLog<T>(int most, bool isNewest)
{
    private readonly Queue<(TrueTime At, T Item)> _items = new();

    /// <summary>The start of the period in which no item was dropped.</summary>
    public TrueTime Since { get; private set; } = TrueTime.Start;

    /// <summary>The end of the period in which no item was dropped.</summary>
    public TrueTime Until { get; private set; } = TrueTime.Never;

    public IEnumerable<T> Items => _items.Select(static kept => kept.Item);

    /// <summary>Adds an item, if necessary in place of the oldest.</summary>
    public void Add(TrueTime now, T item)
    {
        if (_items.Count < most)
            _items.Enqueue((now, item));
        else if (isNewest)
        {
            _items.Dequeue();
            _items.Enqueue((now, item));
            Since = _items.Peek().At;
        }
        else
            Until = TrueTime.Earlier(Until, now);
    }
}
