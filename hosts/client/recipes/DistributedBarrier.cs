namespace Quorate;

/// <summary>
/// Represents a barrier that blocks all callers of <see cref="WaitAsync"/> as long as its znode exists. Create one with
/// <see cref="QuorateConnection.Barrier"/>.
/// </summary>
public sealed class DistributedBarrier
{
    private readonly string _path;
    private readonly SessionSource _sessions;

    internal DistributedBarrier(SessionSource sessions, string path) => (_sessions, _path) = (sessions, ZnodePath.Checked(path));

    /// <summary>Raises the barrier. Returns <see langword="false"/> if it was already raised.</summary>
    /// <exception cref="UnknownOutcomeException">
    /// The connection was lost. The barrier may have been raised; it is safe to retry.
    /// </exception>
    public ValueTask<bool> RaiseAsync(CancellationToken cancellationToken = default) =>
        new(_sessions.Call(OpCode.Create, _path, async (session, _) =>
        {
            try
            {
                await session.CreateBelowContainers(_path, default, ZnodeKind.Persistent, cancellationToken).ConfigureAwait(IsSimulated);
                return true;
            }
            catch (NodeExistsException)
            {
                return false;
            }
        }, cancellationToken));

    /// <summary>Lifts the barrier, releasing all waiters. Returns <see langword="false"/> if it was not raised.</summary>
    /// <exception cref="UnknownOutcomeException">
    /// The connection was lost. The barrier may have been lifted; it is safe to retry.
    /// </exception>
    public ValueTask<bool> LiftAsync(CancellationToken cancellationToken = default) =>
        new(_sessions.Call(OpCode.Delete, _path, async (session, _) =>
        {
            try
            {
                await session.DeleteAsync(_path, cancellationToken: cancellationToken).ConfigureAwait(IsSimulated);
                return true;
            }
            catch (NoNodeException)
            {
                return false;
            }
        }, cancellationToken));

    /// <summary>
    /// Waits until the barrier is lifted. Completes only after a server confirms that the znode does not exist; a watch event alone is not
    /// enough (simulation/docs/incidents.md#s-54-barrier-passed-on-an-unrelated-event).
    /// </summary>
    public ValueTask WaitAsync(CancellationToken cancellationToken = default) => new(_sessions.Run(async session =>
    {
        using var watches = new WatchScope();
        while (await RecipeRetries.Retry(() => session.WatchExists(_path, watches, cancellationToken)).ConfigureAwait(IsSimulated)
            is { Value: not null } closed)
            await closed.Changed.WaitForChange(cancellationToken).ConfigureAwait(IsSimulated);
        return true;
    }, cancellationToken));
}
