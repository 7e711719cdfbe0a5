using System.Globalization;

namespace Quorate;

/// <summary>
/// A first-in, first-out queue for any number of producers and consumers. Use it for work items, not for large amounts of data: the servers
/// keep all items in memory.
/// </summary>
/// <remarks>
/// An item is a znode <c>PATH/items/item-NUMBER</c>. The client that deletes it has taken it, so no other client gets it, and it is lost if
/// that client then fails. Clients that wait for items queue for a <see cref="DistributedLock"/> at <c>PATH/line</c>; only its holder
/// watches the list.
/// </remarks>
public sealed class DistributedQueue
{
    private const string Item = "item-";

    private readonly string _items, _line;
    private readonly SessionSource _sessions;

    /// <summary>Creates a queue that you can use until the session ends.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The znode of the queue.</param>
    public DistributedQueue(ZooClient client, string path)
        : this(new SessionSource(client), path) { }

    /// <summary>Creates a queue whose calls wait for a session, and continue in the next session if theirs ends.</summary>
    /// <param name="connection">The connection to use.</param>
    /// <param name="path">The znode of the queue.</param>
    public DistributedQueue(QuorateConnection connection, string path)
        : this(new SessionSource(connection), path) { }

    private DistributedQueue(SessionSource sessions, string path) =>
        (_sessions, _items, _line) = (sessions, ZnodePath.Child(path, "items"), ZnodePath.Child(path, "line"));

    /// <summary>Adds an item, and returns the path of its znode.</summary>
    /// <exception cref="UnknownOutcomeException">The connection was lost. The item may have been added.</exception>
    /// <exception cref="ConnectionLossException">The connection was lost. The item was not added.</exception>
    public ValueTask<string> EnqueueAsync(ReadOnlyMemory<byte> item, CancellationToken cancellationToken = default) =>
        new(_sessions.Run(client => Enqueue(client, item, cancellationToken), cancellationToken));

    /// <summary>Returns the number of items.</summary>
    public ValueTask<int> CountAsync(CancellationToken cancellationToken = default) =>
        new(_sessions.Run(client => Count(client, cancellationToken), cancellationToken));

    /// <summary>Takes the first item. Returns null if the queue is empty.</summary>
    /// <param name="cancellationToken">Cancels the call. If an item is being taken already, the call completes and returns it.</param>
    /// <exception cref="UnknownOutcomeException">
    /// The connection was lost while an item was taken, and the item is gone: this call or another client has taken it.
    /// </exception>
    public ValueTask<byte[]?> TryDequeueAsync(CancellationToken cancellationToken = default) =>
        new(_sessions.Run(client => TryDequeue(client, cancellationToken), cancellationToken));

    /// <summary>Takes the first item. If the queue is empty, waits for one.</summary>
    /// <param name="cancellationToken">Cancels the wait. If an item is being taken already, the call completes and returns it.</param>
    /// <exception cref="UnknownOutcomeException">
    /// The connection was lost while an item was taken, and the item is gone: this call or another client has taken it.
    /// </exception>
    /// <exception cref="SessionExpiredException">The session of a <see cref="ZooClient"/> has ended.</exception>
    public ValueTask<byte[]> DequeueAsync(CancellationToken cancellationToken = default) =>
        new(_sessions.Run(client => Dequeue(client, cancellationToken), cancellationToken));

    private async Task<string> Enqueue(ZooClient client, ReadOnlyMemory<byte> item, CancellationToken cancellationToken) =>
        (await client.CreateBelowContainers(ZnodePath.Child(_items, Item), item, ZnodeKind.PersistentSequential, cancellationToken)
            .ConfigureAwait(IsSimulated)).Path;

    private async Task<int> Count(ZooClient client, CancellationToken cancellationToken) =>
        (await Waiting(client, cancellationToken).ConfigureAwait(IsSimulated)).Count;

    private async Task<byte[]?> TryDequeue(ZooClient client, CancellationToken cancellationToken)
    {
        foreach (var name in await Waiting(client, cancellationToken).ConfigureAwait(IsSimulated))
            if (await TryTake(client, ZnodePath.Child(_items, name), cancellationToken).ConfigureAwait(IsSimulated) is { } item)
                return item;
        return null;
    }

    private async Task<byte[]> Dequeue(ZooClient client, CancellationToken cancellationToken)
    {
        if (await TryDequeue(client, cancellationToken).ConfigureAwait(IsSimulated) is { } first)
            return first;
        var turn = await client.Lock(_line).AcquireAsync(cancellationToken: cancellationToken).ConfigureAwait(IsSimulated);
        await using var disposingTurn = turn.ConfigureAwait(IsSimulated);
        while (true)
        {
            var changed = await WatchItems(client, cancellationToken).ConfigureAwait(IsSimulated);
            if (await TryDequeue(client, cancellationToken).ConfigureAwait(IsSimulated) is { } item)
                return item;
            await changed.WaitForChange(cancellationToken).ConfigureAwait(IsSimulated);
        }
    }

    /// <summary>
    /// Returns the names of the items, oldest first. Their numbers wrap around (S-48): the item whose number is slightly ahead is the later
    /// one.
    /// </summary>
    private async Task<List<string>> Waiting(ZooClient client, CancellationToken cancellationToken)
    {
        var names = (await client.ListOrNone(_items, cancellationToken).ConfigureAwait(IsSimulated))
            .Where(static name => name.StartsWith(Item, StringComparison.Ordinal)).ToList();
        names.Sort(static (a, b) => unchecked(Number(a) - Number(b)));
        return names;
    }

    private static int Number(string name) =>
        int.TryParse(name.AsSpan(Item.Length), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>Watches the list of items. Creates it if necessary, since the servers delete empty containers.</summary>
    private async Task<Task> WatchItems(ZooClient client, CancellationToken cancellationToken)
    {
        while (true)
            try
            {
                return (await client.WatchChildrenAsync(_items, cancellationToken).ConfigureAwait(IsSimulated)).Changed;
            }
            catch (NoNodeException)
            {
                await client.EnsureContainers(_items, cancellationToken).ConfigureAwait(IsSimulated);
            }
            catch (ConnectionLossException)
            {
                // Retry: the next attempt waits for the connection.
            }
    }

    private async Task<byte[]?> TryTake(ZooClient client, string item, CancellationToken cancellationToken)
    {
        try
        {
            var (data, _) = await RecipeRetries.Retry(() => client.GetDataAsync(item, cancellationToken)).ConfigureAwait(IsSimulated);
            await Delete(client, item).ConfigureAwait(IsSimulated);
            return data;
        }
        catch (NoNodeException)
        {
            return null;   // another client has taken it
        }
    }

    /// <summary>
    /// Deletes an item. Cannot be cancelled, since an item deleted by a cancelled call would be lost. If the outcome is unknown, it checks
    /// whether the item still exists.
    /// </summary>
    private async Task Delete(ZooClient client, string item)
    {
        while (true)
            try
            {
                await client.DeleteAsync(item).ConfigureAwait(IsSimulated);
                return;
            }
            catch (UnknownOutcomeException)
            {
                if (!await IsThere(client, item).ConfigureAwait(IsSimulated))
                    throw;
            }
            catch (ConnectionLossException)
            {
                // Not carried out. Retry.
            }
    }

    private async Task<bool> IsThere(ZooClient client, string item)
    {
        try
        {
            return await RecipeRetries.Retry(() => client.ExistsAsync(item)).ConfigureAwait(IsSimulated) is not null;
        }
        catch (Exception problem) when (problem is ZooException or ObjectDisposedException)
        {
            return false;   // the session has ended, so the outcome stays unknown
        }
    }
}
