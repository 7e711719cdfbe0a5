namespace Quorate.Hosts.Embedded;

/// <summary>
/// Reports connected servers whose access settings differ from this server's, in the log and as a metric, so that they are noticed even if
/// nobody runs quorate status. It never affects which clients are served, because the settings also differ during a rolling restart.
/// </summary>
internal sealed class AccessAlarm(ServerOptions options, KernelQueries queries, Mailbox<QueuedInput> mailbox, ILogger log)
{
    private readonly Dictionary<string, string> _own = SharedSettings.Of(options, [], []);

    // The last result for each server. It outlives the link, so that a reconnect does not repeat the warning.
    private readonly Dictionary<int, string[]> _logged = [];
    private volatile int _count;

    /// <summary>The number of connected servers whose access settings differed at the last check.</summary>
    public int Count => _count;

    /// <summary>Compares the settings of the connected servers that have reported them, and asks the others for theirs.</summary>
    /// <remarks>One report per link is enough, because these settings change only with a restart.</remarks>
    /// <exception cref="ServerEndedException">The server has ended.</exception>
    public async Task<List<AccessDifference>> Compare()
    {
        List<AccessDifference> compared = [];
        List<byte> unknown = [];
        foreach (var (id, report) in await queries.Ask(static server => server.PeerHosts))
            if (HostReporter.Parse(report)?.Settings is { } settings)
                compared.Add(new(id.Value, SettingRules.CompareAccess(_own, settings)));
            else
                unknown.Add(id.Value);
        if (unknown.Count > 0)
            mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.AskHosts, [.. unknown]));
        return compared;
    }

    /// <summary>Updates the metric, and logs the differences that have appeared or been resolved. Call it from only one thread.</summary>
    public void Update(List<AccessDifference> compared)
    {
        foreach (var (server, settings) in compared)
        {
            if (settings.SequenceEqual(_logged.GetValueOrDefault(server, [])))
                continue;
            _logged[server] = settings;
            var message = Describe(server, settings);
            HostLog.Message(log, settings.Length > 0 ? LogLevel.Warning : LogLevel.Information, message);
        }
        _count = compared.Count(static it => it.Settings.Length > 0);
    }

    private static string Describe(int server, string[] settings)
    {
        if (settings.Length == 0)
            return $"Server {server} and this server now have the same access settings.";
        var names = string.Join("; ", settings.Select(static id => SettingIds.Describe(id).Name));
        return $"Server {server} and this server disagree on {names}. One of them may admit unauthorized clients. "
            + "Unless a rolling restart is in progress, correct the misconfigured server and restart it.";
    }
}
