namespace Quorate.Kernel.Storage;

internal sealed partial class SnapshotFiles
{
    /// <summary>
    /// Checks that there is exactly one pin per snapshot reader, and that an obsolete snapshot is kept only while it is pinned.
    /// </summary>
    public void CheckInvariants(int readers)
    {
        _disk.CheckInvariants();
        Invariant.Holds(_pinned.Count == readers);
        foreach (var number in _pinned)
            Invariant.Holds(BytesOf(number) > 0);
        foreach (var number in _unwanted)
            Invariant.Holds(_pinned.Contains(number));
        for (var i = 0; i < _existing.Count; i++)
            Invariant.Holds(_existing[i].Number < _next && _existing.IndexOf(_existing[i]) == i);
    }
}
