namespace Quorate.Hosts.Tcp;

/// <summary>The files of a member. Requests block. They overlap only if their files have different <see cref="DiskThreads"/>.</summary>
/// <remarks>A request fails on a disk that does not implement it, such as one that only reads.</remarks>
internal interface IDisk : IDisposable
{
    /// <summary>Writes buffers one after the other at an offset. Creates the file durably if it does not exist.</summary>
    DiskOutcome Write(DiskFile file, long offset, IReadOnlyList<ReadOnlyMemory<byte>> buffers) => DiskOutcome.Failed;

    /// <summary>Reads at an offset; <paramref name="found"/> is shorter than requested only at the end of the file.</summary>
    DiskOutcome Read(DiskFile file, long offset, Span<byte> into, out int found);

    /// <summary>Makes all writes to a file durable.</summary>
    DiskOutcome Flush(DiskFile file) => DiskOutcome.Failed;

    /// <summary>Deletes a file, durably. Succeeds if it does not exist.</summary>
    DiskOutcome Drop(DiskFile file) => DiskOutcome.Failed;

    /// <summary>Copies a file to the folder set-aside, durably, and completely or not at all.</summary>
    DiskOutcome SetAside(DiskFile file) => DiskOutcome.Failed;

    /// <summary>Lists the files: for each, kind (1 byte), number and length (8 bytes each, little-endian).</summary>
    DiskOutcome List(Arena into) => DiskOutcome.Failed;
}
