using System.Collections;

namespace Quorate.Hosts.Embedded;

/// <summary>
/// Describes how the server is deployed, from environment variables that the container image or the systemd unit sets. These variables are
/// not configuration keys, and never override the operator's settings.
/// </summary>
/// <param name="ImageDataDir">The default of dataDir in the image; null outside of the image.</param>
/// <param name="TemporaryFolders">The directories that are wiped when the container is replaced or the service stops.</param>
internal sealed record Package(string? ImageDataDir, string[] TemporaryFolders)
{
    public const string ImageDataDirVariable = "QUORATE_IMAGE_DATA_DIR", TemporaryFoldersVariable = "QUORATE_TEMPORARY_DIRS";

    /// <summary>The environment variable that holds the path where users of ZooKeeper's Docker image mount their zoo.cfg.</summary>
    public const string ImageConfigFileVariable = "QUORATE_IMAGE_CONFIG_FILE";

    /// <summary>
    /// The environment variable in which systemd lists the unit's RuntimeDirectory= paths. It deletes them when the service stops.
    /// </summary>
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

    /// <summary>Returns the path of the zoo.cfg that is mounted into the container; null if there is none.</summary>
    /// <remarks>
    /// The path is also returned if it is inaccessible, or is a directory, which Docker mounts when the file is missing on the host.
    /// Startup then fails on reading it, instead of silently running without the configuration.
    /// </remarks>
    public static string? FindConfigFile(IDictionary variables)
    {
        if (variables[ImageConfigFileVariable] is not string path)
            return null;
        var mayExist = Path.Exists(path) || FolderAccess.FindUnreachable(path) is not null;
        return mayExist ? path : null;
    }

    /// <summary>
    /// Checks that data in the given directory survives replacing the container or stopping the service. Returns a warning if the data may
    /// be lost; otherwise null.
    /// </summary>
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
