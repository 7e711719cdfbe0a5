namespace Quorate;

/// <summary>A barrier: while its znode exists, all callers of <see cref="WaitAsync"/> wait.</summary>
public sealed class DistributedBarrier
{
    private readonly string _path;
    private readonly SessionSource _sessions;

    /// <summary>Creates a barrier that you can use until the session ends.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The znode of the barrier. It is persistent, so the barrier outlives the session.</param>
    public DistributedBarrier(ZooClient client, string path) => (_sessions, _path) = (new(client), ZnodePath.Checked(path));

    /// <summary>Creates a barrier whose calls wait for a session, and continue in the next session if theirs ends.</summary>
    /// <param name="connection">The connection to use.</param>
    /// <param name="path">The znode of the barrier. It is persistent, so the barrier outlives the session.</param>
    public DistributedBarrier(QuorateConnection connection, string path) => (_sessions, _path) = (new(connection), ZnodePath.Checked(path));

    /// <summary>Raises the barrier. Returns false if it was raised already.</summary>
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

    /// <summary>Lifts the barrier, which releases all callers that wait. Returns false if it was not raised.</summary>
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
    /// Waits until the barrier is lifted. Returns only after a server has reported that the znode does not exist. An event alone is not
    /// enough (simulation/docs/incidents.md#s-54-barrier-passed-on-an-unrelated-event).
    /// </summary>
    /// <exception cref="SessionExpiredException">The session of a <see cref="ZooClient"/> has ended.</exception>
    public ValueTask WaitAsync(CancellationToken cancellationToken = default) => new(_sessions.Run(async client =>
    {
        using var watches = new WatchScope();
        while (await RecipeRetries.Retry(() => client.WatchExists(_path, watches, cancellationToken)).ConfigureAwait(IsSimulated)
            is { Value: not null } closed)
            await closed.Changed.WaitForChange(cancellationToken).ConfigureAwait(IsSimulated);
        return true;
    }, cancellationToken));
}
