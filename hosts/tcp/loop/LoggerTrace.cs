namespace Quorate.Hosts.Tcp;

/// <summary>Writes the kernel's trace to the log.</summary>
/// <param name="log">The log for messages about the server.</param>
/// <param name="clientLog">The log for messages about a single connection. Clients cause these, so their rate is limited.</param>
/// <param name="leaders">Keeps the latest leaders.</param>
/// <param name="audit">The position of the audit log, if the requests of clients are to be logged; otherwise null.</param>
internal sealed class LoggerTrace(ILogger log, ILogger clientLog, LeaderHistory leaders, AuditCursor? audit) : ITrace
{
    public bool SeesRequests => audit is not null;

    public void Note(NoteLevel level, ulong subject, string text)
    {
        var logLevel = LevelOf(level);
        HostLog.Note(subject == 0 ? log : clientLog, logLevel, text);
    }

    // The kernel also writes a text for everything that an operator should know.
    public void RoleChanged(Role role, Term term, ServerId leader) => leaders.Add(term, leader);

    public void Requested(in AuditedRequest request)
    {
        if (!audit!.TryAdvance(request))
            return;
        HostLog.Audit(log, request.Session.ToString(), request.Zxid.ToString(), AuditLine.UserOf(request),
            AuditLine.ClientOf(request), AuditLine.OperationOf(request), AuditLine.PathOf(request), AuditLine.ResultOf(request));
    }

    private static LogLevel LevelOf(NoteLevel level) => level switch
    {
        NoteLevel.Detail => LogLevel.Debug,
        NoteLevel.Information => LogLevel.Information,
        NoteLevel.Warning => LogLevel.Warning,
        _ => LogLevel.Error,
    };
}
