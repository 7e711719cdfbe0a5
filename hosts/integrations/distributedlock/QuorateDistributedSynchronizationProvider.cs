using Medallion.Threading;

namespace Quorate;

/// <summary>Exposes a connection's locks, reader-writer locks and semaphores through the DistributedLock library's interfaces.</summary>
/// <remarks>Every handle is a <see cref="QuorateSynchronizationHandle"/>. Names are case-sensitive and can be any string.</remarks>
/// <param name="connection">The connection to use. The provider does not dispose it.</param>
/// <param name="root">The znode under which locks are stored.</param>
public sealed class QuorateDistributedSynchronizationProvider(QuorateConnection connection, string root = "/distributed-lock")
    : IDistributedLockProvider, IDistributedReaderWriterLockProvider, IDistributedSemaphoreProvider
{
    /// <inheritdoc/>
    public IDistributedLock CreateLock(string name)
    {
        var queue = connection.Lock(PathOf("locks", name));
        return new LockAdapter(name, queue.AcquireAsync, queue.TryAcquireAsync);
    }

    /// <inheritdoc/>
    public IDistributedReaderWriterLock CreateReaderWriterLock(string name)
    {
        var queue = connection.ReadWriteLock(PathOf("reader-writer-locks", name));
        return new ReaderWriterLockAdapter(
            new(name, queue.AcquireReadLockAsync, queue.TryAcquireReadLockAsync),
            new(name, queue.AcquireWriteLockAsync, queue.TryAcquireWriteLockAsync));
    }

    /// <inheritdoc/>
    public IDistributedSemaphore CreateSemaphore(string name, int maxCount)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxCount);
        var queue = connection.Semaphore(PathOf("semaphores", name), maxCount);
        return new LockAdapter(name, queue.AcquireAsync, queue.TryAcquireAsync) { MaxCount = maxCount };
    }

    private string PathOf(string kind, string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        // "", "." and ".." are not valid znode names, so prefix them with "%". The result cannot collide with another lock's name, because
        // percent-encoding always puts two hex digits after a "%".
        return $"{root.TrimEnd('/')}/{kind}/{(name is "" or "." or ".." ? $"%{name}" : Uri.EscapeDataString(name))}";
    }
}
