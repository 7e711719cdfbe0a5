using Medallion.Threading;

namespace Quorate;

/// <summary>A lock or permit that was acquired through a <see cref="QuorateDistributedSynchronizationProvider"/>.</summary>
public sealed class QuorateSynchronizationHandle : IDistributedSynchronizationHandle
{
    private volatile bool _isDisposed;

    internal QuorateSynchronizationHandle(LockLease lease) => Lease = lease;

    /// <summary>The lease, with its fencing token.</summary>
    public LockLease Lease { get; }

    /// <summary>
    /// A token that is cancelled when the lease ends without a release. Without a connection, that is at the deadline of the lease, before
    /// the servers can grant the lock to another client.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The handle is disposed.</exception>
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
