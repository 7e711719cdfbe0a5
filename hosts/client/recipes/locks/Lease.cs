namespace Quorate;

/// <summary>Represents a lock or leadership that this client holds while its session is known to be alive.</summary>
/// <remarks>
/// The lease expires automatically at <see cref="Deadline"/>, as measured by the local clock, before the service can grant the lock to
/// another client. Expiry does not require a connection, and connection loss alone does not end the lease.
/// <para>
/// The process can still pause between checking <see cref="MayAct"/> and acting. To be safe, pass <see cref="FencingToken"/> to the
/// resource that you modify, and have the resource reject any token lower than the highest it has seen. For data stored in the service
/// itself, use <see cref="Transaction"/>.
/// </para>
/// </remarks>
public abstract class Lease : IAsyncDisposable
{
    private protected Lease(ContenderHandle handle, CancellationToken stop) => (Handle, CancellationToken) = (handle, stop);

    internal ContenderHandle Handle { get; }

    /// <summary>
    /// Gets the fencing token, which is the zxid that created <see cref="HolderPath"/> and is higher than any previous holder's token. It
    /// may exceed the precision of a <see cref="double"/>, so pass it as a string to languages that parse numbers as doubles, such as
    /// JavaScript.
    /// </summary>
    public long FencingToken => Handle.Token.Value;

    /// <summary>
    /// Gets the path of the lock or election. It is the same for all holders, so it can name the resource that
    /// <see cref="FencingToken"/> protects. Only an exclusive lease can fence: a read lock or a semaphore permit cannot.
    /// </summary>
    public string Path => Handle.QueuePath;

    /// <summary>Gets the path of this holder's ephemeral znode, a child of <see cref="Path"/>. Deleting it revokes the lease.</summary>
    public string HolderPath => Handle.HolderPath;

    /// <summary>Gets the time remaining on the lease unless the service renews the session, or zero if the lease has ended.</summary>
    public TimeSpan TimeLeft => Handle.MayAct && Handle.Deadline - Handle.Client.Now is { Ticks: > 0 } left ? left : TimeSpan.Zero;

    /// <summary>
    /// Gets the time at which the lease ended, or will expire unless the service renews the session first. The deadline advances while the
    /// client is connected. It is a wall-clock time and can jump, so use it for logging and use <see cref="TimeLeft"/> for decisions.
    /// </summary>
    public DateTimeOffset Deadline => Handle.Client.Time.GetUtcNow() + (Handle.Deadline - Handle.Client.Now);

    /// <summary>Gets a value indicating whether the lease is valid and <see cref="CancellationToken"/> is not cancelled.</summary>
    public bool MayAct => Handle.MayAct && !CancellationToken.IsCancellationRequested;

    /// <summary>Gets the reason the lease ended, or <see cref="LeaseEndReason.None"/> if it is still valid.</summary>
    public LeaseEndReason EndReason => Handle.EndReason;

    /// <summary>
    /// Gets a token that is cancelled when the holder must stop: at <see cref="Deadline"/>, or earlier if the lease is released, its znode
    /// is deleted, or the session expires or is closed. A <see cref="Leadership"/> cancels it ahead of the deadline. If the machine is
    /// suspended at the deadline, the token is cancelled within a second of resuming; <see cref="MayAct"/> returns
    /// <see langword="false"/> immediately.
    /// </summary>
    /// <remarks>
    /// Neither thread pool starvation nor a callback delays cancellation. The token's callbacks, including those that cancel linked tokens,
    /// run on the client's threads or on the thread that releases the lease. A blocking callback can delay other callbacks.
    /// </remarks>
    public CancellationToken CancellationToken { get; }

    /// <summary>
    /// Creates a transaction that fails with no effect if the lease has ended by the time the service executes it. The transaction does not
    /// wait for a reply past <see cref="Deadline"/>.
    /// </summary>
    public QuorateTransaction Transaction() => Handle.Transaction();

    /// <summary>
    /// Releases the lease. Waits up to <see cref="QuorateOptions.CloseTimeout"/> for the service to confirm, then retries in the
    /// background. The next contender waits until the release succeeds or the session expires or is closed.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        var releasing = Handle.Release();
        GC.SuppressFinalize(this);   // also keeps the lease reachable until it counts as released
        return releasing;
    }
}

/// <summary>Represents a lock or semaphore permit held by this client.</summary>
public sealed class LockLease : Lease
{
    private LockLease(ContenderHandle handle)
        : base(handle, handle.Ended) { }

    internal static async ValueTask<LockLease> AcquireAsync(
        ContenderQueue queue, LeaseKind kind, TimeSpan? timeout, CancellationToken cancellationToken) =>
        await TryAcquireAsync(queue, kind, timeout, cancellationToken).ConfigureAwait(IsSimulated)
            ?? throw new TimeoutException($"Timed out after {timeout!.Value.TotalSeconds:0.###} s waiting for the lock {queue.Path}.");

    internal static async ValueTask<LockLease?> TryAcquireAsync(
        ContenderQueue queue, LeaseKind kind, TimeSpan? timeout, CancellationToken cancellationToken) =>
        await queue.Acquire(kind, timeout, joining: null, CancellationToken.None, cancellationToken)
            .ConfigureAwait(IsSimulated) is { } handle
            ? new(handle)
            : null;
}
