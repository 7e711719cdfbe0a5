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
    /// <summary>The snapshot was given up, as after a disk error. The file is being deleted. The server continues without it.</summary>
    Abandoned,
}

/// <summary>Writes content records in chunks to a snapshot file. One snapshot at a time.</summary>
/// <remarks>
/// Records are written directly into the present chunk. <see cref="Submit"/>, called once per batch of inputs, writes all complete chunks
/// with one write. Records are accepted even if <see cref="IsFull"/> asks the caller to wait, since some cannot be delayed.
/// </remarks>
internal sealed class SnapshotWriter(int bytesInFlightLimit, DiskTickets tickets) : ISnapshotSink
{
    private readonly Arena _chunks = new(initial: 4096, kept: 8 << 20);
    private DiskRequests _disk = new(tickets, DiskFileKind.Snapshot);
    private DiskFile _file;
    private long _offset;         // of the next write
    private int _open;            // start of the present chunk in _chunks
    private uint _number;         // of the present chunk
    private bool _dropRequested;

    public SnapshotProgress Progress { get; private set; }

    /// <summary>The number of the snapshot and its position.</summary>
    public SnapshotPointer Pointer { get; private set; }

    /// <summary>Why the snapshot was abandoned; null if it was not.</summary>
    public string? Failure { get; private set; }

    /// <summary>The size of the file so far, without the present chunk.</summary>
    public long Bytes => _offset + _open;

    /// <inheritdoc/>
    public bool IsFull => _disk.BytesInFlight + _open >= bytesInFlightLimit;

    /// <summary>Whether another snapshot may begin.</summary>
    public bool Idle => Progress is not (SnapshotProgress.Writing or SnapshotProgress.Flushing) && _disk.IsIdle;

    /// <summary>Returns whether a flush follows a write: every 4 MiB. The journal would wait for a flush of the whole file.</summary>
    public static bool IsFlushDue(long offset, int length) => (offset + length) >> 22 > offset >> 22;

    /// <summary>Begins a snapshot of the state after an entry, with the header of the content.</summary>
    public void Begin(in SnapshotPointer pointer, ReadOnlySpan<byte> header)
    {
        Invariant.Holds(Idle);
        _disk = new(tickets, DiskFileKind.Snapshot);
        _file = new(DiskFileKind.Snapshot, pointer.Number);
        (_offset, _open, _number, _dropRequested) = (0, 0, 0, false);
        (Pointer, Progress, Failure) = (pointer, SnapshotProgress.Writing, null);
        _chunks.Clear();
        _chunks.Reserve(SnapshotChunk.HeaderBytes);
        Span<byte> position = stackalloc byte[SnapshotChecks.PositionBytes];
        new FieldWriter(position).Position(pointer.Position);
        _chunks.Append(position);
        _chunks.Append(header);
        CloseChunk(SnapshotChunkKind.Header);
    }

    /// <inheritdoc/>
    public Span<byte> Record(int length)
    {
        Invariant.Holds(Progress == SnapshotProgress.Writing);
        var payload = _chunks.Length - _open - SnapshotChunk.HeaderBytes;
        if (payload > 0 && payload + sizeof(int) + length > SnapshotChunk.FullBytes)
            CloseChunk(SnapshotChunkKind.Content);
        var record = _chunks[_chunks.Reserve(sizeof(int) + length)];
        BinaryPrimitives.WriteInt32LittleEndian(record, length);
        return record[sizeof(int)..];
    }

    /// <summary>Ends the content with its trailer.</summary>
    public void End(ReadOnlySpan<byte> trailer)
    {
        Invariant.Holds(Progress == SnapshotProgress.Writing);
        if (_chunks.Length - _open > SnapshotChunk.HeaderBytes)
            CloseChunk(SnapshotChunkKind.Content);
        _chunks.Append(trailer);
        CloseChunk(SnapshotChunkKind.Trailer);
        Progress = SnapshotProgress.Flushing;
    }

    /// <summary>Abandons the snapshot, because its state is not needed any more or the disk failed. No record may follow.</summary>
    public void Abandon(string reason, Effects effects)
    {
        Invariant.Holds(Progress is SnapshotProgress.Writing or SnapshotProgress.Flushing);
        (Progress, Failure) = (SnapshotProgress.Abandoned, reason);
        _chunks.Clear();
        _open = 0;
        DropWhenIdle(effects);
    }

    /// <summary>Writes the complete chunks. Called once at the end of each batch of inputs.</summary>
    public void Submit(Effects effects)
    {
        if (_open == 0)
            return;
        _disk.Write(effects, _file, _offset, _chunks[new(0, _open)]);
        if (Progress == SnapshotProgress.Flushing || IsFlushDue(_offset, _open))
            _disk.Flush(effects, _file);
        _offset += _open;
        var rest = _chunks[new(_open, _chunks.Length - _open)];
        rest.CopyTo(_chunks[new(0, rest.Length)]);
        _chunks.CutTo(rest.Length);
        _open = 0;
    }

    /// <summary>Processes the completion of one of its requests.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects)
    {
        Invariant.Holds(_disk.Completed(ticket, outcome));
        if (Progress == SnapshotProgress.Abandoned)
            DropWhenIdle(effects);
        else if (_disk.Failure is { } failure)
            Abandon(failure, effects);
        else if (Progress == SnapshotProgress.Flushing && _disk.IsIdle && _open == 0)
            Progress = SnapshotProgress.Finished;
    }

    // A write that completes after the deletion would create the file again.
    private void DropWhenIdle(Effects effects)
    {
        Invariant.Holds(Progress == SnapshotProgress.Abandoned);
        if (!_disk.IsIdle || _dropRequested)
            return;
        _dropRequested = true;
        _disk.Drop(effects, _file);
    }

    private void CloseChunk(SnapshotChunkKind kind)
    {
        Invariant.Holds(Progress == SnapshotProgress.Writing);
        var payload = _chunks[new(_open + SnapshotChunk.HeaderBytes, _chunks.Length - _open - SnapshotChunk.HeaderBytes)];
        var chunk = new SnapshotChunk(kind, Pointer.Number, _number++, payload.Length, Crc32C.Of(payload));
        chunk.Write(_chunks[new(_open, SnapshotChunk.HeaderBytes)]);
        _open = _chunks.Length;
        _chunks.Reserve(SnapshotChunk.HeaderBytes);
    }
}
