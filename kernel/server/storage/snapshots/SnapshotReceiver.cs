namespace Quorate.Kernel.Storage;

/// <summary>The result of passing a received portion of a snapshot file to a <see cref="SnapshotReceiver"/>.</summary>
internal enum SnapshotReceiveResult : byte
{
    /// <summary>The portion was accepted. <see cref="SnapshotReceiver.Wanted"/> has advanced.</summary>
    Taken,
    /// <summary>
    /// The portion was ignored because it is a duplicate or arrived out of order. The sender should continue at
    /// <see cref="SnapshotReceiver.Wanted"/>.
    /// </summary>
    NotNext,
    /// <summary>
    /// The portion was corrupted in transit and was dropped. The sender must resend from <see cref="SnapshotReceiver.Wanted"/>.
    /// </summary>
    Corrupted,
    /// <summary>The snapshot was abandoned. <see cref="SnapshotOutput.Failure"/> has the reason.</summary>
    Abandoned,
}

/// <summary>Receives another member's snapshot in portions: verifies them, loads the content, and writes it to a new file.</summary>
/// <remarks>
/// Each complete chunk is verified, delivered, and written with this member's snapshot number in its header. Only the current chunk is kept
/// in memory. Out-of-order portions are ignored: duplicates and late portions are normal, and if they reset the current chunk, two
/// overlapping retransmissions could prevent progress forever. Members' snapshot files differ even for the same state, so a transfer
/// restarts from the beginning when the sender changes.
/// </remarks>
/// <param name="bytesInFlightLimit">The outstanding write bytes at which <see cref="SnapshotOutput.IsFull"/> becomes true.</param>
/// <param name="chunkBytesLimit">The maximum size of a chunk, which has to fit into memory.</param>
/// <param name="tickets">Issues the tickets.</param>
internal sealed class SnapshotReceiver(int bytesInFlightLimit, int chunkBytesLimit, DiskTickets tickets)
    : SnapshotOutput(bytesInFlightLimit, tickets, DiskTickets.SnapshotReceiver)
{
    /// <summary>
    /// How many times the same chunk may arrive corrupted. One more failure abandons the transfer, because repeated corruption is unlikely
    /// to be a transient network error.
    /// </summary>
    public const int CorruptedMax = 3;

    private SnapshotChecks? _checks;
    private int _corrupted;

    /// <summary>The offset in the snapshot file of the next byte expected from the sender.</summary>
    public long Wanted => Bytes + CurrentChunk.Length;

    /// <summary>Begins to receive a snapshot.</summary>
    /// <param name="pointer">The snapshot's local file number, and its log position as announced by the sender.</param>
    /// <param name="source">The snapshot's file number on the sender.</param>
    /// <param name="content">Receives the content, which must not be used until the whole snapshot has been received.</param>
    public void Begin(in SnapshotPointer pointer, ulong source, ISnapshotContent content)
    {
        BeginFile(pointer);
        (_checks, _corrupted) = (new(source, content), 0);
    }

    public SnapshotReceiveResult Take(long offset, ReadOnlySpan<byte> portion, Effects effects)
    {
        if (Progress == SnapshotProgress.Abandoned)
            return SnapshotReceiveResult.Abandoned;
        if (Progress != SnapshotProgress.Writing || offset > Wanted || offset + portion.Length <= Wanted)
            return SnapshotReceiveResult.NotNext;
        Chunks.Append(portion[(int)(Wanted - offset)..]);
        while (Progress == SnapshotProgress.Writing)
        {
            var chunk = TakeChunk(out var problem, out var isFinal);
            if (problem is not null)
                return Reject(Named(problem), isFinal, effects);
            if (!chunk)
                break;
        }
        Submit(effects);
        return SnapshotReceiveResult.Taken;
    }

    // Processes the next chunk if it has arrived completely. Sets isFinal if resending cannot fix the problem, as when the checksum is
    // correct but the content is invalid.
    private bool TakeChunk(out string? problem, out bool isFinal)
    {
        (problem, isFinal) = (null, false);
        var bytes = CurrentChunk;
        if (bytes.Length < SnapshotChunk.HeaderBytes)
            return false;
        var condition = SnapshotChunk.Read(bytes, out var chunk);
        if (condition == BlockCondition.Newer)
            (problem, isFinal) = ($"has format version {SnapshotChunk.VersionOf(bytes)}, which this binary cannot read", true);
        else if (condition != BlockCondition.Valid)
            problem = "is corrupt: its header is invalid";
        else if (!_checks!.IsNext(chunk))
            problem = SnapshotChecks.Unexpected;
        else if (chunk.PayloadBytes > chunkBytesLimit)
            (problem, isFinal) = ("exceeds this member's size limit", true);
        if (problem is not null || bytes.Length < SnapshotChunk.HeaderBytes + chunk.PayloadBytes)
            return false;
        problem = Verify(chunk, bytes[..(SnapshotChunk.HeaderBytes + chunk.PayloadBytes)], out isFinal);
        return problem is null;
    }

    private string Named(string problem) => string.Create(
        CultureInfo.InvariantCulture,
        $"the snapshot received for {Pointer.Number}, offset {Bytes}: chunk {_checks!.Next} {problem}.");

    private string? Verify(in SnapshotChunk chunk, Span<byte> bytes, out bool isFinal)
    {
        var payload = bytes[SnapshotChunk.HeaderBytes..];
        isFinal = Crc32C.Of(payload) == chunk.PayloadChecksum;
        if (_checks!.Take(chunk, payload) is { } problem)
            return problem;
        if (_checks.Position != Pointer.Position)
            return "belongs to a snapshot at a different position";
        (chunk with { Snapshot = Pointer.Number }).Write(bytes);
        ChunkStart += bytes.Length;
        _corrupted = 0;
        if (chunk.Kind == SnapshotChunkKind.Trailer)
            Progress = SnapshotProgress.Flushing;
        return null;
    }

    private SnapshotReceiveResult Reject(string problem, bool isFinal, Effects effects)
    {
        if (isFinal || ++_corrupted > CorruptedMax)
        {
            Abandon(problem, effects);
            return SnapshotReceiveResult.Abandoned;
        }
        Submit(effects);
        Chunks.CutTo(0);
        return SnapshotReceiveResult.Corrupted;
    }
}
