namespace Quorate.Kernel;

/// <summary>A client connection of a host, with its state in the <see cref="ClientScheduler{TPorts}"/>.</summary>
/// <remarks>Other threads of the host may change the abstract properties. So the scheduler keeps no copies of them.</remarks>
/// <param name="id">The first value of <see cref="Id"/>.</param>
public abstract class ScheduledConnection(ConnectionId id)
{
    /// <summary>The id that the server knows from <see cref="InputKind.ClientOpened"/>.</summary>
    public ConnectionId Id { get; set; } = id;

    /// <summary>Whether too many replies are unread. When that ends, call <see cref="ClientScheduler{TPorts}.Drained"/>.</summary>
    public abstract bool IsCongested { get; }

    /// <summary>Whether the server or the host is closing the connection. Its frames are dropped.</summary>
    public abstract bool IsClosing { get; }

    /// <summary>Whether replies can no longer be sent.</summary>
    public abstract bool IsOutputOver { get; }

    /// <summary>The queued inputs, oldest first.</summary>
    internal Queue<(InputKind Kind, byte[]? Buffer, int Length)> Waiting { get; } = new(0);

    /// <summary>How many bytes of the first input have been delivered.</summary>
    internal int Position { get; set; }

    /// <summary>Whether the first frame was delivered. No other is delivered before the reply.</summary>
    internal bool HasDeliveredFirst { get; set; }

    internal bool HasReply { get; set; }

    /// <summary>Whether the server has throttled the connection.</summary>
    internal bool IsThrottled { get; set; }

    /// <summary>Whether reading is paused until this queue is empty, because all queues together are too large.</summary>
    internal bool IsPausedForTotal { get; set; }

    /// <summary>Whether the server was told, or will be in the next batch, that the client does not read its replies.</summary>
    internal bool IsStalled { get; set; }

    /// <summary>Whether the client gave up before its ConnectRequest was delivered. All its frames are dropped.</summary>
    internal bool IsAbandoned { get; set; }

    internal bool IsScheduled { get; set; }

    /// <summary>Whether a sasl packet is being evaluated. The inputs behind it wait.</summary>
    internal bool AwaitsSasl { get; set; }

    /// <summary>Whether the host reads no further until it is told that the queued frames are handled.</summary>
    internal bool AwaitsHandled { get; set; }

    /// <summary>Whether the end of the connection was received.</summary>
    internal bool HasEnd { get; set; }

    /// <summary>Whether the end of the connection was delivered. No input may follow it.</summary>
    internal bool HasDeliveredEnd { get; set; }

    /// <summary>Returns whether the client has ended the connection, although the host has not read up to that end yet.</summary>
    internal virtual bool IsEndOnItsWay() => false;

    /// <summary>Stops or resumes reading from the connection. A call may repeat the present state.</summary>
    public abstract void Pause(bool pause);

    /// <summary>Takes back a buffer whose frames were delivered or dropped.</summary>
    public abstract void Release(byte[] buffer);
}
