namespace Quorate;

/// <summary>Work that runs on one instance of an application at a time. Add it with <c>services.AddLeaderService</c>.</summary>
public interface ILeaderService
{
    /// <summary>
    /// Does the work while this instance leads. If the method returns, the instance remains the leader. If it throws, the exception is
    /// logged, and the next candidate leads. Call <see cref="Leadership.ResignAfter"/> before each step, so that work that hangs resigns.
    /// </summary>
    /// <param name="leadership">The lease. Send its fencing token with each change that a former leader must not make.</param>
    /// <param name="cancellationToken">
    /// Cancelled a tenth of the session timeout before the deadline of the lease, when the lease ends early, when the leader resigns, and
    /// when the host stops.
    /// </param>
    ValueTask LeadAsync(Leadership leadership, CancellationToken cancellationToken);
}
