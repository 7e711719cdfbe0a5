namespace Quorate.Kernel.Storage;

/// <summary>Receives the content of a snapshot: its header, then all records, then the trailer.</summary>
/// <remarks>Each method may throw an <see cref="InvalidContentException"/>. The snapshot then counts as corrupt.</remarks>
internal interface ISnapshotContent
{
    void SnapshotHeader(ReadOnlySpan<byte> header);

    void SnapshotRecord(ReadOnlySpan<byte> record);

    /// <summary>Receives the trailer, and the position of the snapshot. Returns false if the records do not match the trailer.</summary>
    bool SnapshotTrailer(in LogPosition position, ReadOnlySpan<byte> trailer);
}
