namespace Quorate;

/// <summary>
/// Helpers that retry a recipe's requests after connection loss. They retry only requests that are safe to repeat, in the same session.
/// Each attempt waits for a connection without a timeout.
/// </summary>
internal static class RecipeRetries
{
    private static readonly TimeSpan OverloadPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Retries until there is a reply. For reads, and for writes that are safe to repeat.</summary>
    public static async Task<T> Retry<T>(Func<ValueTask<T>> ask)
    {
        while (true)
            try
            {
                return await CallTime.WithoutTimeout(ask).ConfigureAwait(IsSimulated);
            }
            catch (QuorateException lost) when (lost.Code == ErrorCode.ConnectionLoss)
            {
                // Retry: the next attempt waits for the connection.
            }
    }

    /// <summary>Makes a read without a timeout, and repeats it while the client or its server has too many requests.</summary>
    public static async Task<T> ReadWhenThereIsRoom<T>(
        this QuorateSession session, Func<ValueTask<T>> read, CancellationToken cancellationToken)
    {
        while (true)
            try
            {
                return await CallTime.WithoutTimeout(read).ConfigureAwait(IsSimulated);
            }
            catch (TooManyRequestsException)
            {
                await Task.Delay(OverloadPause, session.Time, cancellationToken).ConfigureAwait(IsSimulated);
            }
    }

    /// <summary>Returns the children of a znode that need not exist, and watches for their first change.</summary>
    public static async Task<Watched<IReadOnlyList<string>>> WatchChildrenOrCreation(
        this QuorateSession session, string path, WatchScope? scope, CancellationToken cancellationToken)
    {
        while (true)
            try
            {
                var (children, changed) = await session.WatchChildren(path, scope, cancellationToken).ConfigureAwait(IsSimulated);
                return new(children.Names, changed);
            }
            catch (NoNodeException)
            {
                var (stat, created) = await session.WatchExists(path, scope, cancellationToken).ConfigureAwait(IsSimulated);
                if (stat is null)
                    return new([], created);
            }
    }

    /// <summary>Deletes a znode that only this session deletes. It may be gone already.</summary>
    public static async Task Remove(this QuorateSession session, string path, CancellationToken cancellationToken)
    {
        while (true)
            try
            {
                await CallTime.WithoutTimeout(() => session.DeleteAsync(path, cancellationToken: cancellationToken))
                    .ConfigureAwait(IsSimulated);
                return;
            }
            catch (NoNodeException)
            {
                return;
            }
            catch (QuorateException lost) when (lost.Code == ErrorCode.ConnectionLoss)
            {
                // The outcome is unknown. The next attempt finds out.
            }
    }

    /// <summary>
    /// Deletes an ephemeral znode of this session that is no longer needed. Its create request may have been cancelled and may still be
    /// carried out. The caller need not wait: without a connection the znode is deleted after the reconnect, or when the session ends.
    /// </summary>
    public static async Task Abandon(this QuorateSession session, string path)
    {
        var cleanUp = new TaskCompletionSource();
        if (!session.CleanUps.TryAdd(path, cleanUp.Task))
            return;   // nothing was created since the pending clean-up began
        await RemoveIfOwn(session, path).ConfigureAwait(IsSimulated);
        session.CleanUps.TryRemove(path, out _);
        cleanUp.SetResult();
    }

    private static async Task RemoveIfOwn(QuorateSession session, string path)
    {
        while (true)
            try
            {
                if (await Retry(() => session.ExistsAsync(path)).ConfigureAwait(IsSimulated) is { } stat
                    && stat.EphemeralOwner == session.Id)
                    await session.Remove(path, CancellationToken.None).ConfigureAwait(IsSimulated);
                return;
            }
            catch (TooManyRequestsException)
            {
                await Task.Delay(OverloadPause, session.Time).ConfigureAwait(IsSimulated);
            }
            catch (Exception problem) when (problem is QuorateException or ObjectDisposedException)
            {
                return;   // the session has ended, and the znode with it
            }
    }

    /// <summary>Creates an ephemeral znode. Also succeeds if this session already created it in an attempt whose reply was lost.</summary>
    /// <exception cref="NodeExistsException">Another session owns a znode at the path.</exception>
    public static async Task<Stat> CreateOwn(this QuorateSession session, string path, CancellationToken cancellationToken)
    {
        // Wait for a pending cleanup of this path, which would otherwise delete the new znode.
        if (session.CleanUps.TryGetValue(path, out var cleanUp))
            await cleanUp.WaitAsync(cancellationToken).ConfigureAwait(IsSimulated);
        while (true)
            try
            {
                var creating =
                    CallTime.WithoutTimeout(() => session.CreateBelowContainers(path, default, ZnodeKind.Ephemeral, cancellationToken));
                return (await creating.ConfigureAwait(IsSimulated)).Stat;
            }
            catch (NodeExistsException)
            {
                if (await Retry(() => session.ExistsAsync(path, cancellationToken)).ConfigureAwait(IsSimulated) is not { } stat)
                    continue;
                if (stat.EphemeralOwner != session.Id)
                    throw;
                return stat;
            }
            catch (QuorateException lost) when (lost.Code == ErrorCode.ConnectionLoss)
            {
                // The outcome is unknown. The next attempt finds out.
            }
    }

    /// <summary>
    /// Creates a znode. Missing ancestors become containers, which the servers delete some time after their last child is removed.
    /// </summary>
    public static async Task<CreatedZnode> CreateBelowContainers(
        this QuorateSession session, string path, ReadOnlyMemory<byte> data, ZnodeKind kind, CancellationToken cancellationToken)
    {
        while (true)
            try
            {
                return await session.CreateAsync(path, data, kind, cancellationToken: cancellationToken).ConfigureAwait(IsSimulated);
            }
            catch (NoNodeException)
            {
                await session.EnsureContainers(ZnodePath.Parent(path), cancellationToken).ConfigureAwait(IsSimulated);
            }
    }

    /// <summary>Returns the names of the children; an empty list if the znode does not exist.</summary>
    public static async Task<IReadOnlyList<string>> ListOrNone(
        this QuorateSession session, string path, CancellationToken cancellationToken)
    {
        try
        {
            return (await Retry(() => session.GetChildrenAsync(path, cancellationToken)).ConfigureAwait(IsSimulated)).Names;
        }
        catch (NoNodeException)
        {
            return [];
        }
    }
}
