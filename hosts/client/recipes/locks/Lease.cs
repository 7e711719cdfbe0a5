namespace Quorate;

/// <summary>A lock or leadership that this client holds while its session is known to be alive.</summary>
/// <remarks>
/// The lease ends by itself at <see cref="Deadline"/>, by the local clock, before the service can grant the lock to another client. This
/// needs no connection. A lost connection alone does not end the lease.
/// <para>
/// The process can still pause between the check of <see cref="MayAct"/> and the action. To be safe, pass <see cref="FencingToken"/> to the
/// resource that you change, and let the resource reject any token lower than the highest it has seen. For data in the service itself, use
/// <see cref="Transaction"/>.
/// </para>
/// </remarks>
public abstract class Lease : IAsyncDisposable
{
    private protected Lease(ContenderHandle handle) => Handle = handle;

    internal ContenderHandle Handle { get; }

    /// <summary>
    /// The fencing token, which is higher than the token of every earlier holder: the zxid that created <see cref="Path"/>. It may exceed
    /// the precision of a <see cref="double"/>, so pass it as text to programs that read numbers as doubles, such as JavaScript.
    /// </summary>
    public long FencingToken => Handle.Token.Value;

    /// <summary>The znode of this lease.</summary>
    public string Path => Handle.Path;

    /// <summary>How long the lease lasts unless the service confirms the session again; zero once it has ended.</summary>
    public TimeSpan TimeLeft => MayAct && Handle.Deadline - Handle.Client.Now is { Ticks: > 0 } left ? left : TimeSpan.Zero;

    /// <summary>
    /// When the lease ends unless the service confirms the session before, or when it has ended. It advances while the client is connected.
    /// It follows the wall clock, which can jump: use it for logs, and <see cref="TimeLeft"/> for decisions.
    /// </summary>
    public DateTimeOffset Deadline => Handle.Client.Time.GetUtcNow() + (Handle.Deadline - Handle.Client.Now);

    /// <summary>Whether the lease is valid now.</summary>
    public bool MayAct => Handle.MayAct;

    /// <summary>Why the lease has ended; <see cref="LeaseEndReason.None"/> while it is valid.</summary>
    public LeaseEndReason EndReason => Handle.EndReason;

    /// <summary>
    /// Fires when the lease ends: at <see cref="Deadline"/> at the latest, earlier if the lease is released, its znode is deleted, or the
    /// session ends. If the computer is suspended at the deadline, the token fires within a second after it resumes; <see cref="MayAct"/>
    /// is false immediately.
    /// </summary>
    /// <remarks>
    /// Neither a starved thread pool nor a callback delays the token. Its callbacks, and so linked tokens, run on threads of the client, or
    /// on the thread that releases the lease. A callback that blocks can delay other callbacks.
    /// </remarks>
    public CancellationToken CancellationToken => Handle.Ended;

    /// <summary>
    /// Creates a transaction that fails, and changes nothing, if the lease has ended when the service carries it out. It waits for a reply
    /// until <see cref="Deadline"/> at the latest.
    /// </summary>
    public ZooTransaction Transaction() => Handle.Transaction();

    /// <summary>
    /// Releases the lease. Waits up to <see cref="ZooClientOptions.CloseTimeout"/> for the service to confirm. After that the client
    /// retries in the background. The next contender waits until the release has succeeded or the session has ended.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return Handle.Release();
    }
}

/// <summary>A lock or a permit of a semaphore that this client holds.</summary>
public sealed class LockLease : Lease
{
    private LockLease(ContenderHandle handle)
        : base(handle) { }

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
