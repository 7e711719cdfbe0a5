namespace Quorate.Kernel.Trees;

/// <summary>The kinds of changes that can be undone.</summary>
internal enum UndoKind : byte
{
    /// <summary>A child was created or deleted: the parent's cversion and pzxid changed.</summary>
    Children,
    /// <summary>Data, version, mzxid and mtime changed.</summary>
    Data,
    /// <summary>ACL and aversion changed.</summary>
    Acl,
    /// <summary>The znode was created.</summary>
    Created,
    /// <summary>The znode was deleted.</summary>
    Deleted,
}

/// <summary>The changes of the current transaction, in order, each with the znode's previous state.</summary>
/// <remarks>
/// Changes are undone in reverse order, so each undo sees the tree exactly as its change left it. Sibling links therefore need no separate
/// logging: a deleted znode's neighbors are adjacent again, and its slot is at the head of the free list. A rollback does not affect a
/// snapshot in progress, so a znode that was already written is not written again. Replaced data is kept until the transaction commits,
/// because a rollback needs it.
/// </remarks>
internal sealed class UndoLog
{
    private const int RetainedMax = 4096;

    internal struct Entry
    {
        public UndoKind Kind;
        public int Slot;
        public Znode Before;
        public Ephemerals.Place Place;   // a deleted ephemeral's node in its session's list
        public DataSummary Summary;      // the cached digest and quota values of replaced or deleted data
    }

    private Entry[] _changes = new Entry[64];
    private Digest _digest;

    public bool IsOpen { get; private set; }

    public int Count { get; private set; }

    public ref readonly Entry this[int position] => ref _changes[position];

    public void Begin(Digest digest)
    {
        Invariant.Holds(!IsOpen);
        IsOpen = true;
        _digest = digest;
    }

    /// <summary>Ends the transaction and clears the undo log. It does not undo anything itself.</summary>
    /// <returns>The digest at the beginning of the transaction.</returns>
    public Digest End()
    {
        Invariant.Holds(IsOpen);
        IsOpen = false;
        Count = 0;
        if (_changes.Length > RetainedMax)
            _changes = new Entry[RetainedMax];
        return _digest;
    }

    /// <summary>Records a change before it is made. Does nothing outside of transactions.</summary>
    public void Record(UndoKind kind, int slot, in Znode before, in Ephemerals.Place place = default, in DataSummary summary = default)
    {
        if (!IsOpen)
            return;
        if (Count == _changes.Length)
            Array.Resize(ref _changes, Count * 2);
        ref var change = ref _changes[Count++];
        change.Kind = kind;
        change.Slot = slot;
        change.Before = before;
        change.Place = place;
        change.Summary = summary;
    }
}
