using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>The responses of a member to a portion of a snapshot.</summary>
internal enum PortionResponse : byte
{
    /// <summary>Continue at the offset in the response.</summary>
    Continue = 1,
    /// <summary>The snapshot is installed or not needed.</summary>
    Done = 2,
    /// <summary>The receiver has abandoned the snapshot.</summary>
    Abandoned = 3,
}

/// <summary>The header of a message that carries one portion of a snapshot file. The data follows the header.</summary>
/// <param name="Snapshot">The number of the snapshot on the sender.</param>
/// <param name="Position">The last entry that the snapshot contains.</param>
/// <param name="SnapshotBytes">The size of the snapshot.</param>
/// <param name="Offset">The position of the data in the snapshot file.</param>
internal readonly record struct SnapshotPortion(ulong Snapshot, LogPosition Position, long SnapshotBytes, long Offset)
{
    public const int HeaderBytes = 8 + 20 + 8 + 8;

    /// <summary>
    /// When a snapshot is sent to repair a corrupt member, either side gives up after this many election timeouts without hearing from the
    /// other.
    /// </summary>
    public const int RepairElectionTimeouts = 4;

    /// <summary>The number of a sender's first probe. No snapshot has such a high number.</summary>
    public const ulong FirstProbe = 1UL << 63;

    public bool IsProbe => Snapshot >= FirstProbe;

    /// <summary>
    /// Returns an offer of an empty snapshot. The receiver declines it with a response that echoes <paramref name="number"/>, which shows
    /// that every earlier portion has either arrived or been lost.
    /// </summary>
    public static SnapshotPortion Probe(ulong number) => new(number, Position: default, SnapshotBytes: 0, Offset: 0);

    public static SnapshotPortion Read(ReadOnlySpan<byte> header)
    {
        var fields = new FieldReader(header);
        return new(fields.ULong(), fields.Position(), (long)fields.ULong(), (long)fields.ULong());
    }

    public void Write(Span<byte> into, ReadOnlySpan<byte> data)
    {
        var fields = new FieldWriter(into);
        fields.ULong(Snapshot);
        fields.Position(Position);
        fields.ULong((ulong)SnapshotBytes);
        fields.ULong((ulong)Offset);
        fields.Bytes(data);
    }
}

/// <summary>The progress that a member reports while it receives a snapshot.</summary>
/// <param name="Snapshot">The number of the snapshot on the sender.</param>
/// <param name="Wanted">The offset that the member wants next.</param>
/// <param name="ChunkOffset">Where the incomplete chunk begins. A lost portion is sent again from there.</param>
/// <param name="Response">What the sender should do.</param>
internal readonly record struct SnapshotProgressReport(ulong Snapshot, long Wanted, long ChunkOffset, PortionResponse Response)
{
    public const int Length = 8 + 8 + 8 + 1;

    public static SnapshotProgressReport Read(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        return new(fields.ULong(), (long)fields.ULong(), (long)fields.ULong(), (PortionResponse)fields.Byte());
    }

    public void Write(Span<byte> into)
    {
        var fields = new FieldWriter(into);
        fields.ULong(Snapshot);
        fields.ULong((ulong)Wanted);
        fields.ULong((ulong)ChunkOffset);
        fields.Byte((byte)Response);
    }
}
