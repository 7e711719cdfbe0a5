namespace Quorate.Kernel.Primitives;

internal sealed partial class Ring<T>
{
    /// <summary>
    /// Enumerates the items, oldest first, without incrementing <see cref="Visits"/>, so that invariant checks do not change the amount of
    /// work that the simulator measures.
    /// </summary>
    public UncountedItems Uncounted => new(this);

    /// <summary>Returns the item at the given position without incrementing <c>Visits</c>.</summary>
    public ref readonly T Peek(int position) => ref _items[(_head + position) & (_items.Length - 1)];

    public struct UncountedItems(Ring<T> ring)
    {
        private int _position = -1;

        public readonly ref readonly T Current => ref ring.Peek(_position);

        public readonly UncountedItems GetEnumerator() => this;

        public bool MoveNext() => ++_position < ring.Count;
    }
}
