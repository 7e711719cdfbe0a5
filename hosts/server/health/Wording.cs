namespace Quorate.Hosts.Embedded;

/// <summary>Text fragments and formatting helpers that several operator messages share.</summary>
internal static class Wording
{
    /// <summary>
    /// The troubleshooting guide, which has a section for each problem code. Remedies that can destroy data appear only in that guide, with
    /// their preconditions, and not in the messages.
    /// </summary>
    public const string Guide = "hosts/docs/operating/problems.md";

    /// <summary>The documentation section on recovering after a majority of the members have lost their disks.</summary>
    public const string LostMajority = "hosts/docs/operating/recovery.md, Lost majority";

    public const string HowToBegin = "A new cluster forms once all its members are running and connected.";
    public const string RunsAlone =
        "This is a standalone server without a peer port. See hosts/docs/operating/members.md, From one server to three.";
    public const string AskItsMachine = "If this persists, run quorate status on its machine.";

    /// <summary>
    /// Returns a template of the command that adds a member or changes its address. For an observer it includes ":observer", because
    /// running the command without that suffix would promote the member to a voter.
    /// </summary>
    public static string CommandToAdd(int id, bool isObserver, bool hasClientPort)
    {
        var role = isObserver ? ":observer" : "";
        var clients = hasClientPort ? ";CLIENTPORT" : "";
        return $"quorate members add \"server.{id}=HOST:PEERPORT:ELECTIONPORT{role}{clients}\"";
    }

    /// <summary>
    /// Returns the error message for a data directory that belongs to a multi-member cluster, when the configuration lists no other
    /// members.
    /// </summary>
    public static string LacksLines(string folder) =>
        $"{folder} belongs to a cluster whose other members are missing from the configuration. Add server lines for all members.";

    public static string Bytes(long bytes) => bytes switch
    {
        < 1 << 20 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1024.0:0} KiB"),
        < 1 << 30 => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 20):0} MiB"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 30):0.0} GiB"),
    };
}
