using Medallion.Threading;
using static Quorate.SimulatedContext;

namespace Quorate;

/// <summary>
/// Adapts a Quorate lock or semaphore to the DistributedLock library's interfaces. The synchronous methods block on the asynchronous ones.
/// That cannot deadlock, because the client never resumes on its caller's synchronization context.
/// </summary>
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
