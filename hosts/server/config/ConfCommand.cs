namespace Quorate.Hosts.Embedded;

/// <summary>Builds the response to the four-letter command conf, with the same key names and order as ZooKeeper.</summary>
internal static class ConfCommand
{
    /// <summary>Returns the lines, in the form key=value. The kernel fills in the current sizes of the directories.</summary>
    /// <param name="options">The options of the server.</param>
    /// <param name="own">The server line of this member; null if there are no server lines.</param>
    /// <param name="tickTime">The tick time in milliseconds.</param>
    public static string[] Lines(ServerOptions options, ServerLine? own, int tickTime) =>
    [
        Line("clientPort", options.Clients?.Port ?? -1),
        Line("secureClientPort", options.SecureClients?.Port ?? -1),
        $"dataDir={DataDirectory(options)}",
        Line("dataDirSize", 0),
        $"dataLogDir={LogDirectory(options)}",
        Line("dataLogSize", 0),
        Line("tickTime", tickTime),
        Line("maxClientCnxns", options.Limits.ConnectionsPerAddress),
        Line("minSessionTimeout", (long)options.Settings.MinSessionTimeout.TotalMilliseconds),
        Line("maxSessionTimeout", (long)options.Settings.MaxSessionTimeout.TotalMilliseconds),
        Line("clientPortListenBacklog", options.ListenBacklog),
        .. Member(options, own),
    ];

    /// <summary>Returns whether dataLogDir is a different directory from dataDir.</summary>
    public static bool HasJournalDirectory(ServerOptions options) =>
        Path.TrimEndingDirectorySeparator(DataDirectory(options)) != Path.TrimEndingDirectorySeparator(LogDirectory(options));

    /// <summary>Returns the lines about this member. The kernel adds the list of members.</summary>
    private static string[] Member(ServerOptions options, ServerLine? own) => options.Peers is null || own is null
        ? [Line("serverId", 0)]
        :
        [
            Line("serverId", own.Id.Value),
            Line("electionPort", own.ElectionPort),
            Line("quorumPort", own.PeerPort),
            Line("peerType", own.IsObserver ? 1 : 0),
        ];

    private static string Line(string key, long value) => string.Create(CultureInfo.InvariantCulture, $"{key}={value}");

    private static string DataDirectory(ServerOptions options) => Path.GetFullPath(options.DataDir);

    private static string LogDirectory(ServerOptions options) => Path.GetFullPath(options.DataLogDir ?? options.DataDir);
}
