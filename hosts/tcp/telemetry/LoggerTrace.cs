using System.Globalization;
using Microsoft.Extensions.Logging;

namespace Quorate.Hosts.Tcp;

/// <summary>Writes the kernel's trace to the log.</summary>
/// <param name="log">The log for messages about the server.</param>
/// <param name="clientLog">The log for messages about a single connection. Clients cause these, so their rate is limited.</param>
/// <param name="leaders">Keeps the latest leaders.</param>
/// <param name="auditFolder">The data folder, if the requests of clients are to be logged; otherwise null.</param>
internal sealed class LoggerTrace(ILogger log, ILogger clientLog, LeaderHistory leaders, string? auditFolder) : ITrace
{
    /// <summary>The file with the zxid of the last write that was logged before a stop.</summary>
    private const string AuditedName = "quorate.journal-audited";

    private readonly long _auditedBefore = auditFolder is null ? 0 : ReadAudited(Path.Combine(auditFolder, AuditedName));
    private long _audited;

    public bool SeesRequests => auditFolder is not null;

    public void Note(NoteLevel level, ulong subject, string text)
    {
        var logLevel = LevelOf(level);
        HostLog.Note(subject == 0 ? log : clientLog, logLevel, text);
    }

    // The kernel also writes a text for everything that an operator should know.
    public void RoleChanged(Role role, Term term, ServerId leader) => leaders.Add(term, leader);

    public void Requested(in AuditedRequest request)
    {
        // A member applies the entries behind its last snapshot again after a restart.
        if (request.Endpoint.IsEmpty && request.Zxid != Zxid.Zero && request.Zxid.Value <= _auditedBefore)
            return;
        _audited = Math.Max(_audited, request.Zxid.Value);
        HostLog.Audit(log, AuditLine.Hex(request.Session.Value), AuditLine.Hex(request.Zxid.Value), AuditLine.UserOf(request),
            AuditLine.ClientOf(request), AuditLine.OperationOf(request), AuditLine.PathOf(request), AuditLine.ResultOf(request));
    }

    /// <summary>Tells the next start which writes have their lines. Call it after the kernel has ended.</summary>
    public void SaveAudited()
    {
        try
        {
            if (_audited > _auditedBefore)
                FileSync.WriteText(Path.Combine(auditFolder!, AuditedName), _audited.ToString(CultureInfo.InvariantCulture));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            HostLog.Note(log, LogLevel.Warning, $"The next start may repeat the last lines of the audit log: {e.Message}");
        }
    }

    private static long ReadAudited(string path) =>
        File.Exists(path) && long.TryParse(File.ReadAllText(path), CultureInfo.InvariantCulture, out var zxid) ? zxid : 0;

    private static LogLevel LevelOf(NoteLevel level) => level switch
    {
        NoteLevel.Detail => LogLevel.Debug,
        NoteLevel.Information => LogLevel.Information,
        NoteLevel.Warning => LogLevel.Warning,
        _ => LogLevel.Error,
    };
}
