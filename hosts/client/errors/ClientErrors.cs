namespace Quorate;

/// <summary>Converts error codes, outcomes and faults to exceptions and texts.</summary>
internal static class ClientErrors
{
    /// <summary>Describes a request for an error message.</summary>
    public static string Describe(OpCode op, string? path) => path is null ? op.ToString() : $"{op} on {path}";

    /// <summary>Creates the exception for an error that a server returned.</summary>
    public static QuorateException Of(ErrorCode error, OpCode op, string? path, bool isSequential = false) => error switch
    {
        ErrorCode.NoNode => new NoNodeException(op, path),
        ErrorCode.NodeExists => new NodeExistsException(op, path, isSequential),
        ErrorCode.BadVersion => new BadVersionException(op, path),
        ErrorCode.NotEmpty => new NotEmptyException(op, path),
        ErrorCode.NoChildrenForEphemerals => new NoChildrenForEphemeralsException(op, path),
        ErrorCode.NoAuth => new NoAuthException(op, path),
        ErrorCode.InvalidAcl => new InvalidAclException(op, path),
        ErrorCode.QuotaExceeded => new QuotaExceededException(op, path),
        ErrorCode.NoWatcher => new NoWatcherException(op, path),
        ErrorCode.AuthFailed => new AuthFailedException(op, path),
        ErrorCode.SessionExpired => new SessionExpiredException(op, path, "The session has expired. Continue in a new session."),
        ErrorCode.ThrottledOp => new TooManyRequestsException(op, path, "the server is overloaded and did not execute it"),
        ErrorCode.ReconfigDisabled or ErrorCode.ReconfigInProgress or ErrorCode.NewConfigNoQuorum => new ReconfigRejectedException(error),
        ErrorCode.SessionClosedRequireSaslAuth => new(error, op, path,
            $"{Describe(op, path)} was rejected: the servers require authentication ({error}). Configure a password or a certificate."),
        ErrorCode.Unimplemented => new(error, op, path, $"The server does not support {op}, or has it disabled."),
        ErrorCode.BadArguments => new(error, op, path, $"{Describe(op, path)} was rejected: an argument is invalid (BadArguments)."),
        ErrorCode.MarshallingError =>
            new(error, op, path, $"{Describe(op, path)} was rejected: the server does not recognize this request, "
                + "or it exceeds the leader's jute.maxbuffer or quorate.maxMultiOperations (MarshallingError)."),
        ErrorCode.SystemError or ErrorCode.DataInconsistency or ErrorCode.OperationTimeout when Operations.Changes(op) =>
            new UnknownOutcomeException(error, op, path, $"The server failed during {Describe(op, path)} ({error})"),
        ErrorCode.SystemError when op is OpCode.GetChildren or OpCode.GetChildren2 or OpCode.GetEphemerals => new(error, op, path,
            $"{Describe(op, path)} failed: the list is too large for the server ({error}). Delete some of the znodes, or raise "
            + "quorate.maxListBytes and quorate.maxClientBytes on the servers."),
        ErrorCode.SystemError => new(error, op, path,
            $"{Describe(op, path)} failed: the server may have no memory left for the reply or the watch ({error}). "
            + "Its log names the limit."),
        _ => new(error, op, path, $"{Describe(op, path)} failed: {error}."),
    };

    /// <summary>Creates the exception for a create without an ACL in a private chroot whose ACL cannot be used.</summary>
    public static QuorateException NoDefaultAcl(string path, string source, string obstacle) => new(
        ErrorCode.InvalidAcl, OpCode.Create, path,
        $"{path} was not created. It cannot inherit the ACL of {source}: {obstacle}. Set QuorateOptions.DefaultAcl, or --acl "
        + "for a command. auth::cdrwa admits only this client's identity.");

    /// <summary>Creates the exception for a recipe that cannot create its znodes, because the chroot was deleted.</summary>
    public static QuorateException ChrootDeleted(ErrorCode code, string path, string chroot) =>
        new(code, OpCode.Create, path, $"The chroot {chroot} does not exist. Create it again.");

    /// <summary>Creates the exception for a request without a reply.</summary>
    public static QuorateException Unanswered(
        RequestOutcome outcome, ErrorCode error, OpCode op, string? path, SessionState state, string lastFault)
    {
        if (outcome == RequestOutcome.Unknown)
            return new UnknownOutcomeException(op, path);
        return error switch
        {
            ErrorCode.ConnectionLoss =>
                new ConnectionLossException(op, path, $"{Describe(op, path)} was not executed: the connection was lost.{lastFault}"),
            ErrorCode.SessionExpired => new SessionExpiredException(op, path, state switch
            {
                SessionState.Closed => $"{Describe(op, path)} was not sent: the session is closed.",
                _ => $"{Describe(op, path)} was not executed: the session has expired. Continue in a new session.",
            }),
            ErrorCode.AuthFailed => new AuthFailedException(op, path),
            _ => OfThisClient(error, op, path),
        };
    }

    /// <summary>
    /// Creates the exception for a request that has timed out. The cause is empty, or text to append, with a leading space.
    /// </summary>
    public static QuorateException TimedOut(RequestOutcome outcome, OpCode op, string? path, TimeSpan timeout, string cause)
    {
        var what = $"{Describe(op, path)} timed out after {timeout.TotalSeconds:0.###} s (QuorateOptions.RequestTimeout)";
        return outcome == RequestOutcome.Unknown
            ? new UnknownOutcomeException(ErrorCode.ConnectionLoss, op, path, $"{what}, but had already been sent") { IsTimeout = true }
            : new ConnectionLossException(op, path, $"{what}, and had no effect.{cause}") { IsTimeout = true };
    }

