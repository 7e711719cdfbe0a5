namespace Quorate;

// docs/protocol.md#error-codes lists the codes that this server sends, and when.
/// <summary>Defines the ZooKeeper protocol error codes.</summary>
public enum ErrorCode
{
    /// <summary>No error.</summary>
    Ok = 0,
    /// <summary>The server failed.</summary>
    SystemError = -1,
    /// <summary>An operation in a multi was not executed because an earlier one failed.</summary>
    RuntimeInconsistency = -2,
    /// <summary>The data is inconsistent.</summary>
    DataInconsistency = -3,
    /// <summary>The connection was lost. Only clients report this.</summary>
    ConnectionLoss = -4,
    /// <summary>A record could not be decoded.</summary>
    MarshallingError = -5,
    /// <summary>The operation is unknown or disabled.</summary>
    Unimplemented = -6,
    /// <summary>The operation timed out. Only clients report this.</summary>
    OperationTimeout = -7,
    /// <summary>An argument is invalid: path, flags or TTL.</summary>
    BadArguments = -8,
    /// <summary>The session does not exist.</summary>
    UnknownSession = -12,
    /// <summary>A quorum of the new configuration is not connected.</summary>
    NewConfigNoQuorum = -13,
    /// <summary>Another reconfiguration is in progress.</summary>
    ReconfigInProgress = -14,
    /// <summary>The znode does not exist.</summary>
    NoNode = -101,
    /// <summary>The client does not have the required permission.</summary>
    NoAuth = -102,
    /// <summary>The version does not match.</summary>
    BadVersion = -103,
    /// <summary>Ephemeral znodes cannot have children.</summary>
    NoChildrenForEphemerals = -108,
    /// <summary>The znode already exists.</summary>
    NodeExists = -110,
    /// <summary>The znode has children.</summary>
    NotEmpty = -111,
    /// <summary>The session has expired.</summary>
    SessionExpired = -112,
    /// <summary>The access control list is invalid.</summary>
    InvalidAcl = -114,
    /// <summary>Authentication failed.</summary>
    AuthFailed = -115,
    /// <summary>The session has moved to another server. Never sent: the server closes the connection instead.</summary>
    SessionMoved = -118,
    /// <summary>The server is read-only.</summary>
    NotReadOnly = -119,
    /// <summary>A local session cannot create ephemeral znodes.</summary>
    EphemeralOnLocalSession = -120,
    /// <summary>The watch does not exist.</summary>
    NoWatcher = -121,
    /// <summary>Reconfiguration is disabled.</summary>
    ReconfigDisabled = -123,
    /// <summary>The server requires authentication.</summary>
    SessionClosedRequireSaslAuth = -124,
    /// <summary>A hard quota would be exceeded.</summary>
    QuotaExceeded = -125,
    /// <summary>The request waited too long and was not executed.</summary>
    ThrottledOp = -127,
}
