namespace Quorate;

/// <summary>Defines work that runs on one application instance at a time. Register it with <c>services.AddLeaderService</c>.</summary>
public interface ILeaderService
{
    /// <summary>
    /// Runs while this instance is the leader, until the leadership's <see cref="Lease.CancellationToken"/> is cancelled. If the method
    /// returns before then or throws, the failure is logged, the next candidate takes over, and this instance rejoins after a backoff.
    /// Call <see cref="Leadership.ResignAfter"/> before each step so that a hung leader resigns.
    /// </summary>
    /// <param name="leadership">
    /// The lease. Pass its cancellation token to every call that waits, and include its fencing token with every change that a stale
    /// leader must not make.
    /// </param>
    ValueTask LeadAsync(Leadership leadership);
}
