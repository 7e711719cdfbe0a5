namespace Quorate.Kernel.Trees;

/// <summary>The consistency checks of the tree, for restores, imports, tests and the simulator.</summary>
internal sealed partial class Tree
{
    /// <summary>Computes the digest from all znodes.</summary>
    public Digest RecomputeDigest()
    {
        var digest = Digest.Empty;
        for (var slot = Root; slot < HighWater; slot++)
            if (IsLive(slot))
                digest += ContributionOf(_slots[slot]);
        return digest;
    }

    /// <summary>
    /// Checks that the tree's links, counts, indexes, sizes, ACL references and digest are consistent. Visits every znode, and must not be
    /// called inside a transaction.
    /// </summary>
    public void CheckInvariants()
    {
        Invariant.Holds(!_undo.IsOpen && _loading is null);
        var live = 0;
        var children = 0;
        var ephemerals = 0;
        var containersAndTtls = 0;
        var limits = 0;
        var summaries = 0;
        var bytes = 0L;
        var stored = 0L;
        var blobs = 0;
        var references = new int[Acls.HighWater];
        for (var slot = Root; slot < HighWater; slot++)
        {
            if (!IsLive(slot))
                continue;
            ref readonly var znode = ref _slots[slot];
            live++;
            bytes += PathOf(slot).Length + znode.Data.Size;
            stored += znode.Path.Size + znode.Data.Size;
            blobs += (znode.Path.Size > 0 ? 1 : 0) + (znode.Data.Size > 0 ? 1 : 0);
            references[znode.Acl]++;
            children += CheckChildren(slot);
            ephemerals += znode.IsEphemeral ? 1 : 0;
            containersAndTtls += EphemeralType.IsDeletedByServer(znode.Owner) ? 1 : 0;
            Invariant.Holds(_containersAndTtls.Contains(slot) == EphemeralType.IsDeletedByServer(znode.Owner));
            Invariant.Holds(Find(PathOf(slot)) == slot);
            Invariant.Holds(slot == Root ? znode.Parent == None : Find(Paths.Parent(PathOf(slot))) == znode.Parent);
            if (HasSummary(slot) && Quotas.HasText(PathOf(slot)))
                Invariant.Holds(QuotaValuesOf(slot) == QuotaValues.Parse(DataOf(slot, out _)));
            summaries += HasSummary(slot) ? 1 : 0;
            limits += Quotas.IsLimits(PathOf(slot)) ? 1 : 0;
        }
        foreach (var blob in _dropped)
        {
            stored = stored + blob.Size;
            blobs = blobs + (blob.Size > 0 ? 1 : 0);
        }
        Acls.CheckInvariants(references, out var lists, out var listBytes);
        _blobs.CheckInvariants();
        _ephemerals.CheckInvariants();
        Invariant.Holds(live == Count && children == Count - 1 && _index.Count == Count - 1);
        Invariant.Holds(ephemerals == EphemeralCount);
        Invariant.Holds(containersAndTtls == _containersAndTtls.Count);
        Invariant.Holds(limits == Quotas.Active);
        Invariant.Holds(summaries == _dataDigests.Count && _quotaValues.Count <= summaries);
        Invariant.Holds(bytes == Bytes);
        Invariant.Holds(stored + listBytes == _blobs.Bytes && blobs + lists == _blobs.Count);
        Invariant.Holds(RecomputeDigest() == Digest);
    }

    private int CheckChildren(int parent)
    {
        var previous = None;
        var count = 0;
        var ordinal = -1L;
        var znodes = 0;
        var dataBytes = 0L;
        var nameBytes = 0L;
        for (var child = FirstChild(parent); child != None; child = NextSibling(child))
        {
            ref readonly var znode = ref _slots[child];
            Invariant.Holds(znode.Parent == parent && znode.PreviousSibling == previous);
            Invariant.Holds(znode.Ordinal > ordinal || (znode.Ordinal == ordinal && ordinal == znode.Czxid.Value));
            previous = child;
            ordinal = znode.Ordinal;
            count++;
            nameBytes += NameOf(child).Length;
            var below = TotalsBelow(child);
            znodes += 1 + below.Znodes;
            dataBytes += znode.Data.Size + below.DataBytes;
        }
        Invariant.Holds(count == ChildCountOf(parent) && _siblings.LastOf(parent) == previous);
        Invariant.Holds(TotalsBelow(parent) == (znodes, dataBytes) && NameBytesOf(parent) == nameBytes);
        return count;
    }
}
