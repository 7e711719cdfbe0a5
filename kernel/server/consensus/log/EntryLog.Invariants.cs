namespace Quorate.Kernel.Consensus;

internal sealed partial class EntryLog
{
    /// <summary>
    /// Returns the body of an in-memory entry without incrementing <c>Visits</c>, so that invariant checks do not count as work.
    /// </summary>
    public ReadOnlySpan<byte> PeekBody(LogIndex index) => _bytes.AsSpan(_headers[SlotOf(index)].Offset, _headers[SlotOf(index)].Length);

    /// <summary>
    /// Checks that the entry bodies follow each other in the ring buffer without overlapping, and that the cumulative byte counts match
    /// their lengths.
    /// </summary>
    public void CheckInvariants()
    {
        Invariant.Holds(Base <= Last && Count <= _entriesMax && Count <= _headers.Length);
        ref readonly var previous = ref _base;
        var end = _begin;
        var hasWrapped = false;
        for (var index = Base.Next; index <= Last; index = index.Next)
        {
            ref readonly var header = ref _headers[SlotOf(index)];
            Invariant.Holds(header.Term >= previous.Term && header.CumulativeBytes == previous.CumulativeBytes + header.Length);
            if (header.Offset != end)
            {
                Invariant.Holds(header.Offset == 0 && !hasWrapped && index != Base.Next);
                hasWrapped = true;
            }
            end = header.Offset + header.Length;
            previous = ref header;
        }
        Invariant.Holds(end == _end && end <= _bytes.Length);
        Invariant.Holds(!hasWrapped || _end < _begin);
        Invariant.Holds(Count > 0 || _begin == 0);
        Invariant.Holds(LastTerm == previous.Term && LastChain == previous.Chain && LastTime == previous.Time);
    }
}
