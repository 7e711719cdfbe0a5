using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Trees;

/// <summary>
/// A snapshot in progress: a cursor that moves through the slots while the tree changes (docs/design/snapshots.md#moving-cursor).
/// </summary>
/// <remarks>
/// A znode that the cursor has not reached is written before its first change. So each znode is written once, in its state at the start.
/// Slots used since the start are marked as visited. So the order of the records is arbitrary, and loading does not depend on it. The marks
/// are here and not in the slots, where undoing a transaction would restore them. For every snapshot the sum of all written znodes is
/// compared with the digest at the start.
/// </remarks>
internal sealed class TreeCursor(Tree tree, ISnapshotSink sink, int number, int overflowBytes)
{
    /// <summary>
    /// How many bytes of changing znodes may still be written to a full sink, so that ordinary writes never wait for a snapshot.
    /// </summary>
    public const int OverflowBytes = 1 << 20;

    /// <summary>The number of slots visited for each znode in the budget. Free and visited slots cost little.</summary>
    private const int LooksPerRecord = 16;

    /// <summary>The approximate size of a record without path and data, in bytes.</summary>
    private const int RecordBytes = 100;

    private const int PostponedPerChunk = 512;

    private readonly int _end = tree.HighWater;
    private readonly int _expectedCount = tree.Count;
    private readonly Digest _expected = tree.Digest;
    private readonly SlotSet _visited = new();
    // Chunked, because closing a session can postpone all its ephemerals. A single queue would grow by doubling and never shrink.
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

    /// <summary>Writes a znode that is about to change, if it is not written yet.</summary>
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

    /// <summary>Marks a slot whose znode did not exist at the start.</summary>
    public void Created(int slot)
    {
        if (IsAhead(slot))
            _visited.Add(slot);
    }

    private bool IsAhead(int slot) => slot >= _position && slot < _end;

    // One small entry can change znodes of any size. The tree keeps their paths and data until its next sweep, so they need no copy.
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
