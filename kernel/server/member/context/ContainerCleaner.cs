using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Members;

/// <summary>
/// Selects the empty containers and expired TTL znodes that the leader should delete (docs/design/proposals.md#the-container-cleaner).
/// </summary>
/// <remarks>
/// The caller proposes a deletion for each znode that <see cref="TryTake"/> returns, and reports every applied entry. A znode may be
/// returned again while its deletion is in flight. This is harmless, because the conditions are rechecked when the deletion is applied.
/// </remarks>
internal sealed partial class ContainerCleaner(Settings settings, Limits limits, Tree tree)
{
    /// <summary>
    /// The maximum number of znodes examined per batch. It is more than clients can create in one batch, so cleanup keeps up.
    /// </summary>
    public const int Portion = 1 << 15;

    /// <summary>The base limit on deletions that are proposed but not yet applied. Znode creations earn credit to exceed it.</summary>
    public const int Window = 256;

    /// <summary>
    /// Once this many container or TTL znodes have lost their last child, they are examined without waiting for the next periodic scan,
    /// even if the tree has plenty of capacity.
    /// </summary>
    public const int EmptiedMax = 10_000;

    /// <summary>
    /// The divisor n of two capacity thresholds. Emptied containers are examined early once they occupy 1/n of the tree's free capacity,
    /// and full scans run more often while less than 1/n of its total capacity is free.
    /// </summary>
    private const int RoomParts = 8;

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ShortInterval = TimeSpan.FromSeconds(1);

    // The tree slots of deletion candidates. They can be stale: a slot may since have been freed or reused for another znode.
    private readonly SlotSet _emptied = new(), _toVisit = new();
    private long _emptiedBytes;
    private int _cursor = Tree.None;
    private int _visitedInBatch, _takenInMinute, _unapplied;
    private int _credit;   // how many more deletions may be proposed while Window deletions are already in flight
    private Instant _minuteEnds, _roundBegan;

    /// <summary>
    /// When <see cref="TryTake"/> should next be called. It is already due while candidates are queued for a visit and no limit is reached.
    /// </summary>
    public Instant NextDeadline
    {
        get
        {
            if (_unapplied >= Window && _credit == 0)
                return Instant.Never;
            var due = _toVisit.Count > 0 ? _roundBegan : NextRound;
            return _takenInMinute < settings.ContainerDeletesPerMinute ? due : Instant.Later(due, _minuteEnds);
        }
    }

    private Instant NextRound
    {
        get
        {
            var bytes = Math.Min(limits.DataBytes, limits.StateBytes);
            var isRoomShort = FreeZnodes < limits.Znodes / RoomParts || FreeBytes < bytes / RoomParts;
            var regular = _roundBegan + settings.ContainerCheckInterval;
            return isRoomShort ? Instant.Earlier(regular, _roundBegan + ShortInterval) : regular;
        }
    }

    private long FreeZnodes => StateBudget.Usable(limits.Znodes) - tree.Count;

    private long FreeStateBytes => StateBudget.Usable(limits.StateBytes) - StateBudget.BytesOf(tree);

    private long FreeBytes => Math.Min(StateBudget.Usable(limits.DataBytes) - tree.Bytes, FreeStateBytes);

    private bool AreManyEmptied => _emptied.Count >= Math.Min(EmptiedMax, FreeZnodes / RoomParts) || _emptiedBytes >= FreeBytes / RoomParts
        || StateBudget.BytesOf(_emptied.Count, _emptiedBytes, aclBytes: 0) >= FreeStateBytes / RoomParts;

    /// <summary>Resets the cleaner when this member becomes leader. The first scan starts one check interval later.</summary>
    public void Begin(ClockReading now)
    {
        _unapplied = _credit = 0;
        _roundBegan = now.Instant;
    }

    public void BeginBatch() => _visitedInBatch = 0;

    /// <summary>Takes the next znode to delete; returns false if there is none for now.</summary>
    public bool TryTake(ClockReading now, out int slot)
    {
        while (NextDeadline <= now.Instant && _visitedInBatch < Portion)
        {
            if (NextRound <= now.Instant)
                BeginRound(now.Instant);
            if (_toVisit.Count == 0)
                break;
            slot = Visit();
            if (tree.ContainersAndTtls.Contains(slot) && ContainerRules.IsDue(tree, slot, now.Wall, settings.ContainerNeverUsed))
                return true;
        }
        slot = Tree.None;
        return false;
    }

    /// <summary>Counts a deletion that the caller has appended to the log.</summary>
    public void Proposed(ClockReading now)
    {
        if (now.Instant >= _minuteEnds)
        {
            _minuteEnds = now.Instant + Minute;
            _takenInMinute = 0;
        }
        _takenInMinute++;
        Invariant.Holds(_takenInMinute <= settings.ContainerDeletesPerMinute);
        if (_unapplied >= Window)
            _credit--;
        _unapplied++;
    }

    /// <summary>Updates the deletion candidates and counters after this leader has applied an entry.</summary>
    public void Applied(CommandKind kind, ErrorCode error, Changes changes)
    {
        if (kind == CommandKind.DeleteUnused)
            DeletionApplied(changes);
        else
            WriteApplied(error, changes);
        _credit = Math.Min(_credit, _toVisit.Count);
    }

    /// <summary>
    /// Queues any parent that the deletion left empty, so that nested containers do not need one periodic scan per level.
    /// </summary>
    private void DeletionApplied(Changes changes)
    {
        _unapplied--;
        foreach (var parent in changes.Emptied)
            if (_toVisit.Add(parent))
                _credit++;
    }

    private void WriteApplied(ErrorCode error, Changes changes)
    {
        foreach (var slot in changes.Emptied)
            if (tree.ContainersAndTtls.Contains(slot) && _emptied.Add(slot))
                _emptiedBytes += tree.PathOf(slot).Length + tree.DataOf(slot, out _).Length;
        if (_emptied.Count > 0 && (AreManyEmptied || error == ErrorCode.QuotaExceeded))
            VisitEmptied();
        _credit += changes.CreatedCount;
    }

    private void BeginRound(Instant now)
    {
        _roundBegan = now;
        VisitEmptied();
        _toVisit.UnionWith(tree.ContainersAndTtls);
    }

    private void VisitEmptied()
    {
        for (var slot = _emptied.Next(Tree.None); slot != Tree.None; slot = _emptied.Next(slot))
        {
            _emptied.Remove(slot);
            _toVisit.Add(slot);
        }
        _emptiedBytes = 0;
    }

    /// <summary>
    /// Removes and returns the next candidate slot, in round-robin order, so that new znodes in low slots cannot starve the rest.
    /// </summary>
    private int Visit()
    {
        _cursor = _toVisit.Next(_cursor);
        if (_cursor == Tree.None)
            _cursor = _toVisit.Next(Tree.None);
        _toVisit.Remove(_cursor);
        _visitedInBatch++;
        return _cursor;
    }
}