    /// <summary>Creates the exception for a write that was queued after another write that timed out before it was sent.</summary>
    public static ConnectionLossException BehindGap(OpCode op, string? path, string cause) =>
        new(op, path, $"{Describe(op, path)} was not sent, because an earlier write timed out before it was sent.{cause}")
        {
            IsTimeout = true,
        };

    /// <summary>Creates the exception for a transaction whose lock or leadership ended first.</summary>
    public static QuorateException LockLost(RequestOutcome outcome, ClientOperation operation)
    {
        var path = operation.RequiredLock!.HolderPath;
        return outcome == RequestOutcome.Unknown
            ? new UnknownOutcomeException(ErrorCode.ConnectionLoss, operation.Op, operation.Path,
                $"{path} is no longer held, and no server has responded to {Describe(operation.Op, operation.Path)}")
            : new TransactionFailedException(
                TransactionFailedException.GuardIndex, new ConnectionLossException(OpCode.Check, path, $"{path} is no longer held."), []);
    }

    /// <summary>Creates the exception for a lock acquisition that timed out before a server reported whether the lock is free.</summary>
    public static ConnectionLossException NotAnswered(string queue) =>
        new(OpCode.Create, queue, $"Timed out before a server reported whether {queue} is free.");

    /// <summary>Creates the exception for a wait for a lock that timed out while the connection had no session.</summary>
    public static ConnectionLossException NoSession(string queue, QuorateConnection connection) => new(OpCode.Create, queue,
        $"Timed out waiting for {queue}: there is no session with '{connection.Options.ConnectionString}'. "
        + (connection.LastError?.Message ?? "Check that the servers are running."));

    /// <summary>Creates the exception for a request that this client refused to send.</summary>
    public static QuorateException OfThisClient(ErrorCode error, OpCode op, string? path) => error switch
    {
        ErrorCode.ThrottledOp => new TooManyRequestsException(op, path,
            "this client has too many pending requests or bytes, or watches too many paths (QuorateOptions.MaxOutstandingRequests)"),
        ErrorCode.BadArguments => new(error, op, path,
            $"{Describe(op, path)} was not sent: it seems to be larger than the servers accept. Send less data, or raise the servers' "
            + "jute.maxbuffer and QuorateOptions.MaxRequestBytes."),
        _ => Of(error, op, path),
    };

    /// <summary>Creates the exception for a caller that waits for something other than a reply when the session ends.</summary>
    /// <param name="state">How the session ended.</param>
    /// <param name="op">The operation that was requested.</param>
    /// <param name="path">The path of the znode; null if the operation has none.</param>
    /// <param name="what">What ended with the session.</param>
    public static QuorateException SessionOver(SessionState state, OpCode op, string? path = null, string what = "")
    {
        var after = (path is null ? "" : $", and {what} at {path} ended with it") + ". Continue in a new session.";
        return state switch
        {
            SessionState.AuthFailed => new AuthFailedException(op, path),
            SessionState.Closed => new SessionExpiredException(op, path, $"The session was closed by this client{after}"),
            _ => new SessionExpiredException(op, path, $"The session has expired{after}"),
        };
    }

    /// <summary>Creates the exception for a reply that cannot be decoded.</summary>
    public static QuorateException Undecodable(OpCode op, string? path, Exception? cause)
    {
        var reason = $"Cannot decode the server's response to {Describe(op, path)}";
        return Operations.Changes(op)
            ? new UnknownOutcomeException(ErrorCode.MarshallingError, op, path, reason, cause)
            : new QuorateException(ErrorCode.MarshallingError, op, path, $"{reason}.", cause);
    }

    /// <summary>Creates the exception for a request that was outstanding when the client failed with an internal error.</summary>
    public static QuorateException Interrupted(OpCode op, string? path, Exception cause) => Operations.Changes(op)
        ? new UnknownOutcomeException(ErrorCode.SystemError, op, path,
            $"The client failed with an internal error during {Describe(op, path)}; create a new client", cause)
        : ClientFailed(op, path, cause);

    /// <summary>Creates the exception for a request after the client has failed with an internal error.</summary>
    public static QuorateException ClientFailed(OpCode op, string? path, Exception cause) => new(ErrorCode.SystemError, op, path,
        $"{Describe(op, path)} was not executed: the client failed with an internal error. Create a new client.", cause);

    /// <summary>Returns what to check when no session opens. A server that has rejected a session is evidently reachable.</summary>
    public static string ConnectAdvice(bool wasRejected) => wasRejected
        ? "A server rejected the new session, which it does when the cluster has reached quorate.maxSessions. "
            + "Close other sessions, or raise that limit."
        : "Check that these are the servers' client ports and that the servers are running. "
            + "The client and the port must both use TLS, or neither. For a hostname, also check DNS.";

    /// <summary>Describes why the client disconnected from a server.</summary>
    public static string Of(LinkFault fault) => fault switch
    {
        LinkFault.Unreachable => "it cannot be reached",
        LinkFault.Broken => "the connection was lost",
        LinkFault.HandshakeTimedOut => "it did not respond in time",
        LinkFault.Refused => "it did not open a session",
        LinkFault.Unconfirmed => "it confirmed nothing for two thirds of the session timeout; it may have lost its leader",
        LinkFault.WatchesNotSet => "it did not restore the watches",
        _ => $"it violated the protocol ({fault})",
    };
}
