using System.Globalization;

namespace Quorate.Hosts.Http;

/// <summary>
/// The read-only commands of ZooKeeper's AdminServer, with the same JSON field names. Commands that modify state are rejected, because the
/// port has no authentication.
/// </summary>
internal sealed class AdminCommands(ServerOptions options)
{
    private const string Stopped = "This ZooKeeper instance is not currently serving requests";

    /// <summary>The inputs from which a command builds its response.</summary>
    private readonly record struct Source(Server Server, string HostLines, HttpCaller Caller);

    /// <summary>The definition of an AdminServer command.</summary>
    /// <param name="Names">The command's canonical name, which the command list and the response show, followed by its aliases.</param>
    /// <param name="Write">Writes the response's fields, except "command" and "error", which the caller adds.</param>
    /// <param name="AnswersAlways">Whether the command works even while the server is not serving clients.</param>
    private sealed record Command(string[] Names, Action<Source, Utf8JsonWriter> Write, bool AnswersAlways = false);

    /// <summary>The commands that any HTTP caller may run, because they reveal no more than the public metrics do.</summary>
    private static readonly string[] Counters = ["dirs", "is_read_only", "monitor", "ruok", "server_stats", "stats", "watch_summary"];

    /// <summary>
    /// The commands that reveal the member list, and so require read access to /zookeeper/config. A command that is in neither this list
    /// nor <c>Counters</c> requires its four-letter word to be whitelisted.
    /// </summary>
    private static readonly string[] Members = ["leader", "voting_view"];

    /// <summary>
    /// The ZooKeeper commands that are rejected because they modify state, each with the alternative that the error suggests.
    /// </summary>
    private static readonly (string[] Names, string Instead)[] Refused =
    [
        (["connection_stat_reset", "crst"], "the four-letter word crst"),
        (["stat_reset", "srst"], "the four-letter word srst"),
        (["set_trace_mask", "stmk"], "the four-letter word stmk"),
        (["snapshot", "snap"], "quorate snapshot"),
        (["restore", "rest"], "quorate restore"),
    ];

    private Command[] All => field ??=
    [
        new(["configuration", "conf", "config"], Configuration),
        new(["connections", "cons"], (from, json) => Connections(from, json, "cons")),
        new(["dirs"], static (from, json) => Directories(from.Server.Admin.DiskBytes, json)),
        new(["dump"], (from, json) => Dump(from.Server, json)),
        new(["environment", "env", "envi"], (_, json) => Environment(json), AnswersAlways: true),
        new(["is_read_only", "isro"], static (from, json) => json.WriteBoolean("read_only", from.Server.Admin.IsReadOnly)),
        new(["leader", "lead"], static (from, json) => Leader(from.Server, json)),
        new(["monitor", "mntr"], Monitor),
        new(["ruok"], static (_, _) => { }),
        new(["server_stats", "srvr"], (from, json) => Statistics(from.Server, json)),
        new(["stats", "stat"], (from, json) =>
        {
            Statistics(from.Server, json);
            Connections(from, json, "stat");
        }),
        new(["voting_view"], static (from, json) => VotingView(from.Server, json)),
        new(["watch_summary", "wchs"], static (from, json) => WatchSummary(from.Server.Admin.DataWatches, json)),
        new(["watches", "wchc"], (from, json) => Watches(from.Server, json).WritePathsBySession("session_id_to_watched_paths")),
        new(["watches_by_path", "wchp"], (from, json) => Watches(from.Server, json).WriteSessionsByPath("path_to_session_ids")),
    ];

    /// <summary>Builds an HTML page with a link to each command.</summary>
    public Page List()
    {
        var text = new StringBuilder("<!DOCTYPE html>\n<title>Commands</title>\n");
        foreach (var name in All.Select(static command => command.Names[0]))
            text.Append(CultureInfo.InvariantCulture, $"<a href=\"{options.Http!.CommandPath}/{name}\">{name}</a>\n<br/>\n");
        return new(StatusCodes.Status200OK, "text/html; charset=utf-8", Encoding.UTF8.GetBytes(text.ToString()));
    }

