namespace Quorate;

/// <summary>
/// The base class for errors reported by the service or the client. Unless the error is an <see cref="UnknownOutcomeException"/>, the
/// request had no effect.
/// </summary>
public class QuorateException : Exception
{
    /// <summary>Initializes a new instance of the <see cref="QuorateException"/> class with the specified error code.</summary>
    public QuorateException(ErrorCode code, OpCode operation, string? path, string message, Exception? cause = null)
        : base(message, cause) => (Code, Operation, Path) = (code, operation, path);

    /// <summary>Gets the ZooKeeper error code.</summary>
    public ErrorCode Code { get; }

    /// <summary>Gets the operation that failed.</summary>
    public OpCode Operation { get; }

    /// <summary>Gets the znode path as specified by the caller, or <see langword="null"/> if the operation has no path.</summary>
    public string? Path { get; }

    /// <summary>
    /// Gets a value indicating whether the request is safe to retry and may then succeed: it had no effect, and the cause is temporary.
    /// This is the only condition that a retry policy needs to check.
    /// </summary>
    public virtual bool IsTransient => false;

    /// <summary>Whether the request timeout is the cause.</summary>
    internal bool IsTimeout { get; init; }
}

/// <summary>The exception that is thrown when a znode, or the parent of a znode being created, does not exist.</summary>
public sealed class NoNodeException(OpCode operation, string? path) : QuorateException(ErrorCode.NoNode, operation, path, operation switch
{
    OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl =>
        $"{path} cannot be created: its parent does not exist.",
    _ => $"{path} does not exist.",
});

/// <summary>The exception that is thrown when a znode already exists.</summary>
public sealed class NodeExistsException : QuorateException
{
    /// <summary>Initializes a new instance of the <see cref="NodeExistsException"/> class with the specified path.</summary>
    public NodeExistsException(OpCode operation, string? path)
        : this(operation, path, isSequential: false) { }

    internal NodeExistsException(OpCode operation, string? path, bool isSequential)
        : base(ErrorCode.NodeExists, operation, path, isSequential
            ? $"{path} with the next sequence number already exists. A parent's counter stops at 2147483647. "
                + "Give each znode its own prefix, or delete and recreate the parent."
            : $"{path} already exists.")
    { }
}

/// <summary>The exception that is thrown when a znode is not at the expected version because another client modified it.</summary>
public sealed class BadVersionException(OpCode operation, string? path)
    : QuorateException(ErrorCode.BadVersion, operation, path, $"{path} is not at the expected version: another client changed it.");

/// <summary>The exception that is thrown when a znode cannot be deleted because it has children.</summary>
public sealed class NotEmptyException(OpCode operation, string? path)
    : QuorateException(ErrorCode.NotEmpty, operation, path, $"{path} has children and cannot be deleted.");

/// <summary>The exception that is thrown when an attempt is made to create a child of an ephemeral znode.</summary>
public sealed class NoChildrenForEphemeralsException(OpCode operation, string? path) : QuorateException(
    ErrorCode.NoChildrenForEphemerals, operation, path,
    $"{path} cannot be created: its parent is ephemeral, and ephemeral znodes cannot have children.");

/// <summary>The exception that is thrown when a znode's access control list does not allow this session to perform the operation.</summary>
public sealed class NoAuthException(OpCode operation, string? path) : QuorateException(
    ErrorCode.NoAuth, operation, path,
    $"{operation} on {path} is not permitted for this session's identities (QuorateOptions.Credential adds an identity).");

/// <summary>The exception that is thrown when an access control list is invalid.</summary>
public sealed class InvalidAclException(OpCode operation, string? path) : QuorateException(
    ErrorCode.InvalidAcl, operation, path,
    $"The access control list for {path} is invalid: it is empty, an entry's id does not match its scheme, or it grants access to the " +
    "creator (auth), and the session has no identity.");

