namespace Quorate.Hosts.Tcp;

/// <summary>
/// Detects a directory that a systemd sandbox forbids, because the OS error would wrongly blame the device or the permissions.
/// </summary>
internal static class ServiceSandbox
{
    private static readonly string[] HomeFolders = ["/home", "/root", "/run/user"];

    /// <summary>
    /// Returns an error message, naming the unit settings to add, if the systemd sandbox blocks the given directory; otherwise null.
    /// </summary>
    /// <param name="folder">The directory's full path. The message starts with it.</param>
    public static string? FindRefusal(string folder)
    {
        var isService = Environment.GetEnvironmentVariable("SYSTEMD_EXEC_PID") == $"{Environment.ProcessId}";
        return isService ? CheckMount(folder, Mount.Of(folder)) : null;
    }

    /// <summary>
    /// Returns an error message if <paramref name="mount"/>, which contains the given directory, is a sandbox mount that hides the
    /// directory or makes it read-only; otherwise null.
    /// </summary>
    public static string? CheckMount(string folder, Mount? mount)
    {
        var settings = mount switch
        {
            { IsMask: true } when HomeFolders.Contains(mount.Point) => $"ProtectHome=read-only and ReadWritePaths={folder}",
            { IsReadOnlyView: true } => $"ReadWritePaths={folder}",
            _ => null,
        };
        if (settings is null)
            return null;
        return $"{folder} is not writable in this service's sandbox. Make sure the directory exists and belongs to "
            + $"{FolderAccess.UserName}. Then add {settings} under [Service]: systemctl edit quorate";
    }
}
