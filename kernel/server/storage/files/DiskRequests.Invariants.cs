namespace Quorate.Kernel.Storage;

internal sealed partial class DiskRequests
{
    public void CheckInvariants()
    {
        var outstanding = 0;
        var bytes = 0L;
        foreach (var (_, _, place, hasEnded) in _open.AsSpan(_first.._end))
        {
            if (hasEnded)
                continue;
            outstanding++;
            bytes += place.Length;
        }
        Invariant.Holds(outstanding == _count && bytes == BytesInFlight);
        Invariant.Holds(_first == _end || !_open[_first].HasEnded);
    }
}
