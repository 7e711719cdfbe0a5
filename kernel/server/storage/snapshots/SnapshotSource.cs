namespace Quorate.Kernel.Storage;

/// <summary>The result of a disk request of a <see cref="SnapshotSource"/>.</summary>
internal enum SnapshotSourceResult : byte
{
    /// <summary>The completion is not for this source's outstanding read.</summary>
    NotMine,
    /// <summary>
    /// The read succeeded. Its first <see cref="SnapshotSource.Length"/> bytes may be sent as the portion at file offset
    /// <see cref="SnapshotSource.Offset"/>.
    /// </summary>
    Ready,
    /// <summary>
    /// The receiver asked to resume at an offset that is not a chunk boundary. The transfer must restart from the beginning.
    /// </summary>
    Misplaced,
    /// <summary>The file is corrupt or cannot be read. <see cref="SnapshotSource.Problem"/> has the details.</summary>
    Corrupt,
}

/// <summary>Reads a finished snapshot in portions, to send it to a member that is behind or empty.</summary>
/// <remarks>
/// A portion may end anywhere except within the header of a chunk. Each is verified as it is read. Corruption on the disk is therefore
/// detected here, and not again and again by each receiver: a corrupt chunk is never sent completely. One portion is read at a time. The
/// next read continues after the last portion, repeats it if it was lost, or begins at the start of a chunk. The caller keeps the file
/// pinned (<see cref="SnapshotFiles.Pin"/>).
/// </remarks>
/// <param name="pointer">The number and the position of the snapshot.</param>
/// <param name="bytes">The size of the file.</param>
/// <param name="tickets">Issues the tickets.</param>
internal sealed class SnapshotSource(SnapshotPointer pointer, long bytes, DiskTickets tickets)
{
    /// <summary>
    /// The checksum verification state that is carried from one read to the next, because a chunk can span several reads.
    /// </summary>
    private struct Place
    {
        public long Left;             // payload bytes of the current chunk that have not been read yet
        public uint Checksum;         // the running checksum of the current chunk's payload
        public SnapshotChunk Chunk;
        public bool HasChunk;         // whether a chunk header has been read since the last seek
        public bool IsResuming;
    }

    private DiskTicket _ticket;       // the ticket of the outstanding read; default if there is none
    private Place _at, _before;       // verification state after the last read, and before it in case it is repeated

    public SnapshotPointer Pointer => pointer;

    public long Bytes => bytes;

    /// <summary>The file offset of the most recently read portion.</summary>
    public long Offset { get; private set; }

    /// <summary>The length of the most recently read portion, in bytes.</summary>
    public int Length { get; private set; }

    /// <summary>The file offset just past the most recently read portion.</summary>
    public long End => Offset + Length;

    public bool IsReading => _ticket != default;

    /// <summary>The corruption that was found, with file and offset; null if there was none.</summary>
    public string? Problem { get; private set; }

    /// <summary>Starts a disk read for a portion of the snapshot file.</summary>
    /// <param name="offset">
    /// The file offset: the end of the previous portion to continue, its start to repeat it, or any chunk boundary.
    /// </param>
    /// <param name="length">The maximum length.</param>
    /// <param name="effects">Receives the disk request.</param>
    /// <returns>False if the file ends before the offset. Nothing is read then.</returns>
    public bool Read(long offset, int length, Effects effects)
    {
        Invariant.Holds(!IsReading && length >= SnapshotChunk.HeaderBytes);
        if (offset < 0 || offset >= bytes)
            return false;
        if (offset == 0 || (offset != End && offset != Offset))
            _before = new() { IsResuming = offset > 0 };
        else if (offset == End)
            _before = _at;
        _at = _before;
        (Offset, Length) = (offset, 0);
        _ticket = tickets.Next(DiskTickets.SnapshotSource);
        effects.DiskRead(_ticket, new(DiskFileKind.Snapshot, pointer.Number), offset, (int)Math.Min(length, bytes - offset));
        return true;
    }

    /// <summary>Processes the completion of a read.</summary>
    public SnapshotSourceResult Completed(DiskTicket ticket, DiskOutcome outcome, ReadOnlySpan<byte> portion)
    {
        if (!IsReading || ticket != _ticket)
            return SnapshotSourceResult.NotMine;
        _ticket = default;
        if (outcome != DiskOutcome.Done)
            return Corrupt("could not be read. Check its permissions, the device and the system log");
        while (Length < portion.Length)
        {
            if (_at.Left == 0)
            {
                if (portion.Length - Length < SnapshotChunk.HeaderBytes && Offset + portion.Length < bytes)
                    break;
                if (!Enter(portion[Length..]))
                    return _at.IsResuming && !_at.HasChunk
                        ? SnapshotSourceResult.Misplaced
                        : Corrupt("is corrupt: no chunk starts there");
                Length += SnapshotChunk.HeaderBytes;
            }
            var part = portion.Slice(Length, (int)Math.Min(_at.Left, portion.Length - Length));
            _at.Checksum = Crc32C.Of(part, _at.Checksum);
            _at.Left -= part.Length;
            Length += part.Length;
            if (_at.Left == 0 && _at.Checksum != _at.Chunk.PayloadChecksum)
                return Corrupt("is corrupt: a chunk does not match its checksum");
        }
        return Length > 0 ? SnapshotSourceResult.Ready : Corrupt("ends before its last chunk");
    }

    private bool Enter(ReadOnlySpan<byte> header)
    {
        if (SnapshotChunk.Read(header, out var chunk) != BlockCondition.Valid || chunk.Snapshot != pointer.Number)
            return false;
        var isInOrder = _at.HasChunk ? chunk.Number == _at.Chunk.Number + 1 : _at.IsResuming || chunk.Number == 0;
        if (!isInOrder)
            return false;
        _at = _at with { Chunk = chunk, HasChunk = true, Left = chunk.PayloadBytes, Checksum = 0 };
        return true;
    }

    private SnapshotSourceResult Corrupt(string what)
    {
        Problem = string.Create(CultureInfo.InvariantCulture, $"snapshot {pointer.Number}, offset {Offset + Length}: the file {what}.");
        Length = 0;
        return SnapshotSourceResult.Corrupt;
    }
}
