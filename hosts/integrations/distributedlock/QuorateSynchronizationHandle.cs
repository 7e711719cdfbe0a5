using Medallion.Threading;

namespace Quorate;

/// <summary>Represents a lock or permit that was acquired through a <see cref="QuorateDistributedSynchronizationProvider"/>.</summary>
/// <remarks>
/// If the handle and its <see cref="Lease"/> are garbage collected without being disposed, <see cref="HandleLostToken"/> is cancelled, and
/// then the lock is released.
/// </remarks>
public sealed class QuorateSynchronizationHandle : IDistributedSynchronizationHandle
{
    private volatile bool _isDisposed;

    internal QuorateSynchronizationHandle(LockLease lease)
    {
        Lease = lease;
        ForgottenLease.ReleaseWhenCollected(lease);
    }

    /// <summary>Gets the underlying lease, which provides the fencing token.</summary>
    public LockLease Lease { get; }

    /// <summary>
    /// Gets a token that is cancelled when the lease is lost rather than released. If the client is disconnected, this happens at the lease
    /// deadline, before the servers can grant the lock to another client.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The handle has been disposed.</exception>
    public CancellationToken HandleLostToken => _isDisposed ? throw new ObjectDisposedException(GetType().Name) : Lease.Handle.Lost;

    /// <inheritdoc cref="Lease.DisposeAsync"/>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <inheritdoc cref="Lease.DisposeAsync"/>
    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        return Lease.DisposeAsync();
    }
}