    /// <summary>Runs the command with the given name. Must be called on the kernel thread.</summary>
    /// <param name="name">The name of the command.</param>
    /// <param name="hostLines">Additional mntr lines, for the metrics that the host measures rather than the kernel.</param>
    /// <param name="server">The server.</param>
    /// <param name="caller">The caller.</param>
    public Page Run(string name, string hostLines, Server server, HttpCaller caller)
    {
        if (Find(name)?.Names is [var first, ..] names && !Counters.Contains(first)
            && (Members.Contains(first) ? caller.RefusalOfMembers(server) : caller.Refusal(names.First(static word => word.Length == 4)))
                is { } refusal)
            return Answer(first, refusal, static _ => { }, StatusCodes.Status403Forbidden);
        var isRunning = server.State is ServerState.Serving || (server.State is ServerState.Looking && server.Admin.IsReadOnly);
        return Find(name) is { } command && (isRunning || command.AnswersAlways)
            ? Answer(command.Names[0], error: null, json => command.Write(new(server, hostLines, caller), json))
            : NotServing(name);
    }

    /// <summary>
    /// Builds the error response for a command that cannot run: it is unknown, it would modify state, or the server is not serving
    /// requests.
    /// </summary>
    public Page NotServing(string name)
    {
        foreach (var (names, instead) in Refused)
            if (names.Contains(name))
                return Answer(
                    names[0], $"{names[0]} modifies state, and this port has no authentication. Use {instead}.", static _ => { },
                    StatusCodes.Status403Forbidden);
        return Find(name) is { } command
            ? Answer(command.Names[0], Stopped, static _ => { })
            : Answer(name, $"Unknown command: {name}", static _ => { });
    }

    private Command? Find(string name) => Array.Find(All, command => command.Names.Contains(name));

    /// <summary>Builds a response. As in ZooKeeper, errors also have status 200 by default.</summary>
    private static Page Answer(string name, string? error, Action<Utf8JsonWriter> write, int status = StatusCodes.Status200OK) =>
        Page.Json(json =>
        {
            write(json);
            json.WriteString("command", name);
            json.WriteString("error", error);
        }, isIndented: true, status);

    private void Configuration(Source from, Utf8JsonWriter json)
    {
        foreach (var line in options.Settings.CurrentConfLines(from.Server.Admin.Mode, from.Server.Admin.DiskBytes))
            if (line.Split('=', 2) is [var key, var value])
                Value(json, SnakeCase(key), value);
    }

    private void Environment(Utf8JsonWriter json)
    {
        json.WriteString("zookeeper.version", options.Settings.Version);
        foreach (var line in options.Settings.EnviLines)
            if (line.Split('=', 2) is [var key, var value])
                json.WriteString(key, value);
    }

    /// <summary>Writes the output of the four-letter word mntr as JSON fields, without the "zk_" prefix.</summary>
    private void Monitor(Source source, Utf8JsonWriter json)
    {
        var text = new Arena();
        AdminMetrics.Write(options.Settings.Version, source.Server.Admin, Encoding.UTF8.GetBytes(source.HostLines), new(text));
        foreach (var line in Encoding.UTF8.GetString(text.Written).Split('\n', StringSplitOptions.RemoveEmptyEntries))
            if (line["zk_".Length..].Split('\t') is [var name, var value])
                Value(json, name, value);
    }

    /// <summary>
    /// Writes all client connections to "connections", and leaves ZooKeeper's "secure_connections" empty, because the kernel does not know
    /// which connections use TLS.
    /// </summary>
    private void Connections(Source from, Utf8JsonWriter json, string word)
    {
        var listing = new ListingJson(json, options, from.Server, isShort: word == "stat");
        json.WriteStartArray("connections");
        if (from.Caller.Refusal(word) is null)
            from.Server.Admin.ListConnections(listing);
        json.WriteEndArray();
        listing.WriteCut("connections");
        json.WriteStartArray("secure_connections");
        json.WriteEndArray();
    }

    private static void Directories((long Snapshots, long Journal) bytes, Utf8JsonWriter json)
    {
        json.WriteNumber("datadir_size", bytes.Snapshots);
        json.WriteNumber("logdir_size", bytes.Journal);
    }

    private void Dump(Server server, Utf8JsonWriter json)
    {
        var sessions = new ListingJson(json, options, server);
        server.Admin.ListSessions(sessions);
        sessions.WriteSessionsByDeadline("expiry_time_to_session_ids");
        var ephemerals = new ListingJson(json, options, server);
        server.Admin.ListEphemerals(ephemerals);
        ephemerals.WritePathsBySession("session_id_to_ephemeral_paths");
    }

