namespace Quorate.Simulation.Checking;

/// <summary>
/// The model's rules for znode paths. As in ZooKeeper, they apply to UTF-16 strings, not bytes (kernel/docs/semantics.md#paths).
/// </summary>
internal static class PathRules
{
    public const string Root = "/", System = "/zookeeper", Quota = "/zookeeper/quota", Config = "/zookeeper/config";

    /// <summary>The path suffixes of the znodes that hold a quota's limits and its current usage.</summary>
    public const string QuotaLimits = "/zookeeper_limits", QuotaStats = "/zookeeper_stats";

    /// <summary>
    /// Returns whether the given path is absolute, has no empty, "." or ".." component, and contains no forbidden character.
    /// </summary>
    public static bool IsValid(string path)
    {
        if (path == Root)
            return true;
        if (!path.StartsWith('/'))
            return false;
        foreach (var range in path.AsSpan(1).Split('/'))
            if (path.AsSpan(1)[range] is "" or "." or "..")
                return false;
        foreach (var unit in path)
            if (unit is <= '\u001f' or >= '\u007f' and <= '\u009f' or >= '\ud800' and <= '\uf8ff' or >= '\ufff0')
                return false;
        return true;
    }

    /// <summary>
    /// Returns whether the given path contains a slash and no NUL, which creates and deletes check before looking up the parent.
    /// </summary>
    public static bool HasForm(string path) => path.Contains('/') && !path.Contains('\0');

    /// <summary>Returns whether the given path is the root or a system znode, which can never be deleted.</summary>
    public static bool IsReserved(string path) => path is Root or System or Quota or Config;

    public static string Parent(string path) => path.LastIndexOf('/') is var slash and > 0 ? path[..slash] : Root;

    public static string Name(string path) => path[(path.LastIndexOf('/') + 1)..];

    public static string Child(string parent, string name) => parent == Root ? Root + name : parent + "/" + name;
}
