namespace Quorate.Hosts.Tcp;

/// <summary>The log messages of the host.</summary>
internal static partial class HostLog
{
    [LoggerMessage(1, LogLevel.Information, "Listening for clients on {Address}.")]
    public static partial void Listening(ILogger log, string address);

    [LoggerMessage(2, LogLevel.Information, "Closed the connection from {Client}: {Fault}.")]
    public static partial void ClientRefused(ILogger log, EndPoint client, string fault);

    [LoggerMessage(3, LogLevel.Warning,
        "Closed the connection from {Client}: it is not reading its input, and {Unsent} bytes are unsent (quorate.maxClientBytes).")]
    public static partial void SlowReader(ILogger log, EndPoint client, long unsent);

    [LoggerMessage(4, LogLevel.Warning, "Rejected a connection from {Client}: {Reason}.")]
    public static partial void ConnectionRefused(ILogger log, EndPoint client, string reason);

    [LoggerMessage(5, LogLevel.Warning, "Could not accept a connection on {Address}: {Problem}")]
    public static partial void AcceptFailed(ILogger log, string address, string problem);

    [LoggerMessage(6, LogLevel.Warning, "Flushing {File} took {Milliseconds} ms. Slow flushes delay writes. Check the disk.")]
    public static partial void SlowFlush(ILogger log, string file, long milliseconds);

    [LoggerMessage(7, LogLevel.Error, "{File} could not be {Action}: {Problem}")]
    public static partial void DiskTrouble(ILogger log, string file, string action, string problem);

    [LoggerMessage(
        90, LogLevel.Warning,
        "After a failed write, Linux may refuse to read intact files. Before you restore or replace {Directory}, "
        + "unmount the file system and mount it again.")]
    public static partial void RemountFirst(ILogger log, string directory);

    [LoggerMessage(8, LogLevel.Critical, "The kernel failed. No unfinished write was acknowledged.")]
    public static partial void KernelFailed(ILogger log, Exception exception);

    [LoggerMessage(9, LogLevel.Critical, "The server cannot continue: {Failure}")]
    public static partial void Failed(ILogger log, string failure);

    [LoggerMessage(10, LogLevel.Information, "Stopping: accepting no new connections; finishing in-flight requests.")]
    public static partial void Stopping(ILogger log);

    [LoggerMessage(11, LogLevel.Information,
        "Stopped. Longest kernel step {LongestStep:F1} ms, longest garbage collection pause {LongestPause:F1} ms.")]
    public static partial void Stopped(ILogger log, double longestStep, double longestPause);

    [LoggerMessage(12, LogLevel.Error, "The server did not stop within {Seconds} s; forcing shutdown. No acknowledged write is lost.")]
    public static partial void CutOff(ILogger log, double seconds);

    [LoggerMessage(13, LogLevel.Error, "The connection from {Client} was closed because of an internal error.")]
    public static partial void ConnectionBroke(ILogger log, Exception exception, EndPoint client);

    [LoggerMessage(EventId = 14, Message = "{Note}")]
    public static partial void Message(ILogger log, LogLevel level, string note);

    [LoggerMessage(15, LogLevel.Information, "Listening for other members on {Address}.")]
    public static partial void PeersExpected(ILogger log, string address);

    [LoggerMessage(16, LogLevel.Information, "Connected to member {Member} at {Address}.")]
    public static partial void PeerLinked(ILogger log, ServerId member, string address);

    [LoggerMessage(EventId = 17, Message = "Disconnected from member {Member} at {Address}: {Reason}.")]
    public static partial void PeerLinkEnded(ILogger log, LogLevel level, ServerId member, string address, string reason);

    [LoggerMessage(18, LogLevel.Warning, "Rejected a peer connection from {Caller}: {Reason}.")]
    public static partial void CallerRefused(ILogger log, string caller, string reason);

