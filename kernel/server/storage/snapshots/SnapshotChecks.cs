namespace Quorate.Kernel.Storage;

/// <summary>Verifies the chunks of a snapshot in order, from any source, and delivers their content record by record.</summary>
/// <param name="snapshot">The snapshot number that the chunks must have.</param>
/// <param name="content">Receives the content.</param>
internal sealed class SnapshotChecks(ulong snapshot, ISnapshotContent content)
{
    /// <summary>The length of the log position at the start of the header chunk, in bytes.</summary>
    public const int PositionBytes = 20;

    public const string Unexpected = "is not the expected one";

    public uint Next { get; private set; }

    /// <summary>The last entry that the snapshot contains. Known after the first chunk.</summary>
    public LogPosition Position { get; private set; }

    /// <summary>
    /// Returns whether the given chunk header is the one expected next, judging by its snapshot number, chunk number and kind.
    /// </summary>
    public bool IsNext(in SnapshotChunk chunk) =>
        chunk.Snapshot == snapshot && chunk.Number == Next && (chunk.Kind == SnapshotChunkKind.Header) == (Next == 0)
        && chunk.Kind is SnapshotChunkKind.Header or SnapshotChunkKind.Content or SnapshotChunkKind.Trailer;

    /// <summary>Verifies and delivers the payload of the next chunk. Returns the error, or null.</summary>
    public string? Take(in SnapshotChunk chunk, ReadOnlySpan<byte> payload)
    {
        if (Crc32C.Of(payload) != chunk.PayloadChecksum)
            return "is corrupt: its content does not match its checksum";
        try
        {
            if (!Deliver(chunk.Kind, payload))
                return "is inconsistent: its content does not match its counts";
        }
        catch (InvalidContentException e)
        {
            return $"is intact, but its content is invalid: {e.Message}";
        }
        Next++;
        return null;
    }

    private bool Deliver(SnapshotChunkKind kind, ReadOnlySpan<byte> payload)
    {
        switch (kind)
        {
            case SnapshotChunkKind.Header when payload.Length >= PositionBytes:
                Position = new FieldReader(payload).Position();
                content.SnapshotHeader(payload[PositionBytes..]);
                return true;
            case SnapshotChunkKind.Content:
                return DeliverRecords(payload);
            case SnapshotChunkKind.Trailer:
                return content.SnapshotTrailer(Position, payload);
            default:
                return false;
        }
    }

    private bool DeliverRecords(ReadOnlySpan<byte> payload)
    {
        while (payload.Length >= sizeof(int))
        {
            var length = BinaryPrimitives.ReadInt32LittleEndian(payload);
            payload = payload[sizeof(int)..];
            if (length < 0 || length > payload.Length)
                return false;
            content.SnapshotRecord(payload[..length]);
            payload = payload[length..];
        }
        return payload.IsEmpty;
    }
}
