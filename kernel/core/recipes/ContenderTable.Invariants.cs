namespace Quorate.Kernel.Recipes;

internal sealed partial class ContenderTable<TOwner>
{
    /// <summary>
    /// Checks the contenders and the table's indexes. Call it only when <c>Stepped</c> has been called for every contender step.
    /// </summary>
    public void CheckInvariants(Func<TOwner, Contender> contenderOf)
    {
        var contenders = 0;
        var holders = 0;
        var queues = 0;
        var watchedPaths = 0;
        foreach (var entry in _slots)
        {
            if (entry is null)
                continue;
            var contender = contenderOf(entry.Owner);
            CheckEntry(entry, contender);
            var sharing = _slots.FindAll(other => other?.Queue == entry.Queue);
            Invariant.Holds(contender.LocalQueue.Contenders == sharing.Count);
            contenders++;
            holders += contender.IsHolder ? 1 : 0;

            // Count each shared queue or watched path only once, for the first contender that uses it.
            queues += sharing[0] == entry ? 1 : 0;
            foreach (var path in entry.WatchedPaths)
                watchedPaths += _watchers[path][0] == entry ? 1 : 0;
        }
        Invariant.Holds(contenders == Count && contenders + _freeSlots.Count == _slots.Count);
        Invariant.Holds(holders == _holders && queues == _queues.Count && watchedPaths == _watchers.Count);
        foreach (var slot in _freeSlots)
            Invariant.Holds(_slots[slot] is null && _timers.Of(slot) == Instant.Never);
        _timers.CheckInvariants();
    }

    private void CheckEntry(Entry entry, Contender contender)
    {
        contender.CheckInvariants();
        Invariant.Holds(!contender.IsOver && entry.IsHolder == contender.IsHolder);
        Invariant.Holds(_entries.GetValueOrDefault(contender) == entry && _queues.GetValueOrDefault(entry.Queue) == contender.LocalQueue);
        Invariant.Holds(_timers.Of(entry.Slot) == contender.DueAt(fenceAt: Instant.Never));
        foreach (var path in entry.WatchedPaths)
            Invariant.Holds(_watchers.TryGetValue(path, out var watchers) && watchers.Contains(entry));
    }
}
