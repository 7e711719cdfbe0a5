namespace Quorate;

/// <summary>A connection to one server. Calls never overlap or block, and <see cref="Close"/> is always the last call.</summary>
internal interface IClientLink
{
    /// <summary>Sends bytes, in order. The span is valid only during the call.</summary>
    void Send(ReadOnlySpan<byte> bytes);

    /// <summary>Closes the connection after all bytes have been sent. The owner receives no further callbacks.</summary>
    void Close();

    /// <summary>The local address of the open connection, or null if the transport has none.</summary>
    IPAddress? LocalAddress => null;
}

/// <summary>
/// Receives connection events: <see cref="Opened"/>, then any number of <see cref="Received"/> calls, and finally <see cref="Closed"/>,
/// which can occur at any time. Calls for the same connection never overlap and must not block.
/// </summary>
internal interface ILinkOwner
{
    /// <summary>Called when the connection is established.</summary>
    void Opened();

    /// <summary>Called when bytes arrive. They may start or end mid-frame. The span is valid only during the call.</summary>
    void Received(ReadOnlySpan<byte> bytes);

    /// <summary>Called when the connection fails to open or is closed. <paramref name="reason"/> describes the cause.</summary>
    void Closed(string reason);
}

/// <summary>
/// Represents the network and the clock of a connection in a test. The in-memory cluster and the chaos kit provide instances for
/// <see cref="QuorateOptions.Transport"/>. You cannot derive from this class.
/// </summary>
public abstract class ClientTransport
{
    internal ClientTransport() { }

    /// <summary>
    /// The clock and timers. Timestamps must keep advancing while the machine is suspended; otherwise, the client could hold a lock
    /// past its lease deadline.
    /// </summary>
    internal abstract TimeProvider Time { get; }

    /// <summary>Starts connecting and returns immediately. <paramref name="owner"/> is not called until this method has returned.</summary>
    internal abstract IClientLink Connect(ServerAddress server, ILinkOwner owner);

    /// <summary>Queues a work item. The item must not run until this method has returned.</summary>
    internal virtual void Run(IThreadPoolWorkItem work) => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);

    /// <summary>Reports an attempt to open a session. The chaos kit fails a run in which a connection can never have one.</summary>
    internal virtual void AttemptBegins(ConnectionString servers) { }

    /// <summary>Reports the outcome of such an attempt: null if the session is open.</summary>
    internal virtual void AttemptEnded(ConnectionString servers, Exception? problem) { }

    /// <summary>Reports a lock or leadership that a client has acquired. The chaos kit describes it when a run fails.</summary>
    internal virtual void Acquired(LeaseKind kind, string path, ContenderHandle lease) { }
}
