using System.Runtime.InteropServices;

namespace Quorate.Hosts.Tcp;

/// <summary>The space that files take on their device. It includes reserved blocks, which the length of a file does not show.</summary>
internal static partial class DiskSpace
{
    private const int CurrentFolder = -100, WantsBlocks = 0x400, BlockBytes = 512;

    /// <summary>The fields of Linux's struct statx that matter here. Its layout is the same on all processors.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct FileStatus
    {
        [FieldOffset(48)]
        public long Blocks;
    }

    /// <summary>Returns the bytes of the blocks of a file; null if the system does not tell them.</summary>
    public static long? OfFile(string path)
    {
        try
        {
            return OperatingSystem.IsLinux() && ReadStatus(CurrentFolder, path, 0, WantsBlocks, out var status) == 0
                ? status.Blocks * BlockBytes
                : null;
        }
        catch (EntryPointNotFoundException)
        {
            return null;   // an old C library
        }
    }

    /// <summary>Returns the bytes of all files in and below some folders, of which one may contain another.</summary>
    public static long OfFolders(params string[] folders)
    {
        var below = new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint };
        return folders.SelectMany(folder => new DirectoryInfo(folder).EnumerateFiles("*", below)).DistinctBy(static file => file.FullName)
            .Sum(static file => OfFile(file.FullName) ?? (file.Exists ? file.Length : 0));
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ReadStatus(int folder, string path, int flags, int wanted, out FileStatus status);
}
