namespace Quorate.Hosts.Embedded;

/// <summary>
/// The path of the control socket. It is inside the data directory, so only users with access to that directory can connect.
/// </summary>
/// <remarks>
/// Operating systems limit a Unix socket's path to about 100 bytes. On Linux, a longer path is reached through a directory handle. On other
/// systems the socket is then unavailable, and <see cref="TooLong"/> returns the error message.
/// </remarks>
/// <param name="Path">The file of the socket.</param>
/// <param name="Endpoint">The endpoint of the socket, valid until this object is disposed.</param>
/// <param name="Folder">The directory handle through which a long path is reached; null for a short path.</param>
internal sealed record ControlSocketPath(string Path, UnixDomainSocketEndPoint Endpoint, SafeFileHandle? Folder) : IDisposable
{
    private const string Name = "quorate.sock";

    /// <summary>The longest path that all systems support: 104 bytes with the final zero on macOS, 108 on Linux and Windows.</summary>
    private const int PathBytesMax = 103;

    /// <summary>
    /// Returns the control socket path for the given data directory; null if the path is too long for this operating system.
    /// </summary>
    public static ControlSocketPath? In(string folder)
    {
        var path = System.IO.Path.Combine(System.IO.Path.GetFullPath(folder), Name);
        if (Encoding.UTF8.GetByteCount(path) <= PathBytesMax)
            return new(path, new(path), null);
        if (!OperatingSystem.IsLinux())
            return null;
        var handle = FileSync.OpenFolder(folder);
        return new(path, new($"{SafePaths.NameOf(handle)}/{Name}"), handle);
    }

    /// <summary>Whether a data directory has a socket file.</summary>
    public static bool Exists(string folder) => File.Exists(System.IO.Path.Combine(folder, Name));

    /// <summary>Returns the message for a path that is too long.</summary>
    public static string TooLong(string folder) =>
        $"The path {folder} is too long for a socket (at most {PathBytesMax} bytes, including the socket name), "
        + "so admin commands cannot reach the server. Use a shorter path.";

    public void Dispose() => Folder?.Dispose();
}
