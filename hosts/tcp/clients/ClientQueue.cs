namespace Quorate.Hosts.Tcp;

/// <summary>The kernel thread's state of a connection: its id and its queued inputs.</summary>
internal sealed class ClientQueue
{
    /// <summary>The connection's id in the kernel; none before it is opened and after it is closed.</summary>
    public ConnectionId Id { get; set; }

    /// <summary>The queued inputs, oldest first.</summary>
    public Queue<QueuedInput> Waiting { get; } = new(0);

    /// <summary>
    /// Whether reading from the connection is paused until its queue is empty, because all queues together are too large.
    /// </summary>
    public bool IsHeldForAll { get; set; }

    /// <summary>How many bytes of the first input have been delivered.</summary>
    public int Position { get; set; }

    /// <summary>Whether the first frame was delivered. No other is delivered before the reply.</summary>
    public bool HasDeliveredFirst { get; set; }

    /// <summary>Whether the kernel has paused the requests of the connection.</summary>
    public bool IsHeld { get; set; }

    /// <summary>Whether the connection has got a reply.</summary>
    public bool HasReply { get; set; }

    /// <summary>Whether the kernel was notified, or will be after this batch, that the client does not read its replies.</summary>
    public bool IsStalled { get; set; }

    /// <summary>Whether the connection is scheduled to be served.</summary>
    public bool IsScheduled { get; set; }

    /// <summary>Whether a sasl packet is being evaluated. The inputs behind it wait.</summary>
    public bool AwaitsSasl { get; set; }

    /// <summary>The SASL exchange; null before the first sasl packet. Used only while <see cref="AwaitsSasl"/>.</summary>
    public ISaslExchange? Sasl { get; set; }

    /// <summary>Whether the end of the connection is in the queue.</summary>
    public bool HasEnd { get; set; }
}
