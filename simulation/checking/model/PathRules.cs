namespace Quorate.Simulation.Checking;

/// <summary>Rules for paths, applied to decoded text as in ZooKeeper (kernel/docs/semantics.md#paths).</summary>
internal static class PathRules
{
    public const string Root = "/", System = "/zookeeper", Quota = "/zookeeper/quota", Config = "/zookeeper/config";

    /// <summary>The last components of the two znodes of a quota.</summary>
    public const string QuotaLimits = "/zookeeper_limits", QuotaStats = "/zookeeper_stats";

    /// <summary>Returns whether a path passes the full check.</summary>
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

    /// <summary>Returns whether a path passes the basic check of creates and deletes.</summary>
    public static bool HasForm(string path) => path.Contains('/') && !path.Contains('\0');

    /// <summary>Returns whether a path can never be deleted.</summary>
    public static bool IsReserved(string path) => path is Root or System or Quota or Config;

    public static string Parent(string path) => path.LastIndexOf('/') is var slash and > 0 ? path[..slash] : Root;

    public static string Name(string path) => path[(path.LastIndexOf('/') + 1)..];

    public static string Child(string parent, string name) => parent == Root ? Root + name : parent + "/" + name;
}
