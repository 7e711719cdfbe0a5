namespace Quorate;

/// <summary>
/// Represents a first-in, first-out queue for any number of producers and consumers. Use it for work items, not for large amounts of data:
/// the servers keep all items in memory. Create one with <see cref="QuorateConnection.Queue"/>.
/// </summary>
/// <remarks>
/// Each item is a znode named <c>PATH/items/ID-item-NUMBER</c>. A client dequeues an item by deleting it, so no other client receives the
/// item, and it is lost if that client then fails. The client also creates a short-lived <c>PATH/items/receipt-ID</c>, from which it learns
/// the outcome if the reply is lost, or <c>PATH/receipt-ID</c> if an ACL denies that. Waiting consumers queue for a
/// <see cref="DistributedLock"/> at <c>PATH/line</c>; only the lock holder watches the item list.
/// </remarks>
public sealed class DistributedQueue
{
    private readonly string _items, _line;
    private readonly SessionSource _sessions;

    internal DistributedQueue(SessionSource sessions, string path) =>
        (_sessions, _items, _line) = (sessions, ZnodePath.Child(ZnodePath.Checked(path), "items"), ZnodePath.Child(path, "line"));

    /// <summary>Adds an item to the queue and returns its znode path.</summary>
    /// <exception cref="UnknownOutcomeException">The connection was lost. The item may have been added.</exception>
    /// <exception cref="ConnectionLossException">The connection was lost. The item was not added.</exception>
    public ValueTask<string> EnqueueAsync(ReadOnlyMemory<byte> item, CancellationToken cancellationToken = default) =>
        new(_sessions.Call(OpCode.Create, _items, (session, _) => Enqueue(session, item, cancellationToken), cancellationToken));

    /// <summary>Returns the number of items.</summary>
    public ValueTask<int> CountAsync(CancellationToken cancellationToken = default) =>
        new(_sessions.Call(OpCode.GetChildren, _items, Count, cancellationToken));

    /// <summary>Removes and returns the first item, or returns <see langword="null"/> if the queue is empty.</summary>
    /// <param name="cancellationToken">
    /// A token to cancel the operation. If an item is already being removed, the call completes and returns it.
    /// </param>
    /// <exception cref="UnknownOutcomeException">
    /// The session ended while an item was being removed, or the servers allowed no receipt. This call may have removed the item.
    /// </exception>
    public ValueTask<byte[]?> TryDequeueAsync(CancellationToken cancellationToken = default) =>
        new(_sessions.Call(OpCode.GetChildren, _items, TryDequeue, cancellationToken));

    /// <summary>Removes and returns the first item, waiting for one if the queue is empty.</summary>
    /// <param name="cancellationToken">
    /// A token to cancel the wait. If an item is already being removed, the call completes and returns it.
    /// </param>
    /// <exception cref="UnknownOutcomeException">
    /// The session ended while an item was being removed, or the servers allowed no receipt. This call may have removed the item.
    /// </exception>
    public ValueTask<byte[]> DequeueAsync(CancellationToken cancellationToken = default) =>
        new(_sessions.Run(session => Dequeue(session, cancellationToken), cancellationToken));

    private async Task<string> Enqueue(QuorateSession session, ReadOnlyMemory<byte> item, CancellationToken cancellationToken)
    {
        // Sequence numbers repeat once the parent's counter is exhausted. Without the random prefix, a consumer could read one item and
        // delete a later item with the same name.
        var name = string.Create(CultureInfo.InvariantCulture, $"{session.NewSeed() >> 16:x12}-{QueueBacklog.Marker}");
        var path = ZnodePath.Child(_items, name);
        return (await session.CreateBelowContainers(path, item, ZnodeKind.PersistentSequential, cancellationToken)
            .ConfigureAwait(IsSimulated)).Path;
    }

    private async Task<int> Count(QuorateSession session, CancellationToken cancellationToken) =>
        (await session.ListOrNone(_items, cancellationToken).ConfigureAwait(IsSimulated)).Count(QueueBacklog.IsItem);

    private Task<byte[]?> TryDequeue(QuorateSession session, CancellationToken cancellationToken) =>
        QueueConsumer.TryDequeue(session, _items, cancellationToken);

    private async Task<byte[]> Dequeue(QuorateSession session, CancellationToken cancellationToken)
    {
        if (await TryDequeue(session, cancellationToken).ConfigureAwait(IsSimulated) is { } first)
            return first;
        var line = session.Lock(_line, new() { Layout = LeaseLayout.Curator });
        var turn = await line.AcquireAsync(cancellationToken: cancellationToken).ConfigureAwait(IsSimulated);
        await using var disposingTurn = turn.ConfigureAwait(IsSimulated);
        using var watches = new WatchScope();
        while (true)
        {
            var changed = await RecipeRetries.Retry(() => WatchItems(session, watches, cancellationToken)).ConfigureAwait(IsSimulated);
            if (await TryDequeue(session, cancellationToken).ConfigureAwait(IsSimulated) is { } item)
                return item;
            await changed.WaitForChange(cancellationToken).ConfigureAwait(IsSimulated);
        }
    }

    /// <summary>Watches the list of items. Creates it if necessary, since the servers delete empty containers.</summary>
    private async ValueTask<Task> WatchItems(QuorateSession session, WatchScope watches, CancellationToken cancellationToken)
    {
        while (true)
            try
            {
                return (await session.WatchChildren(_items, watches, cancellationToken).ConfigureAwait(IsSimulated)).Changed;
            }
            catch (NoNodeException)
            {
                await session.EnsureContainers(_items, cancellationToken).ConfigureAwait(IsSimulated);
            }
    }
}
