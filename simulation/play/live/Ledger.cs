namespace Quorate.Simulation.Live;

/// <summary>
/// Presents the actions on a lock-protected resource as numbered work items, such as invoices, for <c>quorate play</c>. A new lock holder
/// resumes after the last accepted item and then counts on its own, so two simultaneous holders produce visible duplicates.
/// </summary>
internal sealed class Ledger(World world, FencedResource resource)
{
    private const int EntriesShown = 4;

    private readonly Dictionary<Zxid, int> _lastItemOf = [];
    private readonly List<LedgerEntry> _entries = [];
    private int _lastItem, _duplicates, _refusals;
    private LedgerEntry? _newestIrregular;

    public bool IsEmpty => resource.Acts.Count == 0;

    public LedgerView Read()
    {
        while (_entries.Count < resource.Acts.Count)
            Add(resource.Acts[_entries.Count]);
        LedgerEntry[] shown = [.. _entries[Math.Max(0, _entries.Count - EntriesShown)..]];
        if (_newestIrregular is { } irregular && irregular.At < shown[0].At)
            shown[0] = irregular;
        return new(resource.Name, _duplicates, _refusals, shown);
    }

    private void Add(Act act)
    {
        var item = _lastItemOf[act.Token] = _lastItemOf.GetValueOrDefault(act.Token, _lastItem) + 1;
        var result = !act.Accepted ? EntryResult.Refused : item <= _lastItem ? EntryResult.Duplicate : EntryResult.Accepted;
        if (result == EntryResult.Refused)
            _refusals++;
        else if (result == EntryResult.Duplicate)
            _duplicates++;
        else
            _lastItem = item;
        _entries.Add(new(WorldObserver.Milliseconds(act.At.Ticks), world.LockHistory.NodeOf(act.Who), item, act.Token.Value, result));
        if (result != EntryResult.Accepted)
            _newestIrregular = _entries[^1];
    }
}
