namespace Quorate.Hosts.Tcp;

/// <summary>
/// Blocking access to a member's files. Two calls run concurrently only if <see cref="DiskThreads"/> assigns their files to different
/// threads.
/// </summary>
/// <remarks>The default implementations fail, so a read-only disk can omit the methods that modify files.</remarks>
internal interface IDisk : IDisposable
{
    /// <summary>Writes the buffers contiguously, starting at the given offset. Creates the file durably if it does not exist.</summary>
    DiskOutcome Write(DiskFile file, long offset, IReadOnlyList<ReadOnlyMemory<byte>> buffers) => DiskOutcome.Failed;

    /// <summary>Reads at an offset; <paramref name="found"/> is shorter than requested only at the end of the file.</summary>
    DiskOutcome Read(DiskFile file, long offset, Span<byte> into, out int found);

    /// <summary>Makes all writes to a file durable.</summary>
    DiskOutcome Flush(DiskFile file) => DiskOutcome.Failed;

    /// <summary>Deletes a file, durably. Succeeds if it does not exist.</summary>
    DiskOutcome Drop(DiskFile file) => DiskOutcome.Failed;

    /// <summary>Copies the given file into the set-aside subdirectory, atomically and durably.</summary>
    DiskOutcome SetAside(DiskFile file) => DiskOutcome.Failed;

    /// <summary>Lists the files: for each, kind (1 byte), number and length (8 bytes each, little-endian).</summary>
    DiskOutcome List(Arena into) => DiskOutcome.Failed;
}
