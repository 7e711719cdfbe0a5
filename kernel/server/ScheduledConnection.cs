namespace Quorate.Kernel;

/// <summary>Represents a host's client connection and its <see cref="ClientScheduler{TPorts}"/> state.</summary>
/// <remarks>Other host threads may change the abstract properties, so the scheduler does not cache them.</remarks>
/// <param name="id">The initial value of <see cref="Id"/>.</param>
public abstract class ScheduledConnection(ConnectionId id)
{
    /// <summary>Gets or sets the ID passed to the server in <see cref="InputKind.ClientOpened"/>.</summary>
    public ConnectionId Id { get; set; } = id;

    /// <summary>
    /// Gets a value indicating whether too many replies are unread. When the congestion clears, call
    /// <see cref="ClientScheduler{TPorts}.Drained"/>.
    /// </summary>
    public abstract bool IsCongested { get; }

    /// <summary>Gets a value indicating whether the server or the host is closing the connection. Its frames are dropped.</summary>
    public abstract bool IsClosing { get; }

    /// <summary>Gets a value indicating whether replies can no longer be sent.</summary>
    public abstract bool IsOutputOver { get; }

    /// <summary>The queued inputs, oldest first.</summary>
    internal Queue<(InputKind Kind, byte[]? Buffer, int Length)> Waiting { get; } = new(0);

    /// <summary>How many bytes of the oldest buffer in <c>Waiting</c> have already been delivered to the server.</summary>
    internal int Position { get; set; }

    /// <summary>
    /// Whether the first frame, the ConnectRequest, has been delivered. Later frames are held back until the server has answered it.
    /// </summary>
    internal bool HasDeliveredFirst { get; set; }

    internal bool HasReply { get; set; }

    /// <summary>Whether the server has throttled the connection.</summary>
    internal bool IsThrottled { get; set; }

    /// <summary>
    /// Whether reading is paused because the queued requests of all connections exceeded <c>Limits.QueuedRequestBytes</c>. The pause ends
    /// when this connection's queue is empty.
    /// </summary>
    internal bool IsPausedForTotal { get; set; }

    /// <summary>Whether the client has stopped reading its replies. The server has been notified, or will be in the next batch.</summary>
    internal bool IsStalled { get; set; }

    /// <summary>Whether the client gave up before its ConnectRequest was delivered. All its frames are dropped.</summary>
    internal bool IsAbandoned { get; set; }

    internal bool IsScheduled { get; set; }

    /// <summary>Whether a SASL packet is being evaluated. Later inputs wait.</summary>
    internal bool AwaitsSasl { get; set; }

    /// <summary>
    /// Whether the host has stopped reading from this connection until <c>IClientPorts.Handled</c> reports that the server has handled its
    /// queued frames.
    /// </summary>
    internal bool AwaitsHandled { get; set; }

    /// <summary>Whether the connection's close event was received.</summary>
    internal bool HasEnd { get; set; }

    /// <summary>Whether the close event was delivered to the server. No input may follow it.</summary>
    internal bool HasDeliveredEnd { get; set; }

    /// <summary>
    /// Returns whether the client has closed the connection, although the host has not read to the end of the stream yet.
    /// </summary>
    internal virtual bool IsEndOnItsWay() => false;

    /// <summary>
    /// Pauses or resumes reading from the connection. May be called when the connection is already in the requested state.
    /// </summary>
    public abstract void Pause(bool pause);

    /// <summary>Reclaims a buffer whose frames have been delivered or dropped.</summary>
    public abstract void Release(byte[] buffer);
}
