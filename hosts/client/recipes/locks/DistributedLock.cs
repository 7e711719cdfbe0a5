namespace Quorate;

/// <summary>
/// A lock that one client holds at a time, granted in request order. Create it with <see cref="ZooClient.Lock"/> or
/// <see cref="QuorateConnection.Lock"/>. It has no state of its own and need not be disposed.
/// </summary>
/// <remarks>Not reentrant: each <see cref="AcquireAsync"/> queues separately.</remarks>
public sealed class DistributedLock
{
    private readonly ContenderQueue _queue;

    internal DistributedLock(ContenderQueue queue) => _queue = queue;

    /// <summary>The znode below which the holders queue.</summary>
    public string Path => _queue.Path;

    /// <summary>Acquires the lock. Dispose the lease to release it.</summary>
    /// <param name="timeout">
    /// How long to wait for other holders: null or <see cref="Timeout.InfiniteTimeSpan"/> for no limit, zero to acquire the lock only if it
    /// is free.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait and leaves the queue.</param>
    /// <exception cref="TimeoutException">The lock was not free within the timeout.</exception>
    /// <exception cref="OperationCanceledException">The caller cancelled.</exception>
    /// <exception cref="ConnectionLossException">No server has said within the timeout whether the lock is free.</exception>
    /// <exception cref="ZooException">The session of a <see cref="ZooClient"/> has ended, or the service refused a request.</exception>
    public ValueTask<LockLease> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        LockLease.AcquireAsync(_queue, LeaseKind.Lock(_queue.Layout), timeout, cancellationToken);

    /// <summary>Tries to acquire the lock. Returns null if it was not free within the timeout. Dispose the lease to release it.</summary>
    /// <param name="timeout">
    /// How long to wait for other holders: zero to acquire the lock only if it is free, <see cref="Timeout.InfiniteTimeSpan"/> for no
    /// limit.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait and leaves the queue.</param>
    /// <exception cref="OperationCanceledException">The caller cancelled.</exception>
    /// <exception cref="ZooException">The session of a <see cref="ZooClient"/> has ended, or the service refused a request.</exception>
    public ValueTask<LockLease?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        LockLease.TryAcquireAsync(_queue, LeaseKind.Lock(_queue.Layout), timeout, cancellationToken);
}

/// <summary>
/// A lock that either one writer or any number of readers hold, granted in request order: a reader waits for earlier writers, a writer for
/// all earlier requests. Create it with <see cref="ZooClient.ReadWriteLock"/> or
/// <see cref="QuorateConnection.ReadWriteLock"/>.
/// </summary>
/// <remarks>
/// Not reentrant. A read lock cannot be upgraded: release it, then acquire the write lock
/// (simulation/docs/incidents.md#s-53-second-writer-in-a-read-write-lock).
/// </remarks>
public sealed class DistributedReadWriteLock
{
    private readonly ContenderQueue _queue;

    internal DistributedReadWriteLock(ContenderQueue queue) => _queue = queue;

    /// <summary>The znode below which the holders queue.</summary>
    public string Path => _queue.Path;

    /// <summary>Acquires a read lock.</summary>
    /// <inheritdoc cref="DistributedLock.AcquireAsync"/>
    public ValueTask<LockLease> AcquireReadLockAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        LockLease.AcquireAsync(_queue, LeaseKind.Read(_queue.Layout), timeout, cancellationToken);

    /// <summary>Tries to acquire a read lock. Returns null if it was not free within the timeout.</summary>
    /// <inheritdoc cref="DistributedLock.TryAcquireAsync"/>
    public ValueTask<LockLease?> TryAcquireReadLockAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        LockLease.TryAcquireAsync(_queue, LeaseKind.Read(_queue.Layout), timeout, cancellationToken);

    /// <summary>Acquires the write lock.</summary>
    /// <inheritdoc cref="DistributedLock.AcquireAsync"/>
    public ValueTask<LockLease> AcquireWriteLockAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        LockLease.AcquireAsync(_queue, LeaseKind.Write(_queue.Layout), timeout, cancellationToken);

    /// <summary>Tries to acquire the write lock. Returns null if it was not free within the timeout.</summary>
    /// <inheritdoc cref="DistributedLock.TryAcquireAsync"/>
    public ValueTask<LockLease?> TryAcquireWriteLockAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        LockLease.TryAcquireAsync(_queue, LeaseKind.Write(_queue.Layout), timeout, cancellationToken);
}

/// <summary>
/// A semaphore with a fixed number of permits, granted in request order. Create it with <see cref="ZooClient.Semaphore"/> or
/// <see cref="QuorateConnection.Semaphore"/>.
/// </summary>
/// <remarks>Its fencing tokens are unique and grow, but the holder of a lower one may still have its permit.</remarks>
public sealed class DistributedSemaphore
{
    private readonly ContenderQueue _queue;
    private readonly LeaseKind _kind;

    internal DistributedSemaphore(ContenderQueue queue, int permits) => (_queue, _kind) = (queue, LeaseKind.Permit(permits));

    /// <summary>The znode below which the holders queue.</summary>
    public string Path => _queue.Path;

    /// <summary>The number of permits.</summary>
    public int Permits => _kind.Mode.Permits;

    /// <summary>Acquires a permit.</summary>
    /// <inheritdoc cref="DistributedLock.AcquireAsync"/>
    public ValueTask<LockLease> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        LockLease.AcquireAsync(_queue, _kind, timeout, cancellationToken);

    /// <summary>Tries to acquire a permit. Returns null if none was free within the timeout.</summary>
    /// <inheritdoc cref="DistributedLock.TryAcquireAsync"/>
    public ValueTask<LockLease?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        LockLease.TryAcquireAsync(_queue, _kind, timeout, cancellationToken);
}
