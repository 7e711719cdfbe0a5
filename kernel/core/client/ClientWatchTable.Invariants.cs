namespace Quorate.Kernel.Clients;

internal sealed partial class ClientWatchTable
{
    public void CheckInvariants()
    {
        var used = 0;
        var recursive = 0;
        for (var entry = 0; entry < Entries; entry++)
        {
            if (KindsAt(entry) == ClientWatchKinds.None)
                continue;
            Invariant.Holds(Find(PathAt(entry)) == entry);
            used++;
            recursive += (KindsAt(entry) & ClientWatchKinds.Recursive) != 0 ? 1 : 0;
        }
        Invariant.Holds(used == Count && recursive == _recursiveCount);

        var free = 0;
        for (var entry = _free; entry != None; entry = _entries[entry].Next)
        {
            free++;
            Invariant.Holds(KindsAt(entry) == ClientWatchKinds.None && free <= Entries);
        }
        Invariant.Holds(used + free == Entries);
    }
}
