namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks guarded writes, which are transactions that succeed only while the writer's lock znode exists. None may be applied after that
/// znode is deleted. If a lock has only one holder at a time, the fencing tokens of its writes must never decrease in zxid order.
/// </summary>
/// <remarks>
/// This checker is active in every scenario, since neither clock drift nor pauses can excuse a violation. The written data identifies the
/// holder (<see cref="GuardedWrite"/>), so it does not matter how, when or in which session the write arrived.
/// </remarks>
/// <param name="history">The committed history.</param>
internal sealed class GuardedWrites(CommittedHistory history) : CommittedHistoryChecker(history)
{
    private sealed class Resource
    {
        public required bool IsOrdered { get; init; }
        public GuardedWrite Newest { get; set; }
    }

    private readonly SortedDictionary<string, Resource> _resources = new(StringComparer.Ordinal);
    private int _changes;

    /// <summary>The number of guarded writes that were applied.</summary>
    public long Done { get; private set; }

    /// <summary>The number of guarded writes that had no effect, because the lock had been lost.</summary>
    public long Refused { get; private set; }

    /// <summary>Starts checking the guarded writes that lock holders make to the given znode.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="isOrdered">Whether the lock has only one holder at a time.</param>
    public void Watch(string path, bool isOrdered) => _resources.Add(path, new() { IsOrdered = isOrdered });

    internal override void EntryCommitted(CommittedEntry entry)
    {
        var done = Done;
        for (var facts = CommittedHistory.Model.Changes; _changes < facts.Length; _changes++)
            if (facts[_changes] is { Kind: not ZnodeChangeKind.Deleted } fact && _resources.TryGetValue(fact.Path, out var resource)
                && GuardedWrite.Read(CommittedHistory.Model.Find(fact.Path, fact.Zxid)?.Data) is { } write)
                Check(entry, write, resource);
        if (done == Done && entry is { TookEffect: true, Request: Request.Multi multi })
            Refused += multi.Parts.OfType<Request.SetData>().Count(part => IsTooLate(part, entry));
    }

    private void Check(CommittedEntry entry, GuardedWrite write, Resource resource)
    {
        Done++;
        if (!WasThere(write.Znode, entry.Zxid))
            Report($"{entry} has written with token {write.Token}, although the znode of its lock, {write.Znode}, was deleted.");
        else if (resource.IsOrdered && write.Token < resource.Newest.Token)
            Report($"{entry} has written with token {write.Token} of {write.Znode}, after a write with the newer token " +
                $"{resource.Newest.Token} of {resource.Newest.Znode}.");
        if (write.Token >= resource.Newest.Token)
            resource.Newest = write;
    }

    private bool IsTooLate(Request.SetData part, CommittedEntry entry) =>
        _resources.ContainsKey(part.Path) && GuardedWrite.Read(part.Data) is { } write && !WasThere(write.Znode, entry.Zxid);

    /// <summary>
    /// Returns whether the given znode existed just before the given zxid. The earlier state is used because that transaction may itself
    /// delete the znode.
    /// </summary>
    private bool WasThere(string znode, Zxid zxid) => CommittedHistory.Model.Find(znode, new(zxid.Value - 1)) is not null;
}
