using System.Runtime.CompilerServices;

namespace Quorate;

/// <summary>Releases a lock that is garbage collected without being disposed, as the DistributedLock library promises.</summary>
/// <remarks>
/// This object's lifetime is tied to the lease, not the handle, because an application may keep only the lease, for its fencing token. The
/// client refers to the contender alone, so it does not keep the lease alive.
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
        // Disabled in simulations, because garbage collection is not deterministic.
        if (SimulatedContext.IsSimulated || SimulatedContext.SimulatedTransport is not null)
            return;
        OfLeases.Add(lease, new(lease.Handle));
    }
}
