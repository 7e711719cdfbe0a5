namespace Quorate;

/// <summary>Specifies how queue znodes are named, so that a queue can be shared with other client libraries.</summary>
public enum LeaseLayout : byte
{
    /// <summary>
    /// The naming scheme used by Curator's LeaderLatch, InterProcessMutex and InterProcessReadWriteLock: <c>_c_UUID-latch-0000000000</c>.
    /// </summary>
    Curator,
    /// <summary>The naming scheme used by kazoo's Election, Lock, ReadLock and WriteLock: <c>UUID__lock__0000000000</c>.</summary>
    Kazoo,
    /// <summary>
    /// Curator's naming scheme. An exclusive lock also creates a second znode, <c>twin_ID__lock__0000000001</c>, so that it excludes both
    /// Curator's InterProcessMutex and kazoo's Lock.
    /// </summary>
    Automatic,
}
