using Quorate.Simulation;

namespace Quorate.Tests.Support;

/// <summary>
/// Extension methods that create recipes bound to a single session, so that tests can see how a recipe handles session loss. A
/// <c>QuorateConnection</c> would hide the loss by opening a new session.
/// </summary>
internal static class SessionShortcuts
{
    public static DistributedReadWriteLock ReadWriteLock(this QuorateSession session, string path, LeaseOptions? options = null) =>
        new(new ContenderQueue(new(session), path, options));

    public static DistributedSemaphore Semaphore(this QuorateSession session, string path, int permits, LeaseOptions? options = null) =>
        new(new ContenderQueue(new(session), path, options), permits);

    public static SharedCounter Counter(this QuorateSession session, string path) => new(new(session), path);

    public static DistributedQueue Queue(this QuorateSession session, string path) => new(new(session), path);

    public static DistributedBarrier Barrier(this QuorateSession session, string path) => new(new(session), path);

    public static DistributedDoubleBarrier DoubleBarrier(this QuorateSession session, string path, int participants, string? name = null) =>
        new(new(session), path, participants, name);

    public static ValueTask<QuorateSession> ConnectAsync(
        this ChaosComputer computer, ChaosEnsemble ensemble, CancellationToken cancellationToken = default) =>
        QuorateSession.ConnectAsync(computer.Options(ensemble), cancellationToken);
}
