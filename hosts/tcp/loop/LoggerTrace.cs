namespace Quorate.Hosts.Tcp;

/// <summary>Writes the kernel's trace to the log.</summary>
/// <param name="log">The log for messages about the server.</param>
/// <param name="clientLog">The log for messages about a single connection. Clients cause these, so their rate is limited.</param>
/// <param name="leaders">Keeps the latest leaders.</param>
/// <param name="audit">The position of the audit log, if the requests of clients are to be logged; otherwise null.</param>
internal sealed class LoggerTrace(ILogger log, ILogger clientLog, LeaderHistory leaders, AuditCursor? audit) : ITrace
{
    private const int SessionLines = 600;

    // A separate rate limit, so that routine session messages cannot suppress warnings. The long interval allows for a whole fleet
    // connecting simultaneously.
    private readonly RateLimitedLogger _sessionLog = new(log, SessionLines, TimeSpan.FromMinutes(1));

    // Disconnects of sessions that have written get their own rate limit, so that read-only sessions cannot crowd them out. A znode's
    // history names the sessions that wrote it, and these log lines map those sessions to client addresses.
    private readonly RateLimitedLogger _writerLog = new(log, SessionLines, TimeSpan.FromMinutes(1));

    public bool SeesRequests => audit is not null;

    public void Log(LogSeverity level, ulong subject, string text)
    {
        var logLevel = LevelOf(level);
        HostLog.Message(subject == 0 ? log : clientLog, logLevel, text);
    }

    // Nothing to log here: the kernel logs its own message for anything that an operator should know.
    public void RoleChanged(Role role, Term term, ServerId leader) => leaders.Add(term, leader);

    public void SessionConnected(SessionId session, ReadOnlySpan<byte> endpoint, int timeoutMilliseconds)
    {
        var id = session.ToString();
        var client = Encoding.UTF8.GetString(endpoint);
        HostLog.SessionConnected(_sessionLog, id, client, timeoutMilliseconds);
    }

    public void SessionDisconnected(SessionId session, ReadOnlySpan<byte> endpoint, bool hasWritten)
    {
        var id = session.ToString();
        var client = Encoding.UTF8.GetString(endpoint);
        var limited = hasWritten ? _writerLog : _sessionLog;
        HostLog.SessionDisconnected(limited, id, client);
    }

    public void Requested(in AuditedRequest request)
    {
        if (!audit!.TryAdvance(request))
            return;
        HostLog.Audit(log, request.Session.ToString(), request.Zxid.ToString(), AuditLine.UserOf(request),
            AuditLine.ClientOf(request), AuditLine.OperationOf(request), AuditLine.PathOf(request), AuditLine.ResultOf(request));
    }

    private static LogLevel LevelOf(LogSeverity level) => level switch
    {
        LogSeverity.Detail => LogLevel.Debug,
        LogSeverity.Information => LogLevel.Information,
        LogSeverity.Warning => LogLevel.Warning,
        _ => LogLevel.Error,
    };
}
