namespace Quorate.Hosts.Tcp;

/// <summary>The limit for the memory of received requests that wait to be processed, of all clients together.</summary>
/// <remarks>
/// Above it, the server stops reading from each connection that adds to them, until the queue of that connection is empty. Kernel thread
/// only.
/// </remarks>
internal sealed class QueueBudget(long max)
{
    private long _bytes;

    /// <summary>Adds an input to the queue of a connection.</summary>
    public void Enqueue(ClientSocket client, in QueuedInput input)
    {
        var queue = client.Queue;
        queue.Waiting.Enqueue(input);
        _bytes += input.MemorySize;
        if (queue.IsHeldForAll || _bytes <= max)
            return;
        queue.IsHeldForAll = true;
        client.Hold(PauseReasons.AllQueuedRequests, true);
    }

    /// <summary>Removes the first input from the queue of a connection. It was processed.</summary>
    public QueuedInput Dequeue(ClientSocket client)
    {
        var queue = client.Queue;
        var input = queue.Waiting.Dequeue();
        client.Processed(input.MemorySize);
        _bytes -= input.MemorySize;
        if (queue.IsHeldForAll && queue.Waiting.Count == 0)
        {
            queue.IsHeldForAll = false;
            client.Hold(PauseReasons.AllQueuedRequests, false);
        }
        return input;
    }
}
