using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Quorate.Kernel.Scans;

namespace Quorate.Hosts.Http;

/// <summary>Routes HTTP requests by URL path to the health checks, metrics, admin commands and web console.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphores have no wait handle, so there is nothing to free.")]
internal sealed class OperatorPages(ServerOptions options, QuorateServer server)
{
    /// <summary>
    /// The readiness error for a server that is not a cluster member. It omits the detailed reason, which contains file names, because
    /// anyone can read the health endpoints.
    /// </summary>
    private const string NotAMember = "The server is not a member of the cluster. Run quorate status for next steps.";
    private const string Failed = "The server has failed. See its log for the cause.";

    private const int RankedSessions = 100, RankedSubtrees = 50;

    private static readonly string[] MonitoringCommands = ["ruok", "monitor", "mntr"];

    private readonly string _commandPath = options.Http!.CommandPath;
    private readonly string[] _monitoringPaths = [.. MonitoringCommands.Select(name => $"{options.Http!.CommandPath}/{name}")];
    private readonly MetricsPage _metrics = new(options, server);
    private readonly AdminCommands _commands = new(options);
    private readonly ZnodePages _znodes = new(options);
    private readonly SemaphoreSlim _turn = new(1);
    private readonly SemaphoreSlim _scanTurn = new(1);   // Scans are slow, so they have their own semaphore and do not delay other pages.

    /// <summary>Returns the page for a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="hasCommands">
    /// Whether the port also serves the admin commands and the web console, not only metrics and health checks.
    /// </param>
    public async Task<Page> Find(HttpRequest request, bool hasCommands)
    {
        var path = request.Path.Value ?? "";
        switch (path)
        {
            case "/metrics":
                return await _metrics.Make(await Ask(MetricsPage.Read, static _ => null));
            case "/livez":
                return await Ask(static _ => Page.Text("alive"), ended => ended ? Ended() : Page.Text("alive"));
            case "/readyz":
                return await Ask(Readiness, ended => ended ? Ended() : Unavailable("The server is starting."));
        }
        // Exempt ruok and mntr from the Host header check. They reveal no more than /metrics and the health checks do, and monitoring
        // systems may reach the server under any host name.
        var isMonitoring = _monitoringPaths.Contains(path);
        if (hasCommands && !isMonitoring && !IsOwnName(request.Host.Host))
            return Page.Text(
                StatusCodes.Status403Forbidden,
                $"{request.Host.Host} is not a known hostname for this server. "
                + "Use its IP address, or add the name to quorate.httpHostNames.");
        var caller = CallerOf(request);
        var gone = request.HttpContext.RequestAborted;
        if (hasCommands && (BrowserPage.Find(path) ?? await FindData(path, request.Query, caller, gone)) is { } page)
            return page;
        if (hasCommands && path.StartsWith(_commandPath, StringComparison.Ordinal))
        {
            var rest = path[_commandPath.Length..];
            if (rest is "" or "/")
                return _commands.List();
            if (rest[0] == '/')
            {
                var name = rest[1..];
                var hostLines = MntrLines.Text;
                Page Run(Server state) => _commands.Run(name, hostLines, state, caller);
                Page Without(bool _) => _commands.NotServing(name);
                return await (isMonitoring ? Ask<Page>(Run, Without) : AskInTurn(Run, Without, gone));
            }
        }
        return Page.Text(
            StatusCodes.Status404NotFound,
            $"Page not found: {path}. "
            + $"This port serves /metrics, /livez{(hasCommands ? $", /readyz and {_commandPath}" : " and /readyz")}.");
    }

    private HttpCaller CallerOf(HttpRequest request)
    {
        var local = request.HttpContext.Connection.LocalIpAddress!;
        return new(options, server.PlainClients, local.IsIPv4MappedToIPv6 ? local.MapToIPv4() : local) { Queries = server.Queries };
    }

