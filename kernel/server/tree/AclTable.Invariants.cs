namespace Quorate.Kernel.Trees;

internal sealed partial class AclTable
{
    /// <summary>Checks the running totals of ACL and index sizes by recomputing them.</summary>
    public void CheckSizes()
    {
        var listBytes = 0L;
        var indexBytes = 0L;
        for (var id = 0; id < HighWater; id++)
        {
            var isStored = id == OpenToAll || _entries[id].References > 0 || _entries[id].Unreferenced;
            if (!isStored)
                continue;
            listBytes += _entries[id].List.Length;
            indexBytes += IsLong(id) ? IndexOf(id).RetainedBytes : 0;
        }
        Invariant.Holds(listBytes == Bytes && indexBytes == _indexBytes);
    }
}
