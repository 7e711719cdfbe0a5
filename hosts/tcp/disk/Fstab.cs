namespace Quorate.Hosts.Tcp;

/// <summary>The volumes that /etc/fstab says should be mounted.</summary>
internal static class Fstab
{
    /// <summary>Returns the mount point of the unmounted volume on which a directory belongs; null if there is none.</summary>
    public static string? FindUnmounted(string folder) =>
        FindUnmounted(Mount.Resolve(folder), DiskErrors.ReadOr([], static () => File.ReadAllLines("/etc/fstab")), Mount.ReadAll());

    /// <summary>Like <see cref="FindUnmounted(string)"/>, for a resolved path, the lines of fstab(5), and those of mountinfo.</summary>
    public static string? FindUnmounted(string folder, string[] fstab, string[] mountInfo)
    {
        var mounts = mountInfo.Select(Mount.Parse).Where(mount => Mount.IsWithin(folder, mount.Point)).ToList();
        if (mounts.Count == 0)
            return null;
        foreach (var line in fstab)
        {
            var fields = line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
            if (fields is not [[not '#', ..] source, ['/', ..] field, var type, ..])
                continue;
            var point = Mount.Resolve(Mount.Unescape(field));
            if (type is "swap" or "ignore" || source == field || !Mount.IsWithin(folder, point))
                continue;
            // A mount below the point counts too: the directory is then not on this volume.
            if (!mounts.Exists(mount => Mount.IsWithin(mount.Point, point) && IsVolume(mount, type, mounts)))
                return point;
        }
        return null;
    }

    // systemd's ReadWritePaths mounts a directory onto itself, which brings no volume. A btrfs subvolume can look the same.
    private static bool IsVolume(Mount mount, string expectedType, List<Mount> mounts) =>
        !mounts.Exists(mount.Repeats) || (mount.Type, expectedType) is ("btrfs", "btrfs");
}
