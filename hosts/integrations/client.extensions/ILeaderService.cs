namespace Quorate;

/// <summary>Defines work that runs on one application instance at a time. Register it with <c>services.AddLeaderService</c>.</summary>
public interface ILeaderService
{
    /// <summary>
    /// Runs while this instance is the leader. If the method returns, the instance remains the leader. If it throws, the exception is
    /// logged and the next candidate takes over. Call <see cref="Leadership.ResignAfter"/> before each step so that a hung leader resigns.
    /// </summary>
    /// <param name="leadership">The lease. Include its fencing token with every change that a stale leader must not make.</param>
    /// <param name="cancellationToken">
    /// A token that is cancelled one tenth of the session timeout before the lease deadline, or when the lease ends early, the leader
    /// resigns, or the host shuts down.
    /// </param>
    ValueTask LeadAsync(Leadership leadership, CancellationToken cancellationToken);
}