    [LoggerMessage(19, LogLevel.Information, "Cannot reach member {Member} at {Address}: {Reason}. Retrying.")]
    public static partial void PeerUnreached(ILogger log, ServerId member, string address, string reason);

    [LoggerMessage(20, LogLevel.Warning, "Cannot connect to member {Member} at {Address}: {Reason}.")]
    public static partial void PeerRefused(ILogger log, ServerId member, string address, string reason);

    [LoggerMessage(21, LogLevel.Error, "The peer connection to {Address} was closed because of an internal error.")]
    public static partial void PeerBroke(ILogger log, Exception exception, string address);

    [LoggerMessage(EventId = 22, Level = LogLevel.Warning, Message = "{Reason}")]
    public static partial void NoControl(ILogger log, string reason);

    [LoggerMessage(23, LogLevel.Information, "Creating a backup at an operator's request.")]
    public static partial void BackupBegun(ILogger log);

    [LoggerMessage(24, LogLevel.Error, "{Problem} The server will retry. In the meantime it listens on {Previous}.")]
    public static partial void PortNotMoved(ILogger log, string problem, string previous);

    [LoggerMessage(25, LogLevel.Information,
        "Closed port {Previous}: a reconfig replaced it with {Current}. Existing connections stay open.")]
    public static partial void PortMoved(ILogger log, string previous, string current);

    [LoggerMessage(26, LogLevel.Warning,
        "Member {Member} is connected, but cannot be reached at its address {Address}: {Reason}. If the existing connection drops, "
        + "the member may stay disconnected. Run quorate status.")]
    public static partial void AddressUnreached(ILogger log, ServerId member, string address, string reason);

    [LoggerMessage(EventId = 27, Message = "Suppressed {Count} more connection messages within {Seconds} s.")]
    public static partial void LinesOmitted(ILogger log, LogLevel level, long count, double seconds);

    [LoggerMessage(28, LogLevel.Warning,
        "The process has no file descriptor left for {File}: {Problem} Writes are blocked until one is free. "
        + "Raise the limit (ulimit -n, LimitNOFILE).")]
    public static partial void NoDescriptor(ILogger log, string file, string problem);

    [LoggerMessage(29, LogLevel.Information,
        "Closed the connection from {Client}: the server is shutting down, and {Unsent} bytes are unsent.")]
    public static partial void LeftUnread(ILogger log, EndPoint client, long unsent);

    public const int AuditEvent = 30;

    // SkipEnabledCheck: audit lines are written regardless of the configured log level.
    [LoggerMessage(AuditEvent, LogLevel.Information,
        "audit: session={Session} zxid={Zxid} user={User} client={Client} operation={Operation} znode={Znode} result={Result}",
        SkipEnabledCheck = true)]
    public static partial void Audit(
        ILogger log, string session, string zxid, string user, string client, string operation, string znode, string result);

    [LoggerMessage(31, LogLevel.Information, "{Source}: the files have changed. New connections use the new contents.")]
    public static partial void FilesRead(ILogger log, string source);

    [LoggerMessage(32, LogLevel.Error,
        "{Source}: the files have changed but cannot be used. The previous contents remain in use. {Problem}")]
    public static partial void FilesNotRead(ILogger log, string source, string problem);

    [LoggerMessage(60, LogLevel.Error, "The SASL token from {Client} could not be processed: {Reason}")]
    public static partial void SaslBroke(ILogger log, EndPoint client, string reason);

    [LoggerMessage(61, LogLevel.Information, "Session {Session} connected from {Client} with a timeout of {Timeout} ms.")]
    public static partial void SessionConnected(ILogger log, string session, string client, int timeout);

    [LoggerMessage(62, LogLevel.Information, "Session {Session} is no longer connected from {Client}.")]
    public static partial void SessionDisconnected(ILogger log, string session, string client);

    [LoggerMessage(33, LogLevel.Warning, "{Warning}")]
    public static partial void FileWarning(ILogger log, string warning);
}
