namespace Quorate;

// The recipes. Their znodes, and the parents that they create, get QuorateOptions.DefaultAcl.
public sealed partial class QuorateConnection
{
    /// <summary>
    /// Gets the service registry, in which applications register their instances and discover each other.
    /// <see cref="QuorateOptions.ServicesRoot"/> and <see cref="QuorateOptions.ServicesLayout"/> select its znodes.
    /// </summary>
    public ServiceRegistry Registry { get; }

    /// <summary>Creates a leader election in which candidates lead one at a time, in request order.</summary>
    /// <param name="path">The znode under which contenders queue. It is created if necessary and must not be the root.</param>
    /// <param name="options">The queue options, for example to interoperate with other client libraries.</param>
    /// <remarks>
    /// A contender keeps waiting while the servers are unreachable. If its session is lost, it rejoins at the back of the queue in the next
    /// session. A lease never outlives the session in which it was acquired.
    /// </remarks>
    /// <exception cref="ArgumentException">The path is invalid.</exception>
    public LeaderElection Election(string path, LeaseOptions? options = null) => new(Contenders(path, options));

    /// <summary>Creates an exclusive, non-reentrant lock that is granted in request order.</summary>
    /// <inheritdoc cref="Election"/>
    public DistributedLock Lock(string path, LeaseOptions? options = null) => new(Contenders(path, options));

    /// <summary>Creates a non-reentrant lock that allows one writer or multiple readers and is granted in request order.</summary>
    /// <inheritdoc cref="Election"/>
    public DistributedReadWriteLock ReadWriteLock(string path, LeaseOptions? options = null) => new(Contenders(path, options));

    /// <summary>
    /// Creates a semaphore with a fixed number of permits, granted in request order. Semaphores that share a path but have different permit
    /// counts are mutually exclusive.
    /// </summary>
    /// <param name="path">The znode under which contenders queue. It is created if necessary and must not be the root.</param>
    /// <param name="permits">The number of permits.</param>
    /// <param name="options">The data for the znodes. The layout cannot be changed.</param>
    /// <inheritdoc cref="Election" path="/remarks"/>
    public DistributedSemaphore Semaphore(string path, int permits, LeaseOptions? options = null) =>
        new(Contenders(path, options), permits);

    /// <summary>Creates a counter that multiple clients can update without lost updates.</summary>
    /// <param name="path">The path of the counter's persistent znode.</param>
    /// <exception cref="ArgumentException">The path is invalid.</exception>
    public SharedCounter Counter(string path) => new(new(this), path);

    /// <summary>Creates a first-in, first-out queue that delivers each item to one consumer.</summary>
    /// <param name="path">The znode under which the items and the waiting consumers are stored.</param>
    /// <exception cref="ArgumentException">The path is invalid.</exception>
    public DistributedQueue Queue(string path) => new(new(this), path);

    /// <summary>Creates a barrier that blocks its waiters until it is lifted.</summary>
    /// <param name="path">The path of the barrier znode. The znode is persistent, so the barrier outlives the session.</param>
    /// <exception cref="ArgumentException">The path is invalid.</exception>
    public DistributedBarrier Barrier(string path) => new(new(this), path);

    /// <summary>Creates one participant's view of a barrier that lets a fixed number of clients start and finish together.</summary>
    /// <param name="path">The path of the barrier znode.</param>
    /// <param name="participants">The number of clients that start together, at least one.</param>
    /// <param name="name">A unique name for this participant. By default, one is generated.</param>
    /// <exception cref="ArgumentException">The path, the number of participants or the name is invalid.</exception>
    public DistributedDoubleBarrier DoubleBarrier(string path, int participants, string? name = null) =>
        new(new(this), path, participants, name);

    /// <summary>Joins a group. Completes when this member is registered and the member list has been loaded.</summary>
    /// <param name="path">The path of the group znode, which is created if necessary.</param>
    /// <param name="name">This member's name. If the name is in use, the call waits until it becomes available.</param>
    /// <param name="data">The data to share with other members.</param>
    /// <param name="cancellationToken">A token to cancel the operation.</param>
    /// <exception cref="ArgumentException">The path is invalid, or the name is not a valid znode name.</exception>
    /// <exception cref="QuorateException">A server rejected a request.</exception>
    public ValueTask<GroupMembership> JoinGroupAsync(
        string path, string name, ReadOnlyMemory<byte> data = default, CancellationToken cancellationToken = default) =>
        GroupMembership.Join(this, path, name, data, cancellationToken);

    /// <summary>Opens a cache for a subtree, which does not have to exist. Completes when the first snapshot is available.</summary>
    /// <param name="path">The root of the subtree.</param>
    /// <param name="depth">The number of levels to cache below the root: 0 for the root only, 1 to include its children.</param>
    /// <param name="cancellationToken">A token to cancel the operation.</param>
    /// <remarks>Znodes below the root that the connection may not read are left out.</remarks>
    /// <exception cref="ArgumentException">The path is invalid.</exception>
    /// <exception cref="QuorateException">A server rejected a request.</exception>
    public ValueTask<TreeCache> OpenTreeCacheAsync(string path, int depth = int.MaxValue, CancellationToken cancellationToken = default) =>
        TreeCache.Open(this, path, depth, cancellationToken);

    private ContenderQueue Contenders(string path, LeaseOptions? options) => new(new(this), path, options);
}
