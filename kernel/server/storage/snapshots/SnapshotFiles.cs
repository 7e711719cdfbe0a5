namespace Quorate.Kernel.Storage;

/// <summary>An existing snapshot file and its size.</summary>
internal readonly record struct SnapshotSpan(ulong Number, long Bytes);

/// <summary>
/// Tracks the snapshot files on disk. Deletes a file once the superblock no longer refers to it and nothing is reading it.
/// </summary>
/// <param name="tickets">Issues the tickets.</param>
/// <param name="existing">The existing snapshots.</param>
/// <param name="next">The next unused snapshot number.</param>
internal sealed partial class SnapshotFiles(DiskTickets tickets, IEnumerable<SnapshotSpan> existing, ulong next)
{
    private readonly DiskRequests _disk = new(tickets, DiskFileKind.Snapshot);
    private readonly List<SnapshotSpan> _existing = new(existing);
    private readonly List<ulong> _pinned = [];     // numbers of the snapshots being read, with one element per reader
    private readonly List<ulong> _unwanted = [];   // snapshots to delete when their last reader has finished
    private ulong _next = next;

    /// <summary>The size of all snapshots on the disk in bytes.</summary>
    public long Bytes
    {
        get
        {
            var bytes = 0L;
            foreach (var snapshot in _existing)
                bytes += snapshot.Bytes;
            return bytes;
        }
    }

    /// <summary>Returns the number for a new snapshot.</summary>
    public ulong Begin() => _next++;

    public void Add(ulong number, long bytes) => _existing.Add(new(number, bytes));

    /// <summary>Returns the size of a snapshot in bytes; 0 if it does not exist.</summary>
    public long BytesOf(ulong number)
    {
        foreach (var snapshot in _existing)
            if (snapshot.Number == number)
                return snapshot.Bytes;
        return 0;
    }

    /// <summary>Protects the given snapshot from deletion until the reader calls <see cref="Unpin"/>.</summary>
    public void Pin(ulong number)
    {
        Invariant.Holds(BytesOf(number) > 0);
        _pinned.Add(number);
    }

    /// <summary>Releases a snapshot after a reader has finished.</summary>
    public void Unpin(ulong number, Effects effects)
    {
        Invariant.Holds(_pinned.Remove(number));
        if (_unwanted.Contains(number) && !_pinned.Contains(number))
            Drop(number, effects);
    }

    /// <summary>
    /// Deletes the snapshots that the given durable superblock no longer refers to. A failed deletion only wastes disk space until the next
    /// startup.
    /// </summary>
    public void KeepOnly(SuperblockState durable, Effects effects)
    {
        for (var i = _existing.Count - 1; i >= 0; i--)
        {
            var number = _existing[i].Number;
            if (durable.Keeps(number))
                continue;
            if (!_pinned.Contains(number))
                Drop(number, effects);
            else if (!_unwanted.Contains(number))
                _unwanted.Add(number);
        }
    }

    /// <summary>Processes the completion of a disk request. Returns false if the ticket belongs to another component.</summary>
    public bool Completed(DiskTicket ticket, DiskOutcome outcome) => _disk.Completed(ticket, outcome);

    /// <summary>Deletes the given snapshot. It must not be pinned, and the superblock must not refer to it.</summary>
    public void Drop(ulong number, Effects effects)
    {
        Invariant.Holds(!_pinned.Contains(number));
        _disk.Drop(effects, new(DiskFileKind.Snapshot, number));
        _existing.RemoveAll(snapshot => snapshot.Number == number);
        _unwanted.Remove(number);
    }
}
