namespace Quorate.Hosts.Embedded;

/// <summary>The words that several messages for operators share.</summary>
internal static class Wording
{
    /// <summary>
    /// The page with a section for each code. Steps that can destroy data appear only there, along with their preconditions.
    /// </summary>
    public const string Guide = "hosts/docs/operating/problems.md";

    /// <summary>Where an operator finds the way out if too many disks are lost.</summary>
    public const string LostMajority = "hosts/docs/operating/recovery.md, Lost majority";

    public const string HowToBegin = "A new cluster forms once all its members are running and connected.";
    public const string RunsAlone =
        "This is a standalone server without a peer port. See hosts/docs/operating/members.md, From one server to three.";
    public const string AskItsMachine = "If this persists, run quorate status on its machine.";

    /// <summary>Returns the command that adds a member or changes its address. Without its role, an observer becomes a voter.</summary>
    public static string CommandToAdd(int id, bool isObserver, bool hasClientPort)
    {
        var role = isObserver ? ":observer" : "";
        var clients = hasClientPort ? ";CLIENTPORT" : "";
        return $"quorate members add \"server.{id}=HOST:PEERPORT:ELECTIONPORT{role}{clients}\"";
    }

    /// <summary>Describes the data folder of a member whose configuration names no other member.</summary>
    public static string LacksLines(string folder) =>
        $"{folder} belongs to a cluster whose other members are missing from the configuration. Add server lines for all members.";

    public static string Bytes(long bytes) => bytes switch
    {
        < 1 << 20 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1024.0:0} KiB"),
        < 1 << 30 => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 20):0} MiB"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 30):0.0} GiB"),
    };
}
