namespace Quorate;

/// <summary>Defines the ZooKeeper 3.9 request types (docs/protocol.md#operations).</summary>
public enum OpCode
{
    /// <summary>A watch event, sent only by servers.</summary>
    Notification = 0,
    /// <summary>Creates a znode and returns its path.</summary>
    Create = 1,
    /// <summary>Deletes a znode.</summary>
    Delete = 2,
    /// <summary>Reads a znode's Stat.</summary>
    Exists = 3,
    /// <summary>Reads data and Stat.</summary>
    GetData = 4,
    /// <summary>Replaces data.</summary>
    SetData = 5,
    /// <summary>Reads the access control list.</summary>
    GetAcl = 6,
    /// <summary>Replaces the access control list.</summary>
    SetAcl = 7,
    /// <summary>Lists children.</summary>
    GetChildren = 8,
    /// <summary>Completes when this server has caught up with the leader.</summary>
    Sync = 9,
    /// <summary>Keeps the session alive.</summary>
    Ping = 11,
    /// <summary>Lists children, with the Stat.</summary>
    GetChildren2 = 12,
    /// <summary>Compares a version; used in a multi.</summary>
    Check = 13,
    /// <summary>Executes several operations atomically.</summary>
    Multi = 14,
    /// <summary>Creates a znode and returns its path and Stat.</summary>
    Create2 = 15,
    /// <summary>Changes the cluster membership.</summary>
    Reconfig = 16,
    /// <summary>Checks whether a watch is set.</summary>
    CheckWatches = 17,
    /// <summary>Removes a watch.</summary>
    RemoveWatches = 18,
    /// <summary>Creates a container.</summary>
    CreateContainer = 19,
    /// <summary>Deletes an empty container. Issued by the server itself.</summary>
    DeleteContainer = 20,
    /// <summary>Creates a znode with a time to live.</summary>
    CreateTtl = 21,
    /// <summary>Executes several reads.</summary>
    MultiRead = 22,
    /// <summary>Adds an authenticated identity to the connection.</summary>
    Auth = 100,
    /// <summary>Restores watches after a reconnect.</summary>
    SetWatches = 101,
    /// <summary>A step of a SASL exchange.</summary>
    Sasl = 102,
    /// <summary>Lists the session's ephemeral znodes.</summary>
    GetEphemerals = 103,
    /// <summary>Counts all descendants.</summary>
    GetAllChildrenNumber = 104,
    /// <summary>Restores watches, including persistent watches, after a reconnect.</summary>
    SetWatches2 = 105,
    /// <summary>Sets a persistent watch.</summary>
    AddWatch = 106,
    /// <summary>Lists the connection's authenticated identities.</summary>
    WhoAmI = 107,
    /// <summary>Opens a session. Created by the server from a ConnectRequest.</summary>
    CreateSession = -10,
    /// <summary>Closes the session.</summary>
    CloseSession = -11,
    /// <summary>An error in a multi's results.</summary>
    Error = -1,
}

/// <summary>How a server handles a request type.</summary>
internal enum OperationKind : byte
{
    /// <summary>Not a valid client request. The server answers Unimplemented and closes the connection.</summary>
    None,
    /// <summary>Authenticates the connection or keeps its session alive.</summary>
    Connection,
    /// <summary>Reads the state of the server that receives it.</summary>
    Read,
    /// <summary>Reads or changes the watches of its connection.</summary>
    Watches,
    /// <summary>Waits until the server has caught up with the leader.</summary>
    Sync,
    /// <summary>Changes the replicated state through the log.</summary>
    Write,
    /// <summary>Changes the cluster membership. The leader decides when to start the change.</summary>
    Membership,
    /// <summary>Valid only inside a multi. As a standalone request, it is rejected like <see cref="None"/>.</summary>
    MultiOnly,
}

/// <summary>The properties of a request type.</summary>
/// <param name="kind">How a server handles it.</param>
/// <param name="shortName">Its name in the output of the four-letter word cons, as in ZooKeeper.</param>
/// <param name="isInMulti">Whether a multi may contain it.</param>
internal readonly ref struct OperationInfo(OperationKind kind, ReadOnlySpan<byte> shortName, bool isInMulti = false)
{
    public OperationKind Kind => kind;
    public ReadOnlySpan<byte> ShortName { get; } = shortName;
    public bool IsInMulti => isInMulti;
}

