namespace Quorate.Simulation.Drawing;

/// <summary>
/// A bounded, time-ordered list of the items recorded for a diagram. When it is full, it keeps either the newest or the oldest items.
/// </summary>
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

    /// <summary>
    /// Adds an item. If the list is full, drops either the oldest item or the new one, depending on which end the list keeps.
    /// </summary>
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
