namespace Quorate;

/// <summary>Log messages about an application's connection.</summary>
internal static partial class ConnectionLog
{
    public static void Attach(QuorateConnection connection, ILogger logger)
    {
        var last = SessionState.Connecting;
        connection.StateChanged += state =>
        {
            // Log only actual changes. A new session's first state can be reported twice: by the session and by the QuorateConnection.
            if (Interlocked.Exchange(ref last, state) != state)
                LogState(logger, state, connection.Current);
        };
        connection.AttemptFailed += problem => Failed(logger, problem.Message);
        connection.WarningLog = warning => RecipeWarning(logger, warning);
    }

    public static void Attach(ServiceRegistry registry, ILogger logger)
    {
        registry.CacheFailed = message => CacheFailed(logger, message);
        registry.EntryUnreadable = (path, reason) => EntryUnreadable(logger, path, reason);
    }

    /// <summary>Logs an exception from an application callback. Never throws, because that would crash the application.</summary>
    public static void CallbackFailed(ILogger logger, Exception problem)
    {
        try
        {
            Threw(logger, problem);
        }
        catch (Exception)
        {
            // The logger itself threw, so there is nowhere left to report the error.
        }
    }

    private static void LogState(ILogger logger, SessionState state, QuorateSession? current)
    {
        var session = current?.Id ?? SessionId.None;
        switch (state)
        {
            case SessionState.Connected:
                Connected(logger, session, current?.SessionTimeout.TotalSeconds ?? 0);
                break;
            case SessionState.Suspended:
                Suspended(logger, session);
                break;
            case SessionState.Expired:
                Expired(logger, session);
                break;
            case SessionState.AuthFailed:
                AuthFailed(logger, session);
                break;
            case SessionState.Closed:
                Closed(logger, session);
                break;
        }
    }

    [LoggerMessage(
        1, LogLevel.Information, "Connected to Quorate. Session {Session} can survive {Seconds:0.#} s without a connection.")]
    private static partial void Connected(ILogger logger, SessionId session, double seconds);

    [LoggerMessage(2, LogLevel.Warning, "The connection to Quorate was lost. Session {Session} may still be alive; reconnecting.")]
    private static partial void Suspended(ILogger logger, SessionId session);

    [LoggerMessage(3, LogLevel.Warning, "Session {Session} has expired, and its ephemeral znodes are deleted. Opening a new session.")]
    private static partial void Expired(ILogger logger, SessionId session);

    [LoggerMessage(4, LogLevel.Error, "The server rejected the credential for session {Session}. Check QuorateClient:Credential.")]
    private static partial void AuthFailed(ILogger logger, SessionId session);

    [LoggerMessage(5, LogLevel.Information, "Session {Session} is closed.")]
    private static partial void Closed(ILogger logger, SessionId session);

    [LoggerMessage(6, LogLevel.Warning, "Cannot open a session with Quorate; retrying. {Reason}")]
    private static partial void Failed(ILogger logger, string reason);

    [LoggerMessage(7, LogLevel.Error, "A Quorate connection callback threw an exception. The client keeps running.")]
    private static partial void Threw(ILogger logger, Exception problem);

    [LoggerMessage(15, LogLevel.Warning, "Ignoring the instance {Path}. {Reason} Check its application and QuorateClient:ServicesLayout.")]
    private static partial void EntryUnreadable(ILogger logger, string path, string reason);

    [LoggerMessage(8, LogLevel.Warning, "{Problem}")]
    private static partial void CacheFailed(ILogger logger, string problem);

    [LoggerMessage(9, LogLevel.Warning, "{Warning}")]
    private static partial void RecipeWarning(ILogger logger, string warning);
}
