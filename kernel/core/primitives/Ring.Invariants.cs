namespace Quorate.Kernel.Primitives;

internal sealed partial class Ring<T>
{
    /// <summary>
    /// The items, oldest first, without counting <see cref="Visits"/>. Invariant checks must not affect the server's work count.
    /// </summary>
    public UncountedItems Uncounted => new(this);

    /// <summary>Returns an item without counting a visit.</summary>
    public ref readonly T Peek(int position) => ref _items[(_head + position) & (_items.Length - 1)];

    public struct UncountedItems(Ring<T> ring)
    {
        private int _position = -1;

        public readonly ref readonly T Current => ref ring.Peek(_position);

        public readonly UncountedItems GetEnumerator() => this;

        public bool MoveNext() => ++_position < ring.Count;
    }
}
