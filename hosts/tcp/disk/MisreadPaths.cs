namespace Quorate.Hosts.Tcp;

/// <summary>The check that a configured dataDir or dataLogDir is the directory that the operator means.</summary>
internal static class MisreadPaths
{
    /// <summary>
    /// Returns why the given path would start the server in the wrong directory, and the remedy; null if it would not. A directory that
    /// holds data is the right one, whatever its name.
    /// </summary>
    public static string? Fault(string key, string path)
    {
        var fault = TypedPath.Fault(path) ?? FindUnderOtherName(key, path);
        return fault is null || HoldsData(path) ? null : fault;
    }

    /// <summary>Like <see cref="Fault"/>, for a directory that a command is to fill. One that exists is the right one.</summary>
    public static string? FaultOfNew(string path) => Directory.Exists(path) ? null : TypedPath.Fault(path);

    /// <summary>
    /// Returns the other names under which ZooKeeper may have created a directory. It reads a UTF-8 zoo.cfg as ISO 8859-1, and under
    /// LC_ALL=C the JVM replaces each non-ASCII character of a file name with a question mark.
    /// </summary>
    public static IEnumerable<string> OfZooKeeper(string path)
    {
        var asLatin1 = Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(path));
        return new[] { asLatin1, AsAscii(asLatin1), AsAscii(path) }.Except([path]);

        static string AsAscii(string text) => Encoding.ASCII.GetString(Encoding.ASCII.GetBytes(text));
    }

    private static string? FindUnderOtherName(string key, string path) => OfZooKeeper(path).FirstOrDefault(HoldsData) is { } other
        ? $"the data is in {other}, because ZooKeeper decodes the name differently. Set {key}={PropertiesFile.QuoteAsAscii(other)} "
            + "in the zoo.cfg, or stop ZooKeeper and rename the directory"
        : null;

    private static bool HoldsData(string folder) => ZooKeeperFiles.HoldData(folder) || DiskErrors.ReadOr(
        false, () => Directory.EnumerateFiles(folder).Any(static file => DiskFiles.FileOf(Path.GetFileName(file)) is not null));
}
