using System.Runtime.CompilerServices;

namespace Quorate;

/// <summary>Releases a lock that is garbage collected without being disposed, as the DistributedLock library promises.</summary>
/// <remarks>
/// This object's lifetime is tied to the <c>LockLease</c> rather than the synchronization handle, because an application may keep only the
/// lease, for its fencing token. The lease can be collected while the lock is held, because the client references only its inner
/// <c>ContenderHandle</c>.
/// </remarks>
internal sealed class ForgottenLease
{
    private static readonly ConditionalWeakTable<LockLease, ForgottenLease> OfLeases = [];

    private readonly ContenderHandle _contender;

    private ForgottenLease(ContenderHandle contender) => _contender = contender;

    // Release on the thread pool. Releasing takes the client's internal lock and waits for application callbacks, either of which could
    // block the finalizer thread.
    ~ForgottenLease() => ThreadPool.UnsafeQueueUserWorkItem(static contender => _ = contender.Abandon(), _contender, preferLocal: false);

    /// <summary>Arranges for the given lease to be released when it is garbage collected, unless it has already ended by then.</summary>
    public static void ReleaseWhenCollected(LockLease lease)
    {
        // Disabled in simulations, because garbage collection is not deterministic.
        if (SimulatedContext.IsSimulated || SimulatedContext.SimulatedTransport is not null)
            return;
        OfLeases.Add(lease, new(lease.Handle));
    }
}
