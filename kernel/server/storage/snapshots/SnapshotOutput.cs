namespace Quorate.Kernel.Storage;

/// <summary>The progress of a snapshot that is being written.</summary>
internal enum SnapshotProgress : byte
{
    /// <summary>No snapshot has begun.</summary>
    None,
    /// <summary>The content is being written.</summary>
    Writing,
    /// <summary>The content is complete, and the file is being flushed.</summary>
    Flushing,
    /// <summary>The file is complete and durable. The superblock may point to it.</summary>
    Finished,
    /// <summary>
    /// The snapshot was abandoned, for example after a disk error, and its file is being deleted. The server keeps running.
    /// </summary>
    Abandoned,
}

/// <summary>
/// The base class for writing a snapshot file chunk by chunk, one snapshot at a time. The file is flushed when it is complete, or deleted
/// if the snapshot is abandoned.
/// </summary>
/// <param name="bytesInFlightLimit">The outstanding write bytes at which <see cref="IsFull"/> becomes true.</param>
/// <param name="tickets">Issues the tickets.</param>
/// <param name="owner">The ticket owner, which routes completions back to this component.</param>
internal abstract partial class SnapshotOutput(int bytesInFlightLimit, DiskTickets tickets, DiskFileKind owner)
{
    private DiskRequests _disk = new(tickets, owner);
    private DiskFile _file;
    private long _offset;   // the file offset of the next write
    private bool _dropRequested;

    public SnapshotProgress Progress { get; protected set; }

    /// <summary>The snapshot's local file number, and the log position of its last entry.</summary>
    public SnapshotPointer Pointer { get; private set; }

    /// <summary>Why the snapshot was abandoned; null if it was not.</summary>
    public string? Failure { get; private set; }

    /// <summary>
    /// The total size of all completed chunks. It equals the current chunk's file offset while writing, and the file size once the snapshot
    /// is finished.
    /// </summary>
    public long Bytes => _offset + ChunkStart;

    /// <summary>Whether the write backlog has reached its limit, so that the producer should pause.</summary>
    public bool IsFull => _disk.BytesInFlight + ChunkStart >= bytesInFlightLimit;

    /// <summary>Whether another snapshot may begin.</summary>
    public bool Idle => Progress is not (SnapshotProgress.Writing or SnapshotProgress.Flushing) && _disk.IsIdle;

    /// <summary>The complete chunks that are not submitted yet, followed by the partial current chunk.</summary>
    protected Arena Chunks { get; } = new(initial: 4096, kept: 8 << 20);

    /// <summary>The offset in <see cref="Chunks"/> of the chunk that is being filled.</summary>
    protected int ChunkStart { get; set; }

    protected Span<byte> CurrentChunk => Chunks[new(ChunkStart, Chunks.Length - ChunkStart)];

    /// <summary>Submits all completed chunks to the disk in a single write.</summary>
    public void Submit(Effects effects)
    {
        if (ChunkStart == 0)
            return;
        _disk.Write(effects, _file, _offset, Chunks[new(0, ChunkStart)]);
        // Also flush every 4 MiB. One large flush at the end would stall the journal if it shares the disk.
        if (Progress == SnapshotProgress.Flushing || Bytes >> 22 > _offset >> 22)
            _disk.Flush(effects, _file);
        var rest = Progress == SnapshotProgress.Flushing ? [] : CurrentChunk;
        rest.CopyTo(Chunks[new(0, rest.Length)]);
        Chunks.CutTo(rest.Length);
        (_offset, ChunkStart) = (Bytes, 0);
    }

    /// <summary>Processes the completion of a disk request. Returns false if the ticket belongs to another component.</summary>
    public bool Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects)
    {
        if (!_disk.Completed(ticket, outcome))
            return false;
        if (Progress == SnapshotProgress.Abandoned)
            DropWhenIdle(effects);
        else if (_disk.Failure is { } failure)
            Abandon(failure, effects);
        else if (Progress == SnapshotProgress.Flushing && _disk.IsIdle && ChunkStart == 0)
            Progress = SnapshotProgress.Finished;
        return true;
    }

    /// <summary>Abandons the snapshot. Its file is deleted when no writes are outstanding.</summary>
    public void Abandon(string reason, Effects effects)
    {
        Invariant.Holds(Progress is SnapshotProgress.Writing or SnapshotProgress.Flushing);
        (Progress, Failure, ChunkStart) = (SnapshotProgress.Abandoned, reason, 0);
        Chunks.Clear();
        DropWhenIdle(effects);
    }

    protected void BeginFile(in SnapshotPointer pointer)
    {
        Invariant.Holds(Idle);
        _disk = new(tickets, owner);
        _file = new(DiskFileKind.Snapshot, pointer.Number);
        (_offset, ChunkStart, _dropRequested) = (0, 0, false);
        (Pointer, Progress, Failure) = (pointer, SnapshotProgress.Writing, null);
        Chunks.Clear();
    }

    // Delete the file only when no writes are outstanding, because a write that ran after the deletion would recreate it.
    private void DropWhenIdle(Effects effects)
    {
        if (!_disk.IsIdle || _dropRequested)
            return;
        _dropRequested = true;
        _disk.Drop(effects, _file);
    }
}