    /// <summary>
    /// Returns whether the given Host header is safe from DNS rebinding: it is an IP address, a name without a dot, or one of this server's
    /// configured names. An attacker's website cannot have such a name.
    /// </summary>
    private bool IsOwnName(string host) =>
        !host.Contains('.', StringComparison.Ordinal) || IPAddress.TryParse(host, out _)
        || options.Http!.HostNames.Append(options.Http.Admin?.Host).Append(options.Peers?.Listen.Host)
            .Contains(host, StringComparer.OrdinalIgnoreCase);

    /// <summary>Handles the web console's /api/ endpoints. Returns null if the given path is not one of them.</summary>
    private async Task<Page?> FindData(string path, IQueryCollection query, HttpCaller caller, CancellationToken gone)
    {
        const string Znode = "/api/znode/";
        if (path == "/api/counters")
            return await Ask(state => state.ClientBudget is null ? Readiness(state) : CountersPage.Make(state, caller), Without);
        if (path.StartsWith("/api/", StringComparison.Ordinal) && caller.Refusal(path == "/api/sessions" ? "cons" : null) is { } refusal)
            return Page.Text(StatusCodes.Status403Forbidden, refusal);
        switch (path)
        {
            case "/api/status" when server is { Operators: { } operators, Queries: { } queries }:
                try
                {
                    if (await queries.Ask(caller.RefusalOfMembers) is { } hidden)
                        return Page.Text(StatusCodes.Status403Forbidden, hidden);
                    var status = await operators.Status();
                    if (caller.Refusal("conf") is not null)
                        status = PrivacyRules.WithoutSettings(status);
                    return ZnodePages.Status(status, await queries.Ask(_ => server.Leaders.Records));
                }
                catch (ServerEndedException)
                {
                    return Ended();
                }
            case "/api/ephemerals":
                var ephemerals = new EphemeralScan(SessionOf(query["session"]), query["find"].ToString(), options.Settings.SkipAcl);
                return await ScanInTurn(ephemerals, ephemerals.ToPage);
            case "/api/children":
                var children = new ChildScan(query["path"].ToString(), query["find"].ToString(), options.Settings.SkipAcl);
                return await ScanInTurn(children, children.ToPage);
            case "/api/services":
                var services = new ServiceScan(query["path"], options.Settings.SkipAcl);
                return await ScanInTurn(services, services.ToPage, services.Decode);
            case "/api/sessions":
                var sessions = new SessionScan(OrderOf<SessionOrder>(query), RankedSessions, query["find"].ToString());
                return await ScanInTurn(sessions, () => Page.Json(sessions.Take(), ControlJson.Default.SessionRanking));
            case "/api/subtrees":
                var top = query["path"].ToString();
                var subtrees = new SubtreeScan(top, OrderOf<SubtreeOrder>(query), RankedSubtrees, options.Settings.SkipAcl);
                return await ScanInTurn(subtrees, () => Page.Json(subtrees.Take(), ControlJson.Default.SubtreeRanking));
            case var _ when path.StartsWith(Znode, StringComparison.Ordinal):
                return await AskInTurn(state => IfServed(state, it => _znodes.Znode(it, path[(Znode.Length - 1)..])), Without, gone);
            default:
                return null;
        }

        Page IfServed(Server state, Func<Server, Page> read) => state.ShowsTree ? read(state) : Readiness(state);

        Page Without(bool ended) => ended ? Ended() : Unavailable("The server is starting.");

        Task<Page> ScanInTurn(IScan scan, Func<Page> result, Action? afterPortion = null) => InTurn(_scanTurn, async () =>
        {
            try
            {
                if (server.Queries is { } kernel && await kernel.TryScan(scan, isOfOperator: false, afterPortion, gone))
                    return result();
                return await Ask(state => IfServed(state, static _ => Unavailable("The listing was interrupted. Try again.")), Without);
            }
            catch (ServerEndedException)
            {
                return Ended();
            }
        }, gone);
    }