/// <summary>The exception that is thrown when an operation would exceed a hard quota or a server limit.</summary>
public sealed class QuotaExceededException(OpCode operation, string? path)
    : QuorateException(ErrorCode.QuotaExceeded, operation, path, $"{operation} on {path} would exceed a quota or a server limit.");

/// <summary>The exception that is thrown when a watch does not exist.</summary>
public sealed class NoWatcherException(OpCode operation, string? path)
    : QuorateException(ErrorCode.NoWatcher, operation, path, $"This session has no such watch on {path}.");

/// <summary>The exception that is thrown when the server rejects a credential. The session is no longer usable.</summary>
public sealed class AuthFailedException(OpCode operation, string? path) : QuorateException(ErrorCode.AuthFailed, operation, path,
    "The server rejected a credential: it does not recognize the scheme, or does not accept the credential. " +
    "The session is closed. Check the scheme, the user and the password.");

/// <summary>
/// The exception that is thrown when the session has expired or been closed. Its ephemeral znodes are deleted. A
/// <see cref="QuorateConnection"/> opens a new session automatically.
/// </summary>
public sealed class SessionExpiredException(OpCode operation, string? path, string reason)
    : QuorateException(ErrorCode.SessionExpired, operation, path, reason);

/// <summary>
/// The exception that is thrown when the client or server has too many outstanding requests. The request was not executed.
/// </summary>
public sealed class TooManyRequestsException(OpCode operation, string? path, string bound)
    : QuorateException(ErrorCode.ThrottledOp, operation, path, $"{ClientErrors.Describe(operation, path)} was not executed: {bound}.")
{
    /// <inheritdoc/>
    public override bool IsTransient => true;
}

/// <summary>
/// The exception that is thrown when a request exceeds the servers' size limit. The request was not sent, and the connection stays open.
/// </summary>
public sealed class RequestTooLongException(OpCode operation, string? path, int length, int most) : QuorateException(
    ErrorCode.BadArguments, operation, path,
    $"{ClientErrors.Describe(operation, path)} was not sent: it is {length} bytes, but the limit is {most} " +
    "(QuorateOptions.MaxRequestBytes, which must equal the servers' jute.maxbuffer).");

/// <summary>
/// The exception that is thrown when a membership change is rejected because reconfiguration is disabled or already in progress, or a new
/// member is not connected or has not caught up.
/// </summary>
public sealed class ReconfigRejectedException(ErrorCode code)
    : QuorateException(code, OpCode.Reconfig, null, "The membership was not changed: " + code switch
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
/// The exception that is thrown when the connection is unavailable or lost, or a request times out. The request has not taken effect and
/// never will. The session may still be alive, and the client keeps trying to reconnect.
/// </summary>
public sealed class ConnectionLossException(OpCode operation, string? path, string message)
    : QuorateException(ErrorCode.ConnectionLoss, operation, path, message)
{
    /// <inheritdoc/>
    public override bool IsTransient => true;
}

/// <summary>
/// The exception that is thrown when a write was sent but no valid reply arrived in time. The write may have been applied, and can still be
/// applied until the session receives a reply to a later request. Read the data before retrying, or the write may be applied twice.
/// </summary>
/// <remarks>
/// This class does not derive from <see cref="ConnectionLossException"/>, so a policy that retries on connection loss does not retry the
/// write.
/// </remarks>
public sealed class UnknownOutcomeException : QuorateException
{
    /// <summary>
    /// Initializes a new instance of the <see cref="UnknownOutcomeException"/> class for a connection that was lost before the reply
    /// arrived.
    /// </summary>
    public UnknownOutcomeException(OpCode operation, string? path)
        : this(
            ErrorCode.ConnectionLoss, operation, path,
            $"The connection was lost while {ClientErrors.Describe(operation, path)} was in flight")
    { }

    internal UnknownOutcomeException(ErrorCode code, OpCode operation, string? path, string reason, Exception? cause = null)
        : base(code, operation, path, $"{reason}: it may or may not have been executed.", cause) { }
}
