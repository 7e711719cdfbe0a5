namespace Quorate.Hosts.Tcp;

/// <summary>A per-connection object that holds memory, and that an <see cref="EvictionQueue{T}"/> can track for eviction.</summary>
internal interface IEvictable
{
    /// <summary>
    /// The <see cref="Environment.TickCount64"/> at which the connection last made progress. Only the eviction queue uses it.
    /// </summary>
    long WaitsSince { get; set; }
}

/// <summary>The connections that hold memory while they wait for their clients, in the order of their last progress. Thread-safe.</summary>
/// <remarks>
/// At a limit, the server closes the connection that has waited longest. The size of a request or reply is no guide: a healthy client that
/// has just begun with a large reply holds more memory than a client that stopped in the middle of it.
/// </remarks>
/// <typeparam name="T">The part of a connection that holds the memory.</typeparam>
internal sealed class EvictionQueue<T>
    where T : class, IEvictable
{
    private readonly object _gate = new();
    private readonly LinkedList<T> _waiting = [];

    /// <summary>
    /// Adds or moves the given connection to the back of the queue, so that it is evicted last. Only the thread that serves the connection
    /// may call this.
    /// </summary>
    public void Add(LinkedListNode<T> connection)
    {
        lock (_gate)
        {
            connection.List?.Remove(connection);
            connection.Value.WaitsSince = Environment.TickCount64;
            _waiting.AddLast(connection);
        }
    }

    /// <summary>Removes a connection if it is in the list. Only the thread that serves the connection may call this.</summary>
    public void Remove(LinkedListNode<T>? connection)
    {
        // Most calls find nothing to remove. They need no lock, since no other thread adds this connection.
        if (connection?.List is null)
            return;
        lock (_gate)
            connection.List?.Remove(connection);
    }

    /// <summary>
    /// Removes and returns the connection that has waited longest; null if the queue is empty, or if that connection has waited less than
    /// <paramref name="atLeast"/>.
    /// </summary>
    public T? TakeOldest(TimeSpan atLeast = default)
    {
        lock (_gate)
        {
            if (_waiting.First is not { } oldest || Environment.TickCount64 - oldest.Value.WaitsSince < atLeast.TotalMilliseconds)
                return null;
            _waiting.RemoveFirst();
            return oldest.Value;
        }
    }
}
