namespace Quorate.Hosts.Tcp;

/// <summary>The space that files take on their device. It includes reserved blocks, which the length of a file does not show.</summary>
internal static class DiskSpace
{
    private const int BlockBytes = 512;

    /// <summary>Returns the bytes of the blocks of a file; null if the system does not tell them.</summary>
    public static long? OfFile(string path) => FileStatus.Of(path)?.Blocks * BlockBytes;

    /// <summary>Returns the bytes of all files in and below some folders, of which one may contain another.</summary>
    public static long OfFolders(params string[] folders)
    {
        var below = new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint };
        return folders.Where(Directory.Exists).SelectMany(folder => Directory.EnumerateFiles(Path.GetFullPath(folder), "*", below))
            .Distinct().Sum(static path => OfFile(path) ?? (new FileInfo(path) is { Exists: true } file ? file.Length : 0));
    }
}