/// <summary>The table of request types. A new request type needs a row here and its handler.</summary>
internal static class Operations
{
    /// <summary>Returns the properties of the given request type.</summary>
    internal static OperationInfo Of(OpCode op) => op switch
    {
        OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl =>
            new(OperationKind.Write, "CREA"u8, isInMulti: true),
        OpCode.Delete => new(OperationKind.Write, "DELE"u8, isInMulti: true),
        OpCode.DeleteContainer => new(OperationKind.Write, "DELE"u8),
        OpCode.SetData => new(OperationKind.Write, "SETD"u8, isInMulti: true),
        OpCode.SetAcl => new(OperationKind.Write, "SETA"u8),
        OpCode.Multi => new(OperationKind.Write, "MULT"u8),
        OpCode.CloseSession => new(OperationKind.Write, "CLOS"u8),
        OpCode.Check => new(OperationKind.MultiOnly, "CHEC"u8, isInMulti: true),
        OpCode.Reconfig => new(OperationKind.Membership, "RECO"u8),
        OpCode.Sync => new(OperationKind.Sync, "SYNC"u8),
        OpCode.Exists => new(OperationKind.Read, "EXIS"u8),
        OpCode.GetData => new(OperationKind.Read, "GETD"u8),
        OpCode.GetAcl => new(OperationKind.Read, "GETA"u8),
        OpCode.GetChildren or OpCode.GetChildren2 => new(OperationKind.Read, "GETC"u8),
        OpCode.GetAllChildrenNumber => new(OperationKind.Read, "GETACN"u8),
        OpCode.GetEphemerals => new(OperationKind.Read, "GETE"u8),
        OpCode.MultiRead => new(OperationKind.Read, "MLTR"u8),
        OpCode.WhoAmI => new(OperationKind.Read, "HOMI"u8),
        OpCode.SetWatches => new(OperationKind.Watches, "SETW"u8),
        OpCode.SetWatches2 => new(OperationKind.Watches, "STW2"u8),
        OpCode.AddWatch => new(OperationKind.Watches, "ADDW"u8),
        OpCode.RemoveWatches => new(OperationKind.Watches, "REMW"u8),
        OpCode.CheckWatches => new(OperationKind.Watches, "CHKW"u8),
        OpCode.Ping => new(OperationKind.Connection, "PING"u8),
        OpCode.Auth => new(OperationKind.Connection, "AUTH"u8),
        OpCode.Sasl => new(OperationKind.Connection, "SASL"u8),
        OpCode.CreateSession => new(OperationKind.None, "SESS"u8),
        _ => new(OperationKind.None, "NA"u8),
    };

    /// <summary>Whether a server answers the request type with Unimplemented, and closes the connection.</summary>
    internal static bool IsUnknown(OpCode op) => Of(op).Kind is OperationKind.None or OperationKind.MultiOnly;

    /// <summary>Whether the request type modifies replicated state, so that a lost reply leaves its outcome unknown.</summary>
    public static bool Changes(OpCode op) => Of(op).Kind is OperationKind.Write or OperationKind.Membership;

    /// <summary>
    /// Whether the request type is reserved for the client library itself, such as ping, or is invalid. Applications cannot send it.
    /// </summary>
    internal static bool IsInternal(OpCode op) => op is OpCode.Ping or OpCode.SetWatches2 || Of(op).Kind == OperationKind.None;

    /// <summary>
    /// Whether a reply proves that a leader has heard from the session. For a write, the result code must be one that comes from applying
    /// the committed entry. Other errors (unknown operation, throttled, not authenticated) prove nothing, because a server can return them
    /// without contacting the leader.
    /// </summary>
    internal static bool IsProofOfLeader(OpCode op, ErrorCode error) => Of(op).Kind switch
    {
        OperationKind.Sync => error == ErrorCode.Ok,
        OperationKind.Write or OperationKind.Membership or OperationKind.MultiOnly => error is
            ErrorCode.Ok or ErrorCode.NoNode or ErrorCode.NoAuth or ErrorCode.BadVersion or ErrorCode.NoChildrenForEphemerals or
            ErrorCode.NodeExists or ErrorCode.NotEmpty or ErrorCode.InvalidAcl or ErrorCode.BadArguments or ErrorCode.QuotaExceeded,
        _ => false,
    };
}
