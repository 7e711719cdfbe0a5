namespace Quorate.Hosts.Tcp;

/// <summary>Reads the small files that an operator provides, such as a zoo.cfg, keys and secrets.</summary>
internal static class ConfigFiles
{
    /// <summary>The maximum path length of a configured directory. Checking a longer path could take minutes.</summary>
    public const int FolderLengthMax = 1000;

    private const int BytesMax = 64 << 20;

    /// <summary>Reads a configuration file. Error messages refer to it by <paramref name="name"/>, or else by its path.</summary>
    public static string ReadFile(string path, string? name = null)
    {
        try
        {
            return ReadText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            var advice = DiskErrors.IsWrongPlace(e) ? "" : $" It must be a file that the user {FolderAccess.UserName} can read.";
            throw new StartRefusedException($"{name ?? path} cannot be read: {e.Message}{advice}", e);
        }
    }

    /// <summary>Reads a file that belongs to the configuration. A pipe would block the reader, and a device may never end.</summary>
    /// <exception cref="IOException">It is not a regular file, is too large, or cannot be read.</exception>
    public static byte[] ReadBytes(string path)
    {
        var status = FileStatus.Of(path);
        if (status is { IsRegular: false, IsFolder: false })
            throw new IOException("It is a pipe or a device.");
        // FileInfo has the length of a link, and not that of its target.
        if (File.Exists(path) && (status?.Length ?? new FileInfo(path).Length) > BytesMax)
            throw new IOException("It is larger than 64 MiB.");
        // A file in /proc seems to be empty, but may never end.
        if (status is { IsRegular: true, Length: 0 } && FolderAccess.FreeBytes(path) is null)
            return [];
        return SafePaths.ReadAll(path);
    }

    /// <inheritdoc cref="ReadBytes"/>
    public static string ReadText(string path)
    {
        using var reader = new StreamReader(new MemoryStream(ReadBytes(path)));
        return reader.ReadToEnd();
    }

    /// <summary>Whether a text was decoded from bytes that are not UTF-8. Different credentials then have the same text.</summary>
    public static bool HasLostBytes(string text) => text.Contains('\ufffd', StringComparison.Ordinal);
}
