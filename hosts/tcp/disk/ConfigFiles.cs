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

    /// <summary>
    /// Reads a configuration, key or secret file. Rejects pipes and devices, because reading one could block or never reach the end.
    /// </summary>
    /// <exception cref="IOException">It is not a regular file, is too large, or cannot be read.</exception>
    public static byte[] ReadBytes(string path)
    {
        var status = FileStatus.Of(path);
        if (status is { IsRegular: false, IsFolder: false })
            throw new IOException("It is a pipe or a device.");
        // Prefer the length from FileStatus. For a symlink, FileInfo reports the size of the link rather than its target.
        if (File.Exists(path) && (status?.Length ?? new FileInfo(path).Length) > BytesMax)
            throw new IOException("It is larger than 64 MiB.");
        // Treat files on a virtual file system such as /proc as empty. They report a length of 0, but reading one may never finish.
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

    /// <summary>
    /// Whether <paramref name="text"/> contains U+FFFD, which decoding substitutes for invalid UTF-8. Such text is unsafe as a credential,
    /// because different byte sequences decode to the same string.
    /// </summary>
    public static bool HasLostBytes(string text) => text.Contains('\ufffd', StringComparison.Ordinal);
}
