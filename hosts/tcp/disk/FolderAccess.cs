using System.Runtime.InteropServices;

namespace Quorate.Hosts.Tcp;

/// <summary>Finds what a program of another user, such as root, has left in the folder of a server.</summary>
/// <remarks>Otherwise the server might start, and stop days later when it first changes that file.</remarks>
internal static partial class FolderAccess
{
    private const int Read = 4, Write = 2, Denied = 13;

    /// <summary>Refuses a folder in which this user may not create files, or not change those of the server.</summary>
    /// <param name="folder">The full path.</param>
    /// <param name="key">The configuration key of the folder.</param>
    /// <exception cref="StartRefusedException">A permission is missing. The message has the command that gives it.</exception>
    public static void Check(string folder, string key)
    {
        if (OperatingSystem.IsWindows() || (IsDenied(folder) ? folder : FilesOfServer(folder).FirstOrDefault(IsDenied)) is not { } path)
            return;
        var user = Environment.UserName is { Length: > 0 } name ? name : $"{UserId()}";
        var quoted = DataFolder.Quoted(folder);
        throw new StartRefusedException(
            $"{key}={folder} is not writable for this user: {user} may not change {path}. Choose another folder, or run as root: "
            + $"chown -R {user} {quoted} && chmod -R u+rwX {quoted}");
    }

    // Not myid, zoo.cfg or a backup, which the server does not change.
    private static IEnumerable<string> FilesOfServer(string folder) => Directory.EnumerateFileSystemEntries(folder).Where(
        static path => Path.GetFileName(path) is var name && (DiskFiles.FileOf(name) is not null
            || name is "quorate.lock" or "quorate.pid" or "quorate.journal-folder" or "quorate.journal-id" or "set-aside"));

    private static bool IsDenied(string path) => Access(path, Read | Write) != 0 && Marshal.GetLastPInvokeError() == Denied;

    [LibraryImport("libc", EntryPoint = "access", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int Access(string path, int mode);

    [LibraryImport("libc", EntryPoint = "getuid")]
    private static partial uint UserId();
}
