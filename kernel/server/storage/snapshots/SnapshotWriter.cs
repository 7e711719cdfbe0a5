namespace Quorate.Kernel.Storage;

/// <summary>Writes content records in chunks to a snapshot file. One snapshot at a time.</summary>
/// <remarks>
/// Records are written directly into the current chunk. Call <see cref="SnapshotOutput.Submit"/> at the end of each batch of inputs.
/// Records are accepted even if <see cref="SnapshotOutput.IsFull"/> asks the caller to wait, since some cannot be delayed.
/// </remarks>
internal sealed class SnapshotWriter(int bytesInFlightLimit, DiskTickets tickets)
    : SnapshotOutput(bytesInFlightLimit, tickets, DiskFileKind.Snapshot), ISnapshotSink
{
    private uint _number;   // the number of the chunk that is being filled

    /// <summary>Starts a new snapshot file. Its first chunk holds the snapshot's log position and the given state machine header.</summary>
    public void Begin(in SnapshotPointer pointer, ReadOnlySpan<byte> header)
    {
        BeginFile(pointer);
        _number = 0;
        Chunks.Reserve(SnapshotChunk.HeaderBytes);
        Span<byte> position = stackalloc byte[SnapshotChecks.PositionBytes];
        new FieldWriter(position).Position(pointer.Position);
        Chunks.Append(position);
        Chunks.Append(header);
        CloseChunk(SnapshotChunkKind.Header);
    }

    /// <inheritdoc/>
    public Span<byte> Record(int length)
    {
        Invariant.Holds(Progress == SnapshotProgress.Writing);
        var payload = CurrentChunk.Length - SnapshotChunk.HeaderBytes;
        if (payload > 0 && payload + sizeof(int) + length > SnapshotChunk.FullBytes)
            CloseChunk(SnapshotChunkKind.Content);
        var record = Chunks[Chunks.Reserve(sizeof(int) + length)];
        BinaryPrimitives.WriteInt32LittleEndian(record, length);
        return record[sizeof(int)..];
    }

    /// <summary>Completes the snapshot by appending a final chunk with the given trailer.</summary>
    public void End(ReadOnlySpan<byte> trailer)
    {
        Invariant.Holds(Progress == SnapshotProgress.Writing);
        if (CurrentChunk.Length > SnapshotChunk.HeaderBytes)
            CloseChunk(SnapshotChunkKind.Content);
        Chunks.Append(trailer);
        CloseChunk(SnapshotChunkKind.Trailer);
        Progress = SnapshotProgress.Flushing;
    }

    private void CloseChunk(SnapshotChunkKind kind)
    {
        Invariant.Holds(Progress == SnapshotProgress.Writing);
        var payload = CurrentChunk[SnapshotChunk.HeaderBytes..];
        var chunk = new SnapshotChunk(kind, Pointer.Number, _number++, payload.Length, Crc32C.Of(payload));
        chunk.Write(CurrentChunk[..SnapshotChunk.HeaderBytes]);
        ChunkStart = Chunks.Length;
        Chunks.Reserve(SnapshotChunk.HeaderBytes);
    }
}
