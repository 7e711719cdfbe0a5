namespace Quorate.Kernel.Members;

internal sealed partial class SnapshotWindow
{
    public void CheckInvariants()
    {
        var inFlight = 0L;
        foreach (var (end, bytes, _) in _sent.Uncounted)
        {
            Invariant.Holds(end <= _furthest);
            inFlight += bytes;
        }
        Invariant.Holds(inFlight == _inFlight);
        Invariant.Holds(_least <= _bytes && _bytes <= Math.Max(_least, limits.SnapshotBytesInFlight));
    }
}
