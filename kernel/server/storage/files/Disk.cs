namespace Quorate.Kernel;

/// <summary>Specifies the kind of file in a data directory. Hosts map kinds to file names; the kernel defines the contents.</summary>
public enum DiskFileKind : byte
{
    /// <summary>The file that stores the member's term, vote, identity and snapshot pointers, in two redundant slots.</summary>
    Superblock = 1,
    /// <summary>A small file that records how far the log was flushed.</summary>
    TailMark = 2,
    /// <summary>A log segment. Segments are numbered from 1.</summary>
    Journal = 3,
    /// <summary>A snapshot. Its number is never reused.</summary>
    Snapshot = 4,
    /// <summary>A copy of the superblock, saved before a corrupt data directory is repaired.</summary>
    SetAsideSuperblock = 5,
    /// <summary>A copy of the tail mark, saved before a corrupt data directory is repaired.</summary>
    SetAsideTailMark = 6,
    /// <summary>A copy of a journal segment, saved before a corrupt data directory is repaired.</summary>
    SetAsideJournal = 7,
    /// <summary>A copy of a snapshot, saved before a corrupt data directory is repaired.</summary>
    SetAsideSnapshot = 8,
    /// <summary>A small file that identifies the last log entry in the copies that were saved before a repair.</summary>
    SetAsideManifest = 9,
}

/// <summary>Represents a file in the data directory. The number is 0 for kinds that have only one file.</summary>
public readonly record struct DiskFile(DiskFileKind Kind, ulong Number)
{
    private const int KindsToCopy = DiskFileKind.SetAsideSuperblock - DiskFileKind.Superblock;

    /// <summary>Whether this file is in the set-aside directory, which preserves a copy of a corrupt data directory.</summary>
    internal bool IsSetAside => Kind >= DiskFileKind.SetAsideSuperblock;

    /// <summary>Returns the copy that <see cref="EffectKind.DiskSetAside"/> makes of this file.</summary>
    public DiskFile ToSetAside() => new(Kind + KindsToCopy, Number);

    /// <summary>Returns the original of a set-aside copy, or this file if it is not a copy.</summary>
    internal DiskFile ToOriginal() => IsSetAside && Kind != DiskFileKind.SetAsideManifest ? new(Kind - KindsToCopy, Number) : this;
}

/// <summary>Represents a range of bytes in a file.</summary>
public readonly record struct DiskPlace(DiskFile File, long Offset, int Length);

/// <summary>Identifies a disk request and its completion. Tickets are never reused while the server is running.</summary>
public readonly record struct DiskTicket(ulong Value);

/// <summary>Specifies the outcome of a disk request.</summary>
public enum DiskOutcome : byte
{
    /// <summary>The request succeeded. A read beyond the end of the file returns fewer bytes.</summary>
    Done,
    /// <summary>The file does not exist. Reported only for reads and deletions.</summary>
    Missing,
    /// <summary>The disk is full.</summary>
    Full,
    /// <summary>
    /// Any other error. After a failed write or flush, the file's state is unknown. After a failed read, it may be intact.
    /// </summary>
    Failed,
    /// <summary>The server's user account does not have permission to access the file or its directory.</summary>
    Denied,
}
