using System.Runtime.CompilerServices;

namespace Quorate;

/// <summary>The release of a lock that nobody can dispose any more, which the DistributedLock library promises.</summary>
/// <remarks>
/// It lives as long as the lease, and not the handle: an application may keep only the lease, for its fencing token. The client refers to
/// the contender alone, so it does not keep the lease alive.
/// </remarks>
internal sealed class ForgottenLease
{
    private static readonly ConditionalWeakTable<LockLease, ForgottenLease> OfLeases = [];

    private readonly ContenderHandle _contender;

    private ForgottenLease(ContenderHandle contender) => _contender = contender;

    // The release takes the client's lock and waits for the application's callbacks, and the finalizer thread must do neither.
    ~ForgottenLease() => ThreadPool.UnsafeQueueUserWorkItem(static contender => _ = contender.Abandon(), _contender, preferLocal: false);

    /// <summary>Releases the lease once it is unreachable, unless it has ended by then.</summary>
    public static void ReleaseWhenCollected(LockLease lease)
    {
        // No seed could repeat a garbage collection.
        if (SimulatedContext.IsSimulated || SimulatedContext.SimulatedTransport is not null)
            return;
        OfLeases.Add(lease, new(lease.Handle));
    }
}
