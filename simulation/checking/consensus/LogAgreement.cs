namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of the replicated log: all members commit the same sequence of entries. At each index they have the same term and the same
/// chained checksum, hence the same history. Terms never decrease along the log.
/// </summary>
internal sealed class LogAgreement : Checker
{
    private readonly Dictionary<ServerId, LogIndex> _reached = [];
    private readonly Dictionary<LogIndex, (Term Term, ulong Chain, ServerId First)> _committed = [];
    private bool _hasOwnEntry;   // whether an entry has been committed that was not imported from ZooKeeper

    /// <summary>The last index known to be committed on any member.</summary>
    public LogIndex Last { get; private set; }

    /// <summary>Returns whether an entry is committed; null if no member has reported an entry at its index.</summary>
    public bool? IsCommitted(LogPosition entry) =>
        _committed.TryGetValue(entry.Index, out var agreed) ? (agreed.Term, agreed.Chain) == (entry.Term, entry.Chain) : null;

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites)
    {
        _committed.Clear();
        Last = LogIndex.Zero;
    }

    /// <inheritdoc/>
    public override void Committed(ServerId member, LogIndex index, Term term, ulong chain)
    {
        Advance(member, index);
        if (!_hasOwnEntry && chain != Chain.OfImport(index))
            EndImport(index);
        // Entries that were only ever received in snapshots were never reported as committed, so the sequence can have gaps.
        if (index > Last && _committed.TryGetValue(index.Previous, out var previous) && previous.Term > term)
            Report($"Entry {index} of term {term} follows one of term {previous.Term} on member {member}.");
        Last = index > Last ? index : Last;
        if (!_committed.TryGetValue(index, out var agreed))
            _committed[index] = (term, chain, member);
        else if (agreed.Term != term || agreed.Chain != chain)
            Report($"Entry {index} is of term {agreed.Term} with chain {agreed.Chain:x16} on member {agreed.First}, " +
                $"and of term {term} with chain {chain:x16} on member {member}.");
    }

    /// <inheritdoc/>
    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest)
    {
        if (_reached.TryGetValue(member, out var before) && index < before)
            Report($"Member {member} installed a snapshot up to entry {index} after it had committed entry {before}.");
        _reached[member] = index;
    }

    /// <summary>Forgets the member's commit index, because a restarted member reports its recovered entries as committed again.</summary>
    public override void Started(ServerId member) => _reached.Remove(member);

    /// <inheritdoc/>
    public override void DiscardedImport(ServerId member) => _reached.Remove(member);

    /// <summary>
    /// The first entry that a leader commits decides where ZooKeeper's history ends. Imported entries beyond that point were only presumed
    /// committed, and are forgotten (kernel/docs/design/takeover.md). <see cref="TakeoverRule"/> checks that no acknowledged transaction is
    /// among them.
    /// </summary>
    private void EndImport(LogIndex firstOwnEntry)
    {
        _hasOwnEntry = true;
        foreach (var replaced in _committed.Keys.Where(index => index >= firstOwnEntry).ToList())
            _committed.Remove(replaced);
        Last = firstOwnEntry.Previous;
    }

    private void Advance(ServerId member, LogIndex index)
    {
        if (_reached.TryGetValue(member, out var before) && index != before.Next)
            Report($"Member {member} committed entry {index} after entry {before}.");
        _reached[member] = index;
    }
}
