namespace Quorate.Kernel.Storage;

/// <summary>The result of reading a part of a snapshot.</summary>
internal enum SnapshotReadResult : byte
{
    /// <summary>The buffered bytes are used up. More must be read.</summary>
    NeedsMore,
    /// <summary>The whole snapshot was delivered and verified.</summary>
    Complete,
    /// <summary>A chunk is missing or corrupt.</summary>
    Corrupt,
    /// <summary>The snapshot was written by a newer version of this program.</summary>
    Newer,
}

/// <summary>Reads a snapshot file from disk, verifying it chunk by chunk and delivering its content record by record.</summary>
internal sealed class SnapshotReader(ulong snapshot, ISnapshotContent content)
{
    private readonly SnapshotChecks _checks = new(snapshot, content);

    /// <summary>The last entry that the snapshot contains. Known after the first chunk.</summary>
    public LogPosition Position => _checks.Position;

    /// <summary>The snapshot's format version. Set only if it is too new for this binary to read.</summary>
    public uint Version { get; private set; }

    /// <summary>The error, with file, offset and chunk; null if there is none.</summary>
    public string? Problem { get; private set; }

    /// <summary>Verifies and delivers all complete chunks that <paramref name="scan"/> has buffered.</summary>
    public SnapshotReadResult Advance(FileScan scan)
    {
        while (true)
        {
            var bytes = scan.Bytes;
            if (bytes.Length < SnapshotChunk.HeaderBytes && !scan.AtEnd)
                return SnapshotReadResult.NeedsMore;
            switch (SnapshotChunk.Read(bytes, out var chunk))
            {
                case BlockCondition.Newer:
                    Version = SnapshotChunk.VersionOf(bytes);
                    return SnapshotReadResult.Newer;
                case not BlockCondition.Valid:
                    return Corrupt(scan, bytes.IsEmpty ? "is missing: the file ends there" : "is corrupt: its header is invalid");
            }
            if (!_checks.IsNext(chunk))
                return Corrupt(scan, SnapshotChecks.Unexpected);
            if (scan.Remaining < SnapshotChunk.HeaderBytes + (long)chunk.PayloadBytes)
                return Corrupt(scan, "is incomplete: the file ends inside it");
            if (bytes.Length < SnapshotChunk.HeaderBytes + chunk.PayloadBytes)
                return SnapshotReadResult.NeedsMore;
            if (_checks.Take(chunk, bytes.Slice(SnapshotChunk.HeaderBytes, chunk.PayloadBytes)) is { } problem)
                return Corrupt(scan, problem);
            if (chunk.Kind == SnapshotChunkKind.Trailer)
                return SnapshotReadResult.Complete;
            scan.Consume(SnapshotChunk.HeaderBytes + chunk.PayloadBytes);
        }
    }

    private SnapshotReadResult Corrupt(FileScan scan, string what)
    {
        Problem = string.Create(CultureInfo.InvariantCulture, $"snapshot {snapshot}, offset {scan.Offset}: chunk {_checks.Next} {what}.");
        return SnapshotReadResult.Corrupt;
    }
}
