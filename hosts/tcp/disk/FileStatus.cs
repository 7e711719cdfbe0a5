namespace Quorate.Hosts.Tcp;

/// <summary>The fields of Linux's struct statx that .NET does not expose. Its layout is the same on all processors.</summary>
[StructLayout(LayoutKind.Explicit, Size = 256)]
internal readonly partial struct FileStatus
{
    /// <summary>AT_FDCWD (the working directory) and AT_SYMLINK_NOFOLLOW (the link rather than its target).</summary>
    public const int CurrentFolder = -100, OfLink = 0x100;

    private const int BasicFields = 0x7ff, TypeShift = 12, Pipe = 1, CharacterDevice = 2, Folder = 4, Regular = 8, Link = 10, Socket = 12;
    private const int OfDescriptor = 0x1000;

    [FieldOffset(16)] public readonly uint Links;
    [FieldOffset(20)] public readonly uint Owner;
    [FieldOffset(24)] public readonly uint Group;
    [FieldOffset(28)] private readonly ushort _mode;
    [FieldOffset(32)] private readonly ulong _inode;
    [FieldOffset(40)] public readonly long Length;
    [FieldOffset(48)] public readonly long Blocks;
    [FieldOffset(136)] private readonly ulong _device;

    public (ulong Device, ulong Inode) Identity => (_device, _inode);

    public UnixFileMode Mode => (UnixFileMode)(_mode & ((1 << TypeShift) - 1));

    public bool IsFolder => _mode >> TypeShift == Folder;

    public bool IsRegular => _mode >> TypeShift == Regular;

    public bool IsLink => _mode >> TypeShift == Link;

    public bool IsSocket => _mode >> TypeShift == Socket;

    public bool IsStream => _mode >> TypeShift is Pipe or CharacterDevice or Socket;

    /// <summary>Whether the file's owner is neither this user, nor root, nor the owner of <paramref name="subject"/>.</summary>
    public bool IsForeign(string? subject = null) => Owner > 0 && Owner != User() && (subject is null || Owner != Of(subject)?.Owner);

    /// <summary>The user of this process. Not supported on Windows.</summary>
    [LibraryImport("libc", EntryPoint = "geteuid")]
    public static partial uint User();

    /// <summary>Sets the process's umask, and returns the previous one. Not supported on Windows.</summary>
    [LibraryImport("libc", EntryPoint = "umask")]
    public static partial uint SetMask(uint mask);

    /// <summary>The group of this process. Not supported on Windows.</summary>
    [LibraryImport("libc", EntryPoint = "getegid")]
    public static partial uint UserGroup();

    /// <summary>Whether the given group is one of this process's supplementary groups. Not supported on Windows.</summary>
    public static bool IsInGroup(uint group)
    {
        var groups = new uint[Groups(0, [])];
        return Groups(groups.Length, groups) > 0 && groups.Contains(group);
    }

    /// <summary>Returns the status of a path; null if it does not exist, or statx is unavailable.</summary>
    public static FileStatus? Of(string path, bool followsLink = true) => At(CurrentFolder, path, followsLink ? 0 : OfLink);

    /// <summary>Returns the status of an open file; null if statx is unavailable.</summary>
    public static FileStatus? Of(SafeFileHandle file) => At((int)file.DangerousGetHandle(), "", OfDescriptor);

    /// <summary>Whether a path and a descriptor refer to different files; false if the OS does not report it.</summary>
    public static bool IsReplaced(string path, nint descriptor) =>
        At((int)descriptor, "", OfDescriptor) is { } open && Of(path) is { } named && open.Identity != named.Identity;

    private static FileStatus? At(int folder, string path, int flags)
    {
        try
        {
            return OperatingSystem.IsLinux() && Read(folder, path, flags, BasicFields, out var status) == 0 ? status : null;
        }
        catch (EntryPointNotFoundException)
        {
            return null;   // the C library is too old to have statx
        }
    }

    [LibraryImport("libc", EntryPoint = "getgroups")]
    private static partial int Groups(int count, [Out] uint[] groups);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Read(int folder, string path, int flags, int wanted, out FileStatus status);
}
