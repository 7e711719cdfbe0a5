namespace Quorate;

/// <summary>
/// Base class of the errors that the service or the client reports. Unless the error is an <see cref="UnknownOutcomeException"/>, the
/// request changed nothing.
/// </summary>
public class ZooException : Exception
{
    /// <summary>Creates an exception for an error code.</summary>
    public ZooException(ErrorCode code, OpCode operation, string? path, string message, Exception? cause = null)
        : base(message, cause) => (Code, Operation, Path) = (code, operation, path);

    /// <summary>ZooKeeper's error code.</summary>
    public ErrorCode Code { get; }

    /// <summary>The operation that failed.</summary>
    public OpCode Operation { get; }

    /// <summary>The path of the znode, as the caller gave it; null if the operation has none.</summary>
    public string? Path { get; }

    /// <summary>
    /// Whether the same request can be repeated safely and may then succeed: it changed nothing, and the cause is temporary. A retry policy
    /// needs no other condition.
    /// </summary>
    public virtual bool IsTransient => false;

    /// <summary>Whether the request timeout is the cause.</summary>
    internal bool IsTimeout { get; init; }
}

/// <summary>The znode, or the parent of a znode to be created, does not exist.</summary>
public sealed class NoNodeException(OpCode operation, string? path) : ZooException(ErrorCode.NoNode, operation, path, operation switch
{
    OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl =>
        $"{path} cannot be created: its parent does not exist.",
    _ => $"{path} does not exist.",
});

/// <summary>The znode exists already.</summary>
public sealed class NodeExistsException : ZooException
{
    /// <summary>Creates the exception for a path.</summary>
    public NodeExistsException(OpCode operation, string? path)
        : this(operation, path, isSequential: false) { }

    internal NodeExistsException(OpCode operation, string? path, bool isSequential)
        : base(ErrorCode.NodeExists, operation, path, isSequential
            ? $"{path} with the next sequence number exists already. The counter of a parent stops at 2147483647. "
                + "Give each znode a prefix of its own, or delete the parent and create it again."
            : $"{path} exists already.")
    { }
}

/// <summary>The znode has another version than expected: another client has changed it.</summary>
public sealed class BadVersionException(OpCode operation, string? path)
    : ZooException(ErrorCode.BadVersion, operation, path, $"{path} has another version than expected: another client has changed it.");

/// <summary>The znode has children, so it cannot be deleted.</summary>
public sealed class NotEmptyException(OpCode operation, string? path)
    : ZooException(ErrorCode.NotEmpty, operation, path, $"{path} has children and cannot be deleted.");

/// <summary>The parent is ephemeral. Ephemeral znodes cannot have children.</summary>
public sealed class NoChildrenForEphemeralsException(OpCode operation, string? path) : ZooException(
    ErrorCode.NoChildrenForEphemerals, operation, path,
    $"{path} cannot be created: its parent is ephemeral, and ephemeral znodes cannot have children.");

/// <summary>The access control list of the znode does not permit the operation to this session.</summary>
public sealed class NoAuthException(OpCode operation, string? path) : ZooException(
    ErrorCode.NoAuth, operation, path,
    $"{operation} of {path} is not permitted for the identities of this session (AddAuthAsync adds an identity).");

/// <summary>The given access control list is invalid.</summary>
public sealed class InvalidAclException(OpCode operation, string? path) : ZooException(
    ErrorCode.InvalidAcl, operation, path,
    $"The access control list for {path} is not valid: it is empty, or the id of an entry does not fit its scheme.");

/// <summary>A hard quota or a limit of the server would be exceeded.</summary>
public sealed class QuotaExceededException(OpCode operation, string? path)
    : ZooException(ErrorCode.QuotaExceeded, operation, path, $"{operation} of {path} would exceed a quota, or a limit of the server.");

/// <summary>The watch does not exist.</summary>
public sealed class NoWatcherException(OpCode operation, string? path)
    : ZooException(ErrorCode.NoWatcher, operation, path, $"This session has no such watch on {path}.");

/// <summary>The server rejected a credential. The session has ended.</summary>
public sealed class AuthFailedException(OpCode operation, string? path) : ZooException(ErrorCode.AuthFailed, operation, path,
    "The server rejected a credential (AddAuthAsync): it does not know the scheme, or does not accept the credential. " +
    "The session is closed. Check the scheme, the user and the password.");

/// <summary>The session has ended. Its ephemeral znodes are deleted. A <see cref="QuorateConnection"/> opens the next one.</summary>
public sealed class SessionExpiredException(OpCode operation, string? path, string reason)
    : ZooException(ErrorCode.SessionExpired, operation, path, reason);

/// <summary>The client or the server has too many outstanding requests. The request was not carried out.</summary>
public sealed class TooManyRequestsException(OpCode operation, string? path, string bound)
    : ZooException(ErrorCode.ThrottledOp, operation, path, $"{ClientErrors.Describe(operation, path)} was not carried out: {bound}.")
{
    /// <inheritdoc/>
    public override bool IsTransient => true;
}

/// <summary>The request is longer than the servers accept. It was not sent, and the connection is kept.</summary>
public sealed class RequestTooLongException(OpCode operation, string? path, int length, int most) : ZooException(
    ErrorCode.BadArguments, operation, path,
    $"{ClientErrors.Describe(operation, path)} was not sent: it has {length} bytes, and {most} are allowed " +
    "(ZooClientOptions.MaxRequestBytes, which must equal jute.maxbuffer of the servers).");

/// <summary>
/// The members of the ensemble were not changed: reconfig is disabled, another reconfig is in progress, or a new member is not connected or
/// not up to date.
/// </summary>
public sealed class ReconfigRefusedException(ErrorCode code)
    : ZooException(code, OpCode.Reconfig, null, "The members were not changed: " + code switch
    {
        ErrorCode.ReconfigDisabled => "reconfig is disabled on the servers (reconfigEnabled=true enables it).",
        ErrorCode.ReconfigInProgress => "another change is in progress. Try again when it has finished.",
        _ => "a majority of the new members is not connected and up to date. Start the joining members first.",
    })
{
    /// <inheritdoc/>
    public override bool IsTransient => Code == ErrorCode.ReconfigInProgress;
}

/// <summary>
/// There was no connection, it was lost, or the request timed out. The request has changed nothing, and will not. The session may still be
/// alive; the client continues to reconnect.
/// </summary>
public sealed class ConnectionLossException(OpCode operation, string? path, string message)
    : ZooException(ErrorCode.ConnectionLoss, operation, path, message)
{
    /// <inheritdoc/>
    public override bool IsTransient => true;
}

/// <summary>
/// A write was sent, but there was no valid reply in time. It may have been carried out, or may still be until the session has the reply to
/// a later request. Read the data before you repeat the write, or it may be carried out twice.
/// </summary>
/// <remarks>Not derived from <see cref="ConnectionLossException"/>, so that a retry policy for that does not repeat the write.</remarks>
public sealed class UnknownOutcomeException : ZooException
{
    /// <summary>Creates the exception for a connection that was lost before the reply.</summary>
    public UnknownOutcomeException(OpCode operation, string? path)
        : this(
            ErrorCode.ConnectionLoss, operation, path,
            $"The connection broke while {ClientErrors.Describe(operation, path)} was under way")
    { }

    internal UnknownOutcomeException(ErrorCode code, OpCode operation, string? path, string reason, Exception? cause = null)
        : base(code, operation, path, $"{reason}: it may or may not have been carried out.", cause) { }
}
