namespace Quorate.Kernel.Frontend;

/// <summary>Answers ZooKeeper's four-letter word commands in plain text (docs/semantics.md#four-letter-words).</summary>
/// <remarks>
/// The output depends only on the <see cref="IAdminView"/>. Every list is sorted by connection number, session id or path, so that an
/// operator can diff two outputs. A command that is not whitelisted gets an error message, and an unknown command gets no reply.
/// </remarks>
internal sealed class FourLetterWords(Settings settings, Limits limits)
{
    private const int WordLength = 4;

    /// <summary>Added to the znode count to match ZooKeeper, which counts the root twice, as "/" and as "".</summary>
    internal const int RootAliases = 1;

    internal static readonly string[] Words =
    [
        "ruok", "srvr", "stat", "mntr", "conf", "cons", "dump", "envi", "dirs", "isro",
        "wchs", "wchc", "wchp", "crst", "srst", "gtmk", "stmk", "hash",
    ];

    /// <summary>Commands about the process, answered even when the server does not serve clients.</summary>
    private static readonly string[] AnsweredAlways = ["ruok", "envi", "gtmk", "stmk"];

    /// <summary>
    /// Commands whose whole output is a list of clients or paths. If authentication is required, unauthenticated callers may not run them.
    /// </summary>
    private static readonly string[] Listings = ["cons", "dump", "wchc", "wchp"];

    /// <summary>Writes the answer to a four-letter word.</summary>
    /// <param name="bytes">The four-letter word and its argument: the mask for stmk, or the host's own metric lines for mntr.</param>
    /// <param name="view">The state of the server.</param>
    /// <param name="text">Receives the answer.</param>
    /// <param name="maySee">Returns whether the caller may see a path; null if the server would refuse the caller's requests.</param>
    /// <returns>False if the word is unknown; then the connection is closed without an answer.</returns>
    public bool TryAnswer(ReadOnlySpan<byte> bytes, IAdminView view, AdminText text, Predicate<ReadOnlySpan<byte>>? maySee)
    {
        var word = bytes.Length < WordLength ? "" : Encoding.ASCII.GetString(bytes[..WordLength]);
        if (Array.IndexOf(Words, word) < 0)
            return false;
        if (!IsAllowed(word))
            text.Add(word).Add(" is not executed because it is not in the whitelist."u8).Line();
        else if (maySee is null && Array.IndexOf(Listings, word) >= 0)
            text.Add(word).Add(" is not executed because clients of this server must authenticate."u8).Line();
        else if (!view.IsServing && !view.IsReadOnly && Array.IndexOf(AnsweredAlways, word) < 0)
            NotServing(word, view, text);
        else
            Write(word, bytes[WordLength..], view, text, maySee);
        return true;
    }

    public bool IsAllowed(string word) => settings.FourLetterWordsAllowed.Exists(allowed => allowed == word || allowed == "*");

    private void Write(string word, ReadOnlySpan<byte> argument, IAdminView view, AdminText text, Predicate<ReadOnlySpan<byte>>? maySee)
    {
        switch (word)
        {
            case "ruok": text.Add("imok"u8); break;
            case "isro": text.Add(view.IsReadOnly ? "ro"u8 : "rw"u8); break;
            case "srvr": Version(view, text); Server(view, text); break;
            case "stat": Version(view, text); Clients(view, text, lists: maySee is not null); Server(view, text); break;
            case "mntr": AdminMetrics.Write(settings.Version, view, argument, text); break;
            case "conf": Lines(settings.CurrentConfLines(view.Mode, view.DiskBytes), text); break;
            case "envi": Environment(text); break;
            case "cons": Connections(view, text, ConnectionForm.Full); break;
            case "dump": Dump(view, text, maySee); break;
            case "dirs": Directories(view, text); break;
            case "wchs": WatchSummary(view, text); break;
            case "wchc": DataWatches(view, maySee).WriteBySession(text, default); text.Line(); break;
            case "wchp": DataWatches(view, maySee).WriteByPath(text); text.Line(); break;
            case "crst": view.ResetConnectionStatistics(); text.Add("Connection stats reset."u8).Line(); break;
            case "srst": Metrics.Reset(view.Statistics); text.Add("Server stats reset."u8).Line(); break;
            case "gtmk": text.Add(view.TraceMask); break;
            case "stmk": SetTraceMask(argument, view, text); break;
            case "hash": Digests(view, text); break;
            default: Invariant.Broken(word); break;
        }
    }

    private static void NotServing(string word, IAdminView view, AdminText text)
    {
        text.Add(word == "isro" ? "null"u8 : "This ZooKeeper instance is not currently serving requests\n"u8);
        // Tools parse ZooKeeper's standard message above, so the explanation for operators goes on a separate line.
        if (word is "srvr" or "stat" && view.Missing is { } missing)
            text.Add(missing).Line();
    }

