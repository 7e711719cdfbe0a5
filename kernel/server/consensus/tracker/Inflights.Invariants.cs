namespace Quorate.Kernel.Consensus;

internal sealed partial class Inflights
{
    /// <summary>
    /// Checks that the byte totals match the in-flight appends, and that the newest append ends just before <paramref name="next"/>.
    /// </summary>
    public void CheckInvariants(LogIndex match, LogIndex next)
    {
        Invariant.Holds(0 <= _receivedCount && _receivedCount <= Count && Count <= _appends.Length);
        Window.CheckInvariants();
        var bytes = 0L;
        var bytesInTransit = 0L;
        var last = match;
        for (var position = 0; position < Count; position++)
        {
            var append = At(position);
            Invariant.Holds(append.Last > last);
            Invariant.Holds(bytes < _bytesMax);   // only the last append may exceed the limit
            last = append.Last;
            bytes += append.Bytes;
            bytesInTransit += position < _receivedCount ? 0 : append.Bytes;
        }
        Invariant.Holds(bytes == _bytes && bytesInTransit == _bytesInTransit);
        Invariant.Holds(Count == 0 || last.Next == next);
    }
}
