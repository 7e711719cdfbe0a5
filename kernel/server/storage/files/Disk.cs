namespace Quorate.Kernel;

/// <summary>Specifies the kind of file in a data directory. Hosts map kinds to file names; the kernel defines the contents.</summary>
public enum DiskFileKind : byte
{
    /// <summary>A two-slot file that stores the term, vote, identity and snapshot pointers.</summary>
    Superblock = 1,
    /// <summary>A small file that records how far the log was flushed.</summary>
    TailMark = 2,
    /// <summary>A log segment. Segments are numbered from 1.</summary>
    Journal = 3,
    /// <summary>A snapshot. Its number is never reused.</summary>
    Snapshot = 4,
    /// <summary>The superblock from a corrupt data directory, as found during recovery.</summary>
    SetAsideSuperblock = 5,
    /// <summary>The tail mark from a corrupt data directory, as found during recovery.</summary>
    SetAsideTailMark = 6,
    /// <summary>A journal segment from a corrupt data directory.</summary>
    SetAsideJournal = 7,
    /// <summary>A snapshot from a corrupt data directory.</summary>
    SetAsideSnapshot = 8,
    /// <summary>A small file that identifies the last entry in the files that were set aside.</summary>
    SetAsideManifest = 9,
}

/// <summary>Represents a file in the data directory. The number is 0 for kinds that have only one file.</summary>
public readonly record struct DiskFile(DiskFileKind Kind, ulong Number)
{
    private const int KindsToCopy = DiskFileKind.SetAsideSuperblock - DiskFileKind.Superblock;

    /// <summary>Whether this is one of the set-aside files.</summary>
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
