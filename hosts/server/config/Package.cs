using System.Collections;

namespace Quorate.Hosts.Embedded;

/// <summary>
/// Deployment facts from the container image or the systemd unit. These variables are not configuration keys and override nothing.
/// </summary>
/// <param name="ImageDataDir">The default of dataDir in the image; null outside of the image.</param>
/// <param name="TemporaryFolders">The directories that are wiped when the container is replaced or the service stops.</param>
internal sealed record Package(string? ImageDataDir, string[] TemporaryFolders)
{
    public const string ImageDataDirVariable = "QUORATE_IMAGE_DATA_DIR", TemporaryFoldersVariable = "QUORATE_TEMPORARY_DIRS";

    /// <summary>The variable with the place at which users of ZooKeeper's image mount their zoo.cfg.</summary>
    public const string ImageConfigFileVariable = "QUORATE_IMAGE_CONFIG_FILE";

    /// <summary>The variable with the folders of RuntimeDirectory=, which systemd deletes when the service stops.</summary>
    private const string RuntimeFoldersVariable = "RUNTIME_DIRECTORY";

    public static readonly Package None = new(null, []);

    public bool IsImage => ImageDataDir is not null;

    public static Package Of(IDictionary variables)
    {
        var dataDir = variables[ImageDataDirVariable] is string { Length: > 0 } named ? named : null;
        var temporary = FoldersIn(TemporaryFoldersVariable);
        return new(dataDir, temporary is [] ? [] : [.. temporary, .. FoldersIn(RuntimeFoldersVariable)]);

        string[] FoldersIn(string name) =>
            (variables[name] as string ?? "").Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>Returns the zoo.cfg that is mounted into the image; null if there is none.</summary>
    /// <remarks>
    /// Docker mounts a directory if the file is missing on the host, and an inaccessible directory can hide the file. The path is returned
    /// in both cases, so that startup fails on reading it.
    /// </remarks>
    public static string? FindConfigFile(IDictionary variables)
    {
        if (variables[ImageConfigFileVariable] is not string path)
            return null;
        var mayExist = Path.Exists(path) || FolderAccess.FindUnreachable(path) is not null;
        return mayExist ? path : null;
    }

    /// <summary>Checks that the data in a directory outlives the container or the service. Returns a warning if that is in doubt.</summary>
    /// <exception cref="StartRefusedException">The folder is a temporary one.</exception>
    public string? Check(string key, string folder)
    {
        if (!IsImage && TemporaryFolders is [])
            return null;
        var resolved = this with { TemporaryFolders = Array.ConvertAll(TemporaryFolders, Mount.Resolve) };
        return resolved.CheckMount(key, Mount.Resolve(folder), Mount.Of(folder));
    }

    /// <summary>Like <see cref="Check"/>, given a path with symlinks resolved and the mount that contains it.</summary>
    public string? CheckMount(string key, string folder, Mount? mount)
    {
        var volume = mount is { IsInMemory: false, Point: not "/" } ? mount.Point : null;
        var remedy = IsImage
            ? $"Mount a volume at that directory, or set {key}={ImageDataDir}."
            : $"Use a persistent directory, such as {key}=/var/lib/quorate.";
        foreach (var temporary in TemporaryFolders.Where(it => Mount.IsWithin(folder, it)))
        {
            var hasOwnVolume = volume?.Length > temporary.Length;
            if (!hasOwnVolume)
                throw new StartRefusedException($"{key}={folder} is not allowed: the files in {temporary} are deleted when "
                    + $"{(IsImage ? "the container is replaced" : "the service stops")}, so all data would be lost. {remedy}");
        }
        if (!IsImage && mount is { IsInMemory: true })
            return $"{key}={folder} is kept in memory, so all data will be lost when the machine restarts. {remedy}";
        if (!IsImage || volume is not null)
            return null;
        return $"{key}={folder} is not on a volume, so all data will be lost when the container is replaced. "
            + "Mount a volume at that directory.";
    }
}