    private void Version(IAdminView view, AdminText text)
    {
        text.Add("Zookeeper version: "u8).Add(settings.Version).Line();
        if (view.IsReadOnly)
            text.Add("READ-ONLY mode; serving only read-only clients"u8).Line();
    }

    private static void Server(IAdminView view, AdminText text)
    {
        var statistics = view.Statistics;
        var latency = statistics.Requests.Summary();
        text.Add("Latency min/avg/max: "u8).Milliseconds(latency.Min);
        text.Add("/"u8).ExactMilliseconds(latency.Average).Add("/"u8).Milliseconds(latency.Max).Line();
        text.Add("Received: "u8).Add(statistics.PacketsReceived).Line();
        text.Add("Sent: "u8).Add(statistics.PacketsSent).Line();
        text.Add("Connections: "u8).Add(view.ConnectionCount).Line();
        text.Add("Outstanding: "u8).Add(view.OutstandingRequests).Line();
        text.Add("Zxid: 0x"u8).Hex(view.Zxid.Value).Line();
        text.Add("Mode: "u8).Add(view.Mode).Line();
        text.Add("Node count: "u8).Add(view.ZnodeCount + RootAliases).Line();
        if (view.Mode == "leader")
        {
            text.Add("Proposal sizes last/min/max: "u8).Add(statistics.ProposalSize.Last);
            text.Add("/"u8).Add(statistics.ProposalSize.Min).Add("/"u8).Add(statistics.ProposalSize.Max).Line();
        }
        // Quorate's own lines come last, so that parsers find ZooKeeper's lines at their usual positions.
        if (view.Ensemble is not { } ensemble)
            return;
        text.Add("Term: "u8).Add((long)ensemble.Term.Value).Line();
        text.Add("Lag: "u8).Add((long)ensemble.Lag).Line();
        text.Add("Rounds: "u8).Add((long)ensemble.Rounds).Line();
    }

    private void Connections(IAdminView view, AdminText text, ConnectionForm form, bool lists = true)
    {
        var listing = new AdminListing(view.Now, limits, form);
        if (lists)
            view.ListConnections(listing);
        listing.WriteLines(text);
        text.Line();
    }

    private void Clients(IAdminView view, AdminText text, bool lists) =>
        Connections(view, text.Add("Clients:"u8).Line(), ConnectionForm.Short, lists);

    private void Dump(IAdminView view, AdminText text, Predicate<ReadOnlySpan<byte>>? maySee)
    {
        var sessions = new AdminListing(view.Now, limits);
        view.ListSessions(sessions);
        text.Add("SessionTracker dump:"u8).Line().Add("Session Sets "u8);
        sessions.WriteByDeadline(text);

        var ephemerals = new AdminListing(view.Now, limits) { MaySee = maySee };
        view.ListEphemerals(ephemerals);
        text.Add("ephemeral nodes dump:"u8).Line().Add("Sessions with Ephemerals ("u8).Add(ephemerals.SortIntoGroups()).Add("):"u8).Line();
        ephemerals.WriteBySession(text, ":"u8);

        var connections = new AdminListing(view.Now, limits, ConnectionForm.Owner);
        view.ListConnections(connections);
        text.Add("Connections dump:"u8).Line().Add("Connections Sets "u8);
        connections.WriteByDeadline(text);
    }

    private static void Directories(IAdminView view, AdminText text)
    {
        var (snapshots, journal) = view.DiskBytes;
        text.Add("datadir_size: "u8).Add(snapshots).Line();
        text.Add("logdir_size: "u8).Add(journal).Line();
    }

    private static void WatchSummary(IAdminView view, AdminText text)
    {
        var (connections, paths, watches) = view.DataWatches;
        text.Add(connections).Add(" connections watching "u8).Add(paths).Add(" paths"u8).Line();
        text.Add("Total watches:"u8).Add(watches).Line();
    }

    private AdminListing DataWatches(IAdminView view, Predicate<ReadOnlySpan<byte>>? maySee)
    {
        var listing = new AdminListing(view.Now, limits) { MaySee = maySee };
        view.ListDataWatches(listing);
        return listing;
    }

    private static void SetTraceMask(ReadOnlySpan<byte> argument, IAdminView view, AdminText text)
    {
        if (BinaryPrimitives.TryReadInt64BigEndian(argument, out var mask))
            view.TraceMask = mask;
        text.Add(view.TraceMask);
    }

    private static void Digests(IAdminView view, AdminText text)
    {
        for (var i = 0; i < view.Digests.Count; i++)
        {
            var (zxid, digest) = view.Digests[i];
            text.Hex(zxid.Value).Add(": "u8).Add(digest.Value).Line();
        }
    }

    private void Environment(AdminText text)
    {
        text.Add("Environment:"u8).Line().Add("zookeeper.version="u8).Add(settings.Version).Line();
        Lines(settings.EnviLines, text);
    }

    private static void Lines(IReadOnlyList<string> lines, AdminText text)
    {
        foreach (var line in lines)
            text.Add(line).Line();
    }
}
