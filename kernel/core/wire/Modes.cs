namespace Quorate;

// The values are those of the flags field in a create request. Their meaning also depends on the request's opcode
// (docs/protocol.md#create-modes).
/// <summary>Specifies the kind of znode.</summary>
public enum ZnodeKind
{
    /// <summary>Exists until it is deleted.</summary>
    Persistent = 0,
    /// <summary>Deleted when the session that created it expires or is closed.</summary>
    Ephemeral = 1,
    /// <summary>Persistent, with a sequence number appended to its name.</summary>
    PersistentSequential = 2,
    /// <summary>Ephemeral, with a sequence number appended to its name.</summary>
    EphemeralSequential = 3,
    /// <summary>Deleted some time after its last child is removed; created by createContainer.</summary>
    Container = 4,
    /// <summary>Deleted after remaining unmodified and childless for its time to live (TTL); created by createTTL.</summary>
    PersistentTtl = 5,
    /// <summary>Persistent with a TTL, and with a sequence number appended to its name.</summary>
    PersistentSequentialTtl = 6,
}

/// <summary>The modes of addWatch.</summary>
internal enum AddWatchMode
{
    /// <summary>A watch on the data and children of the path.</summary>
    Persistent = 0,
    /// <summary>A watch on the path and its descendants.</summary>
    Recursive = 1,
}

/// <summary>Specifies which watches removeWatches and checkWatches apply to.</summary>
public enum WatcherType
{
    /// <summary>The one-shot watch set by getChildren.</summary>
    Children = 1,
    /// <summary>The one-shot watch set by getData or exists.</summary>
    Data = 2,
    /// <summary>All watches on the path.</summary>
    Any = 3,
    /// <summary>The persistent watch.</summary>
    Persistent = 4,
    /// <summary>The persistent recursive watch.</summary>
    Recursive = 5,
}
