namespace Quorate.Kernel;

/// <summary>The kinds of files in a data folder. Hosts map them to names; the kernel defines the contents.</summary>
public enum DiskFileKind : byte
{
    /// <summary>Term, vote, identity and snapshot pointers, in one file of two slots.</summary>
    Superblock = 1,
    /// <summary>A small file that records how far the log was flushed.</summary>
    TailMark = 2,
    /// <summary>A segment of the log. The numbers begin at 1.</summary>
    Journal = 3,
    /// <summary>A snapshot. Its number is never reused.</summary>
    Snapshot = 4,
    /// <summary>The superblock of a damaged folder, as recovery found it.</summary>
    SetAsideSuperblock = 5,
    /// <summary>The tail mark of a damaged folder, as recovery found it.</summary>
    SetAsideTailMark = 6,
    /// <summary>A journal segment of a damaged folder.</summary>
    SetAsideJournal = 7,
    /// <summary>A snapshot of a damaged folder.</summary>
    SetAsideSnapshot = 8,
    /// <summary>A small file that names the last entry of the files that were set aside.</summary>
    SetAsideManifest = 9,
}

/// <summary>A file in the data folder. The number is 0 for kinds with a single file.</summary>
public readonly record struct DiskFile(DiskFileKind Kind, ulong Number)
{
    private const int KindsToCopy = DiskFileKind.SetAsideSuperblock - DiskFileKind.Superblock;

    /// <summary>Whether the file belongs to those that recovery has set aside.</summary>
    internal bool IsSetAside => Kind >= DiskFileKind.SetAsideSuperblock;

    /// <summary>Returns the copy that <see cref="EffectKind.DiskSetAside"/> makes of this file.</summary>
    public DiskFile ToSetAside() => new(Kind + KindsToCopy, Number);

    /// <summary>Returns the file of which this one is a copy; this file itself if it is no copy.</summary>
    internal DiskFile ToOriginal() => IsSetAside && Kind != DiskFileKind.SetAsideManifest ? new(Kind - KindsToCopy, Number) : this;
}

/// <summary>A range of bytes in a file.</summary>
public readonly record struct DiskPlace(DiskFile File, long Offset, int Length);

/// <summary>The id of a disk request, which its completion repeats. It is never reused while a server runs.</summary>
public readonly record struct DiskTicket(ulong Value);

/// <summary>The outcome of a disk request.</summary>
public enum DiskOutcome : byte
{
    /// <summary>The request succeeded. A read beyond the end of the file returns fewer bytes.</summary>
    Done,
    /// <summary>The file does not exist. Only reads and deletions end with this.</summary>
    Missing,
    /// <summary>The device has no space left.</summary>
    Full,
    /// <summary>Any other error. After a write or flush the state of the file is unknown. After a read it may be intact.</summary>
    Failed,
    /// <summary>The user of the server has no permission for the file or its folder.</summary>
    Denied,
}