    private static TOrder OrderOf<TOrder>(IQueryCollection query) where TOrder : struct, Enum =>
        Enum.TryParse(query["by"].ToString(), ignoreCase: true, out TOrder order) ? order : default;

    /// <summary>Parses a session id such as 0x1a. Returns null for null, and <c>SessionId.None</c> for invalid text.</summary>
    private static SessionId? SessionOf(string? text) => text switch
    {
        null => null,
        ['0', 'x', .. var hex] when long.TryParse(hex, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var id) => new(id),
        _ => SessionId.None,
    };

    private Task<Page> AskInTurn(Func<Server, Page> read, Func<bool, Page> without, CancellationToken gone) =>
        InTurn(_turn, () => Ask(read, without), gone);

    /// <summary>
    /// Builds potentially large pages one at a time, so that a health or status request never waits behind several of them on the kernel
    /// thread. Skips the page if its client disconnects while queued.
    /// </summary>
    private static async Task<Page> InTurn(SemaphoreSlim turns, Func<Task<Page>> make, CancellationToken gone)
    {
        var turn = turns.WaitAsync(gone);
        await turn.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (turn.IsCanceled)
            return Unavailable("The client has disconnected.");
        try
        {
            return await make();
        }
        finally
        {
            turns.Release();
        }
    }

    /// <summary>Runs a query against the server on the kernel thread.</summary>
    /// <param name="read">The query.</param>
    /// <param name="without">
    /// Produces the result if the server is not running. Its argument is true if the server has stopped, and false if it has not started
    /// yet.
    /// </param>
    private async Task<T> Ask<T>(Func<Server, T> read, Func<bool, T> without)
    {
        if (server.Queries is not { } queries)
            return without(false);
        try
        {
            return await queries.Ask(read);
        }
        catch (ServerEndedException)
        {
            return without(true);
        }
    }

    /// <summary>Builds the /readyz response: status 200 if clients can use the server, and otherwise 503 with the reason.</summary>
    private Page Readiness(Server state) => state.State switch
    {
        ServerState.Serving when state.IsJoiner => Unavailable(NotAMember),
        ServerState.Serving when server.LacksClientPort => Unavailable("A client port is not open. Run quorate status for details."),
        ServerState.Serving when state is { ServesReads: true, Readiness.WasReady: false } => Unavailable(
            $"The server is not connected to member {string.Join(", ", state.Readiness.UnlinkedVoters)} yet. "
            + "Do not stop any other member."),
        ServerState.Serving when state.RejectsNewClients =>
            Unavailable("The leader is not responding to this server. Check the network between them."),
        ServerState.Serving when state.ServesReads => Page.Text($"ready: {state.Admin.Mode}"),
        ServerState.Recovering => Unavailable("The server is loading its data from disk."),
        ServerState.Serving or ServerState.Looking when state.WritesAreStopped => Unavailable("The cluster was stopped by an export."),
        ServerState.Looking when state.MemberList is null =>
            Unavailable("The server has not joined a cluster yet. It is waiting for the other members."),
        ServerState.Looking when state.MemberList is { } list && list.Members.All(member => member.Id != options.Settings.Id) =>
            Unavailable(NotAMember),
        ServerState.Looking => Unavailable(state.Admin.Missing ?? WhyNotServing(state.Admin.Ensemble)),
        ServerState.Failed => Unavailable(Failed),
        _ => Unavailable("The server is stopping."),
    };

    private string WhyNotServing(EnsembleStatus? ensemble) =>
        ensemble is not { Leader: var leader } ? "The server is starting."
        : leader == default || leader == options.Settings.Id ? "There is no leader."
        : $"The server is catching up with the leader, member {leader}.";

    private Page Ended() => Unavailable(server.Failure is null ? "The server has stopped." : Failed);

    private static Page Unavailable(string reason) => Page.Text(StatusCodes.Status503ServiceUnavailable, reason);
}
