namespace Quorate.Kernel.Storage;

internal sealed partial class SnapshotFiles
{
    /// <summary>Checks that each reader has one pin, and that only a pin delays a deletion.</summary>
    public void CheckInvariants(int readers)
    {
        _disk.CheckInvariants();
        Invariant.Holds(_pinned.Count == readers);
        foreach (var number in _pinned)
            Invariant.Holds(BytesOf(number) > 0);
        foreach (var number in _unwanted)
            Invariant.Holds(_pinned.Contains(number));
        for (var i = 0; i < _present.Count; i++)
            Invariant.Holds(_present[i].Number < _next && _present.IndexOf(_present[i]) == i);
    }
}
