using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Trees;

/// <summary>
/// Writes a point-in-time snapshot incrementally, by scanning the tree's slots while the tree keeps changing
/// (docs/design/snapshots.md#moving-cursor).
/// </summary>
/// <remarks>
/// If a znode is about to change before the cursor has reached it, its old state is written early and its slot is marked as visited. Newly
/// created znodes are marked too, so they are skipped. Each znode is thus written exactly once, as it was when the snapshot began, but in
/// arbitrary order. The visited marks are kept here rather than in the znodes, so that a transaction rollback cannot clear them. At the
/// end, the digest of the written znodes is checked against the tree's digest from the start.
/// </remarks>
internal sealed class TreeCursor(Tree tree, ISnapshotSink sink, int number, int overflowBytes)
{
    /// <summary>
    /// How many bytes of znodes that are about to change may still be written after the sink reports that it is full. This slack keeps
    /// ordinary client writes from waiting for the snapshot.
    /// </summary>
    public const int OverflowBytes = 1 << 20;

    /// <summary>
    /// How many slots <c>Advance</c> may examine per znode in its budget. Skipping a free or already written slot is much cheaper than
    /// writing a znode.
    /// </summary>
    private const int LooksPerRecord = 16;

    /// <summary>The approximate size of a record without path and data, in bytes.</summary>
    private const int RecordBytes = 100;

    private const int PostponedPerChunk = 512;

    private readonly int _end = tree.HighWater;
    private readonly int _expectedCount = tree.Count;
    private readonly Digest _expected = tree.Digest;
    private readonly SlotSet _visited = new();
    // The old states of changed znodes that are waiting to be written. Closing a session can add all its ephemerals at once, so this is a
    // queue of small chunks: a single large queue would grow by doubling and never shrink.
    private readonly Queue<Queue<(Znode Znode, long EphemeralOrdinal)>> _postponed = new();
    private Queue<(Znode Znode, long EphemeralOrdinal)> _lastChunk = new();
    private Digest _written;
    private int _count, _position, _lists;
    private long _overflow;   // the bytes written since the sink became full

    /// <summary>Whether the old states of changed znodes are waiting for space in the sink.</summary>
    public bool IsBehind => _postponed.Count > 0;

    /// <summary>Writes up to <paramref name="budget"/> znodes, fewer if the sink is full.</summary>
    /// <returns>Whether the snapshot is complete.</returns>
    public bool Advance(int budget)
    {
        WritePostponed(evenIfFull: false);
        for (var looks = (long)budget * LooksPerRecord; budget > 0 && looks > 0 && _position < _end && !sink.IsFull; looks--)
        {
            var slot = _position++;
            if (!tree.IsLive(slot) || _visited.Contains(slot))
                continue;
            Write(tree.StateOf(slot));
            budget--;
        }
        if (_position < _end || IsBehind)
            return false;
        Invariant.Holds(_count == _expectedCount);
        Invariant.Holds(_written == _expected);
        return true;
    }

    /// <summary>Saves a znode's current state for the snapshot before the znode changes, unless the snapshot already has it.</summary>
    public void BeforeChange(int slot)
    {
        if (IsAhead(slot) && _visited.Add(slot))
            WriteOrPostpone(tree.StateOf(slot));
    }

    /// <summary>Writes the postponed old states of changed znodes.</summary>
    public void WritePostponed(bool evenIfFull)
    {
        while (IsBehind && (evenIfFull || !sink.IsFull))
        {
            var chunk = _postponed.Peek();
            Write(chunk.Dequeue());
            if (chunk.Count == 0)
                _postponed.Dequeue();
        }
    }

    /// <summary>Excludes the given slot from the snapshot, because its znode was created after the snapshot began.</summary>
    public void Created(int slot)
    {
        if (IsAhead(slot))
            _visited.Add(slot);
    }

    private bool IsAhead(int slot) => slot >= _position && slot < _end;

    // A small log entry can delete or overwrite any amount of data, so writing every old state immediately could buffer too much. Queueing
    // one is cheap: the tree keeps the old path and data until its next Sweep, so they need not be copied.
    private void WriteOrPostpone(in (Znode Znode, long EphemeralOrdinal) state)
    {
        if (sink.IsFull && _overflow >= overflowBytes)
            Postpone(state);
        else
            Write(state);
    }

    private void Postpone(in (Znode Znode, long EphemeralOrdinal) state)
    {
        if (_lastChunk.Count is 0 or PostponedPerChunk)
        {
            _lastChunk = new();
            _postponed.Enqueue(_lastChunk);
        }
        _lastChunk.Enqueue(state);
    }

    private void Write(in (Znode Znode, long EphemeralOrdinal) state)
    {
        ref readonly var znode = ref state.Znode;
        _overflow = sink.IsFull ? _overflow + RecordBytes + znode.Path.Size + znode.Data.Size : 0;
        if (tree.Acls.AssignNumber(number, znode.Acl, ref _lists, out var acl))
        {
            var list = tree.Acls.BytesOf(znode.Acl);
            var record = sink.Record(1 + list.Length);
            record[0] = ZnodeRecord.AclTag;
            list.CopyTo(record[1..]);
            _overflow += list.Length;
        }
        _written += tree.Record(znode, state.EphemeralOrdinal, acl, sink);
        _count++;
    }
}
