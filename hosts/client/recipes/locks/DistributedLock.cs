namespace Quorate;

/// <summary>
/// Represents an exclusive lock that is granted in request order. Create one with <see cref="QuorateConnection.Lock"/>. The object is
/// stateless and does not need to be disposed.
/// </summary>
/// <remarks>The lock is not reentrant: each call to <see cref="AcquireAsync"/> queues separately.</remarks>
public sealed class DistributedLock
{
    private readonly ContenderQueue _queue;

    internal DistributedLock(ContenderQueue queue) => _queue = queue;

    /// <summary>Gets the path of the znode under which contenders queue.</summary>
    public string Path => _queue.Path;

    /// <summary>Acquires the lock. Dispose the lease to release it.</summary>
    /// <param name="timeout">
    /// How long to wait for the lock. Specify <see langword="null"/> or <see cref="Timeout.InfiniteTimeSpan"/> to wait indefinitely, or
    /// zero to acquire the lock only if it is free.
    /// </param>
    /// <param name="cancellationToken">A token to cancel the wait and leave the queue.</param>
    /// <exception cref="TimeoutException">The lock did not become available before the timeout.</exception>
    /// <exception cref="OperationCanceledException">The operation was cancelled.</exception>
    /// <exception cref="ConnectionLossException">The timeout elapsed before any server reported whether the lock is free.</exception>
    /// <exception cref="QuorateException">A server rejected a request.</exception>
    public ValueTask<LockLease> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        LockLease.AcquireAsync(_queue, LeaseKind.Lock(_queue.Layout), timeout, cancellationToken);

    /// <summary>
    /// Tries to acquire the lock. Returns <see langword="null"/> if it does not become available before the timeout. Dispose the lease to
    /// release the lock.
    /// </summary>
    /// <param name="timeout">
    /// How long to wait for the lock. Specify zero to acquire it only if it is free, or <see cref="Timeout.InfiniteTimeSpan"/> to wait
    /// indefinitely.
    /// </param>
    /// <param name="cancellationToken">A token to cancel the wait and leave the queue.</param>
    /// <exception cref="OperationCanceledException">The operation was cancelled.</exception>
    /// <exception cref="QuorateException">A server rejected a request.</exception>
    public ValueTask<LockLease?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        LockLease.TryAcquireAsync(_queue, LeaseKind.Lock(_queue.Layout), timeout, cancellationToken);
}

/// <summary>
/// Represents a lock that allows one writer or multiple readers. It is granted in request order: a reader waits for earlier writers, and a
/// writer waits for all earlier requests. Create one with <see cref="QuorateConnection.ReadWriteLock"/>.
/// </summary>
/// <remarks>
/// The lock is not reentrant, and a read lock cannot be upgraded. Release it before acquiring the write lock
/// (simulation/docs/incidents.md#s-53-second-writer-in-a-read-write-lock).
/// </remarks>
public sealed class DistributedReadWriteLock
{
    private readonly ContenderQueue _queue;

    internal DistributedReadWriteLock(ContenderQueue queue) => _queue = queue;

    /// <summary>Gets the path of the znode under which contenders queue.</summary>
    public string Path => _queue.Path;

    /// <summary>Acquires a read lock.</summary>
    /// <inheritdoc cref="DistributedLock.AcquireAsync"/>
    public ValueTask<LockLease> AcquireReadLockAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        LockLease.AcquireAsync(_queue, LeaseKind.Read(_queue.Layout), timeout, cancellationToken);

    /// <summary>Tries to acquire a read lock. Returns <see langword="null"/> if it does not become available before the timeout.</summary>
    /// <inheritdoc cref="DistributedLock.TryAcquireAsync"/>
    public ValueTask<LockLease?> TryAcquireReadLockAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        LockLease.TryAcquireAsync(_queue, LeaseKind.Read(_queue.Layout), timeout, cancellationToken);

    /// <summary>Acquires the write lock.</summary>
    /// <inheritdoc cref="DistributedLock.AcquireAsync"/>
    public ValueTask<LockLease> AcquireWriteLockAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        LockLease.AcquireAsync(_queue, LeaseKind.Write(_queue.Layout), timeout, cancellationToken);

    /// <summary>
    /// Tries to acquire the write lock. Returns <see langword="null"/> if it does not become available before the timeout.
    /// </summary>
    /// <inheritdoc cref="DistributedLock.TryAcquireAsync"/>
    public ValueTask<LockLease?> TryAcquireWriteLockAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        LockLease.TryAcquireAsync(_queue, LeaseKind.Write(_queue.Layout), timeout, cancellationToken);
}

/// <summary>
/// Represents a semaphore with a fixed number of permits, granted in request order. Create it with
/// <see cref="QuorateConnection.Semaphore"/>.
/// </summary>
/// <remarks>Fencing tokens are unique and increasing, but a client with a lower token may still hold its permit.</remarks>
public sealed class DistributedSemaphore
{
    private readonly ContenderQueue _queue;
    private readonly LeaseKind _kind;

    internal DistributedSemaphore(ContenderQueue queue, int permits) => (_queue, _kind) = (queue, LeaseKind.Permit(permits));

    /// <summary>Gets the path of the znode under which contenders queue.</summary>
    public string Path => _queue.Path;

    /// <summary>Gets the number of permits.</summary>
    public int Permits => _kind.Mode.Permits;

    /// <summary>Acquires a permit.</summary>
    /// <inheritdoc cref="DistributedLock.AcquireAsync"/>
    public ValueTask<LockLease> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        LockLease.AcquireAsync(_queue, _kind, timeout, cancellationToken);

    /// <summary>Tries to acquire a permit. Returns <see langword="null"/> if none becomes available before the timeout.</summary>
    /// <inheritdoc cref="DistributedLock.TryAcquireAsync"/>
    public ValueTask<LockLease?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        LockLease.TryAcquireAsync(_queue, _kind, timeout, cancellationToken);
}
