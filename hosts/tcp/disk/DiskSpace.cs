namespace Quorate.Hosts.Tcp;

/// <summary>The space that files take on their device. It includes reserved blocks, which the length of a file does not show.</summary>
internal static class DiskSpace
{
    private const int BlockBytes = 512;

    /// <summary>Returns the disk space allocated to a file; null if the OS does not report it.</summary>
    public static long? OfFile(string path) => FileStatus.Of(path)?.Blocks * BlockBytes;

    /// <summary>Returns the disk space used by all files under the given directories, which may be nested.</summary>
    public static long OfFolders(params string[] folders)
    {
        var below = new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint };
        return folders.Where(Directory.Exists).SelectMany(folder => Directory.EnumerateFiles(Path.GetFullPath(folder), "*", below))
            .Distinct().Sum(static path => OfFile(path) ?? (new FileInfo(path) is { Exists: true } file ? file.Length : 0));
    }
}