    private static void Leader(Server server, Utf8JsonWriter json)
    {
        if (server.Admin.Ensemble is not { } ensemble)
        {
            // A standalone server reports itself as the leader, whereas ZooKeeper returns the error "server is not initialized".
            json.WriteBoolean("is_leader", true);
            return;
        }
        var member = server.MemberList?.Members.FirstOrDefault(member => member.Id == ensemble.Leader);
        json.WriteBoolean("is_leader", server.Leads);
        json.WriteNumber("leader_id", ensemble.Leader.Value);
        json.WriteString("leader_ip", member is null ? "" : Host(member.PeerAddress));
    }

    private static void VotingView(Server server, Utf8JsonWriter json)
    {
        json.WriteStartObject("current_config");
        foreach (var member in server.MemberList?.Members ?? [])
        {
            if (member.IsObserver || member.PeerAddress.Length == 0)
                continue;
            var host = Host(member.PeerAddress);
            var ports = member.PeerAddress[(host.Length + 1)..].Split(':');
            json.WriteStartObject($"{member.Id}");
            Address("server_addresses", ports[0]);
            Address("election_addresses", ports[1]);
            json.WriteString("client_address", member.ClientAddress);
            json.WriteString("learner_type", "participant");
            json.WriteEndObject();

            void Address(string name, string port)
            {
                json.WriteStartArray(name);
                json.WriteStringValue($"{host}:{port}");
                json.WriteEndArray();
            }
        }
        json.WriteEndObject();
    }

    private void Statistics(Server server, Utf8JsonWriter json)
    {
        var view = server.Admin;
        var all = server.Admin.Statistics;
        var latency = all.Requests.Summary();
        json.WriteString("version", options.Settings.Version);
        json.WriteBoolean("read_only", view.IsReadOnly);
        json.WriteStartObject("server_stats");
        json.WriteNumber("packets_sent", all.PacketsSent);
        json.WriteNumber("packets_received", all.PacketsReceived);
        Sizes("client_response_stats", all.ResponseSize);
        json.WriteNumber("data_dir_size", view.DiskBytes.Snapshots);
        json.WriteNumber("log_dir_size", view.DiskBytes.Journal);
        json.WriteString("server_state", view.Mode);
        json.WriteString("last_processed_zxid", ListingJson.Text(view.Zxid.Value));
        json.WriteNumber("outstanding_requests", view.OutstandingRequests);
        json.WriteNumber("avg_latency", latency.Average.TotalMilliseconds);
        json.WriteNumber("max_latency", latency.Max.Ticks / TimeSpan.TicksPerMillisecond);
        json.WriteNumber("min_latency", latency.Min.Ticks / TimeSpan.TicksPerMillisecond);
        json.WriteNumber("num_alive_client_connections", view.ConnectionCount);
        json.WriteNumber("uptime", view.Uptime.Ticks / TimeSpan.TicksPerMillisecond);
        json.WriteNumber("auth_failed_count", all.AuthFailures);
        json.WriteEndObject();
        Sizes("client_response", all.ResponseSize);
        if (server.Leads && view.Ensemble is not null)
            Sizes("proposal_stats", all.ProposalSize);
        json.WriteNumber("node_count", view.ZnodeCount + FourLetterWords.RootAliases);

        void Sizes(string name, SizeStatistics sizes)
        {
            json.WriteStartObject(name);
            json.WriteNumber("last_buffer_size", sizes.Last);
            json.WriteNumber("min_buffer_size", sizes.Min);
            json.WriteNumber("max_buffer_size", sizes.Max);
            json.WriteEndObject();
        }
    }

    private static void WatchSummary((int Connections, int Paths, int Watches) watches, Utf8JsonWriter json)
    {
        json.WriteNumber("num_connections", watches.Connections);
        json.WriteNumber("num_paths", watches.Paths);
        json.WriteNumber("num_total_watches", watches.Watches);
    }

    private ListingJson Watches(Server server, Utf8JsonWriter json)
    {
        var listing = new ListingJson(json, options, server);
        server.Admin.ListDataWatches(listing);
        return listing;
    }

    /// <summary>Writes the given value as a JSON number if it parses as one, and otherwise as a string.</summary>
    private static void Value(Utf8JsonWriter json, string name, string value)
    {
        const NumberStyles Number = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint;
        if (decimal.TryParse(value, Number, CultureInfo.InvariantCulture, out var number))
            json.WriteNumber(name, number);
        else
            json.WriteString(name, value);
    }

    private static string Host(string peerAddress) => peerAddress[..peerAddress.LastIndexOf(':', peerAddress.LastIndexOf(':') - 1)];

    private static string SnakeCase(string name) =>
        string.Concat(name.Select(static letter => char.IsUpper(letter) ? $"_{char.ToLowerInvariant(letter)}" : $"{letter}"));
}
