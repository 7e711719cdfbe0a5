using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel;

/// <summary>Specifies the severity of a log message.</summary>
public enum LogSeverity : byte
{
    /// <summary>Details for debugging.</summary>
    Detail,
    /// <summary>Normal operation.</summary>
    Information,
    /// <summary>A problem that an operator should look at.</summary>
    Warning,
    /// <summary>The server cannot continue or has permanently rejected something.</summary>
    Error,
}

/// <summary>Represents an observer of the server. The kernel never depends on it.</summary>
public interface ITrace
{
    /// <summary>Writes a message to the operator's log. The server does not log individual successful requests.</summary>
    /// <param name="level">The severity.</param>
    /// <param name="subject">The related connection, or 0 for none.</param>
    /// <param name="text">The message. It names what is affected and, for a problem, the remedy.</param>
    void Log(LogSeverity level, ulong subject, string text);

    /// <summary>
    /// Whether the server should call <see cref="Applied"/>. This is opt-in because it requires a state digest after every entry.
    /// </summary>
    internal bool SeesEntries => false;

    /// <summary>Reports a change in this member's role, term or leader.</summary>
    /// <param name="role">The role of this member.</param>
    /// <param name="term">The term.</param>
    /// <param name="leader">The leader known to this member, or the default value if there is none.</param>
    void RoleChanged(Role role, Term term, ServerId leader);

    /// <summary>Whether <see cref="Committed"/> is called.</summary>
    internal bool SeesCommits => false;

    /// <summary>
    /// Reports a committed entry. Called once per entry, in log order. <paramref name="chain"/> is the cumulative checksum of the log up to
    /// and including the entry.
    /// </summary>
    internal void Committed(LogIndex index, Term term, ulong chain) { }

    /// <summary>
    /// Reports that this member has replaced its state with a snapshot taken at the given index. It skips any entries up to that index that
    /// it had not yet applied.
    /// </summary>
    internal void Installed(LogIndex index, Zxid zxid, Digest digest) { }

    /// <summary>
    /// Reports that the uncommitted entries after <paramref name="keep"/> were removed, because they conflict with the leader's log.
    /// </summary>
    internal void Truncated(LogIndex keep) { }

    /// <summary>Reports that the client at the given endpoint has opened or resumed a session on this member.</summary>
    internal void SessionConnected(SessionId session, ReadOnlySpan<byte> endpoint, int timeoutMilliseconds) { }

    /// <summary>
    /// Reports that a session's connection has closed. Not called for a client that made no writes and closed its session cleanly.
    /// </summary>
    internal void SessionDisconnected(SessionId session, ReadOnlySpan<byte> endpoint, bool hasWritten) { }

    /// <summary>
    /// Reports that this leader has decided to expire a session because its client has not been heard from within the timeout.
    /// </summary>
    internal void SessionTimedOut(SessionId session) { }

    /// <summary>Reports that this leader is transferring leadership because of the members' configured priorities.</summary>
    internal void HandsOver(ServerId successor) { }

    /// <summary>Reports that this leader is transferring leadership because its connections to other voters have become slow.</summary>
    internal void HandsOverForLinks(ServerId successor) { }

    internal void Applied(in AppliedEntry entry) { }

    /// <summary>Whether <see cref="Requested"/> is called.</summary>
    internal bool SeesRequests => false;

    /// <summary>Reports each attempted write and each denied read by this member's clients.</summary>
    internal void Requested(in AuditedRequest request) { }
}

/// <summary>An applied entry and its result, as seen by one member. Its spans are valid only during the call.</summary>
internal readonly ref struct AppliedEntry
{
    public required LogIndex Index { get; init; }

    /// <summary>The term of the leader that appended the entry.</summary>
    public required Term Term { get; init; }

    /// <summary>The leader's clock when it appended the entry; the source of ctime and mtime.</summary>
    public required WallTime Time { get; init; }

    internal Command Command { get; init; }

    /// <summary>
    /// The command's result code; null if the command was skipped because it reached the log out of order or as a duplicate.
    /// </summary>
    public required ErrorCode? Answer { get; init; }

    /// <summary>The last zxid after the entry.</summary>
    public required Zxid Zxid { get; init; }

    /// <summary>The digest of the state after the entry.</summary>
    public required Digest Digest { get; init; }
}

/// <summary>Represents a trace that does nothing.</summary>
public sealed class NullTrace : ITrace
{
    /// <summary>The shared instance.</summary>
    public static readonly NullTrace Instance = new();

    private NullTrace() { }

    /// <inheritdoc/>
    public void Log(LogSeverity level, ulong subject, string text) { }

    /// <inheritdoc/>
    public void RoleChanged(Role role, Term term, ServerId leader) { }
}
