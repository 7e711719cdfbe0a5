using System.Net.Sockets;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Quorate.Hosts.Tcp;

/// <summary>The path of the control socket: in the data folder, so only users with access to that folder can connect.</summary>
/// <remarks>
/// The system limits the path of a socket to about a hundred bytes. On Linux a longer path is reached through an open folder. Elsewhere the
/// socket cannot be used, and <see cref="TooLong"/> is the message.
/// </remarks>
internal sealed class ControlSocketPath : IDisposable
{
    private const string Name = "quorate.sock";

    /// <summary>The longest path that all systems support: 104 bytes with the final zero on macOS, 108 on Linux and Windows.</summary>
    private const int PathBytesMax = 103;

    private readonly SafeFileHandle? _folder;

    private ControlSocketPath(string path, UnixDomainSocketEndPoint endpoint, SafeFileHandle? folder) =>
        (Path, Endpoint, _folder) = (path, endpoint, folder);

    /// <summary>The file of the socket.</summary>
    public string Path { get; }

    /// <summary>The endpoint of the socket, valid until this object is disposed.</summary>
    public UnixDomainSocketEndPoint Endpoint { get; }

    /// <summary>Returns the path in a data folder; null if it is too long for this system.</summary>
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

    /// <summary>Returns the message for a path that is too long.</summary>
    public static string TooLong(string folder) =>
        $"The path {folder} is too long for a socket ({PathBytesMax} bytes with the name of the socket), so the commands of "
        + "operators cannot reach the server. Use a shorter path.";

    public void Dispose() => _folder?.Dispose();
}
