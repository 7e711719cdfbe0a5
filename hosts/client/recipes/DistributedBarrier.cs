namespace Quorate;

/// <summary>Represents a barrier that blocks all callers of <see cref="WaitAsync"/> as long as its znode exists.</summary>
public sealed class DistributedBarrier
{
    private readonly string _path;
    private readonly SessionSource _sessions;

    /// <summary>Initializes a new instance of the <see cref="DistributedBarrier"/> class that is bound to a single session.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The path of the barrier znode. The znode is persistent, so the barrier outlives the session.</param>
    public DistributedBarrier(QuorateSession client, string path) => (_sessions, _path) = (new(client), ZnodePath.Checked(path));

    /// <summary>
    /// Initializes a new instance of the <see cref="DistributedBarrier"/> class whose operations wait for a session and resume in a new one
    /// if it is lost.
    /// </summary>
    /// <param name="connection">The connection to use.</param>
    /// <param name="path">The path of the barrier znode. The znode is persistent, so the barrier outlives the session.</param>
    public DistributedBarrier(QuorateConnection connection, string path) => (_sessions, _path) = (new(connection), ZnodePath.Checked(path));

    /// <summary>Raises the barrier. Returns <see langword="false"/> if it was already raised.</summary>
    /// <exception cref="UnknownOutcomeException">
    /// The connection was lost. The barrier may have been raised; it is safe to retry.
    /// </exception>
    public ValueTask<bool> RaiseAsync(CancellationToken cancellationToken = default) =>
        new(_sessions.Call(OpCode.Create, _path, async (client, _) =>
        {
            try
            {
                await client.CreateBelowContainers(_path, default, ZnodeKind.Persistent, cancellationToken).ConfigureAwait(IsSimulated);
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
        new(_sessions.Call(OpCode.Delete, _path, async (client, _) =>
        {
            try
            {
                await client.DeleteAsync(_path, cancellationToken: cancellationToken).ConfigureAwait(IsSimulated);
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
    /// <exception cref="SessionExpiredException">The <see cref="QuorateSession"/> session has expired or been closed.</exception>
    public ValueTask WaitAsync(CancellationToken cancellationToken = default) => new(_sessions.Run(async client =>
    {
        using var watches = new WatchScope();
        while (await RecipeRetries.Retry(() => client.WatchExists(_path, watches, cancellationToken)).ConfigureAwait(IsSimulated)
            is { Value: not null } closed)
            await closed.Changed.WaitForChange(cancellationToken).ConfigureAwait(IsSimulated);
        return true;
    }, cancellationToken));
}
