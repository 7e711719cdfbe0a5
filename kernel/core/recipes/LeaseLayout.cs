namespace Quorate;

/// <summary>The naming schemes of queue znodes, for compatibility with other client libraries in the same queue.</summary>
public enum LeaseLayout : byte
{
    /// <summary>Names of Curator's LeaderLatch, InterProcessMutex and InterProcessReadWriteLock: <c>_c_UUID-latch-0000000000</c>.</summary>
    Curator,
    /// <summary>The names of kazoo's Election, Lock, ReadLock and WriteLock: <c>UUID__lock__0000000000</c>.</summary>
    Kazoo,
}
