namespace Quorate.Kernel.Primitives;

internal sealed partial class Deadlines
{
    /// <summary>Returns the deadline of <paramref name="owner"/>, or <see cref="Instant.Never"/> if it has none.</summary>
    public Instant Of(int owner) => owner < _positions.Length && _positions[owner] > 0 ? _heap[_positions[owner] - 1].At : Instant.Never;

    public void CheckInvariants()
    {
        Invariant.Holds(_positions.Length - _positions.AsSpan().Count(0) == _count);
        for (var place = 0; place < _count; place++)
        {
            var (at, owner) = _heap[place];
            var parent = _heap[(place - 1) / 2];
            Invariant.Holds(_positions[owner] == place + 1);
            Invariant.Holds(parent.At < at || (parent.At == at && parent.Owner <= owner));
        }
    }
}
