using Medallion.Threading;
using static Quorate.SimulatedContext;

namespace Quorate;

/// <summary>A lock or semaphore for the DistributedLock library. Blocking is safe: the client never needs its caller's thread.</summary>
internal sealed class LockAdapter(
    string name,
    Func<TimeSpan?, CancellationToken, ValueTask<LockLease>> acquire,
    Func<TimeSpan, CancellationToken, ValueTask<LockLease?>> tryAcquire) : IDistributedLock, IDistributedSemaphore
{
    public string Name => name;

    public int MaxCount { get; init; } = 1;

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout, CancellationToken cancellationToken) =>
        AcquireAsync(timeout, cancellationToken).AsTask().GetAwaiter().GetResult();

    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout, CancellationToken cancellationToken) =>
        TryAcquireAsync(timeout, cancellationToken).AsTask().GetAwaiter().GetResult();

    public async ValueTask<IDistributedSynchronizationHandle> AcquireAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        new QuorateSynchronizationHandle(await acquire(timeout, cancellationToken).ConfigureAwait(IsSimulated));

    public async ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        await tryAcquire(timeout, cancellationToken).ConfigureAwait(IsSimulated) is { } lease
            ? new QuorateSynchronizationHandle(lease)
            : null;
}
