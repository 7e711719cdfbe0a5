namespace Quorate.Hosts.Tcp;

/// <summary>
/// Detects a directory that a systemd sandbox forbids, because the OS error would wrongly blame the device or the permissions.
/// </summary>
internal static class ServiceSandbox
{
    private static readonly string[] HomeFolders = ["/home", "/root", "/run/user"];

    /// <summary>Says which setting of the unit forbids a folder, and what to do; null if none does.</summary>
    /// <param name="folder">The full path. The text begins with it.</param>
    public static string? FindRefusal(string folder)
    {
        var isService = Environment.GetEnvironmentVariable("SYSTEMD_EXEC_PID") == $"{Environment.ProcessId}";
        return isService ? CheckMount(folder, Mount.Of(folder)) : null;
    }

    /// <summary>As <see cref="FindRefusal"/>, for the mount that has the folder.</summary>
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
