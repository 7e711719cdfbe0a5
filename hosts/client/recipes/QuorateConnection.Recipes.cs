namespace Quorate;

public sealed partial class QuorateConnection
{
    /// <inheritdoc cref="QuorateSession.Election"/>
    /// <remarks>
    /// A contender keeps waiting while the servers are unreachable. If its session is lost, it rejoins at the back of the queue in the next
    /// session. A lease never outlives the session in which it was acquired.
    /// </remarks>
    public LeaderElection Election(string path, LeaseOptions? options = null) => new(Queue(path, options));

    /// <inheritdoc cref="QuorateSession.Lock"/>
    /// <inheritdoc cref="Election" path="/remarks"/>
    public DistributedLock Lock(string path, LeaseOptions? options = null) => new(Queue(path, options));

    /// <inheritdoc cref="QuorateSession.ReadWriteLock"/>
    /// <inheritdoc cref="Election" path="/remarks"/>
    public DistributedReadWriteLock ReadWriteLock(string path, LeaseOptions? options = null) => new(Queue(path, options));

    /// <inheritdoc cref="QuorateSession.Semaphore"/>
    /// <inheritdoc cref="Election" path="/remarks"/>
    public DistributedSemaphore Semaphore(string path, int permits, LeaseOptions? options = null) => new(Queue(path, options), permits);

    private ContenderQueue Queue(string path, LeaseOptions? options) => new(new(this), path, options);
}
