namespace Quorate;

/// <summary>A connection to one server. Calls do not overlap, do not block, and end with <see cref="Close"/>.</summary>
public interface IClientLink
{
    /// <summary>Sends bytes, in order. The span is valid only during the call.</summary>
    void Send(ReadOnlySpan<byte> bytes);

    /// <summary>Closes the connection after all bytes are sent. The owner gets no more calls.</summary>
    void Close();

    /// <summary>The local address of the open connection; null if the transport has none.</summary>
    IPAddress? LocalAddress => null;
}

/// <summary>
/// The receiver of a connection's events: first <see cref="Opened"/>, then any number of <see cref="Received"/>, finally
/// <see cref="Closed"/>, which can come at any time. Calls for the same connection do not overlap, and must not block.
/// </summary>
public interface ILinkOwner
{
    /// <summary>The connection is open.</summary>
    void Opened();

    /// <summary>Bytes have arrived; they may begin and end within a frame. The span is valid only during the call.</summary>
    void Received(ReadOnlySpan<byte> bytes);

    /// <summary>The connection could not be opened, or was closed; <paramref name="reason"/> describes why.</summary>
    void Closed(string reason);
}

/// <summary>
/// The environment of a client: connections, clock and scheduler. There are implementations for TCP, for a server in the same process, and
/// for the simulator.
/// </summary>
public abstract class ClientTransport
{
    /// <summary>
    /// The clock and timers. The timestamps must include the time for which the computer was suspended; otherwise the client could hold a
    /// lock after its fence.
    /// </summary>
    public abstract TimeProvider Time { get; }

    /// <summary>Begins to connect, and returns at once. <paramref name="owner"/> is called only after this method has returned.</summary>
    public abstract IClientLink Connect(ServerAddress server, ILinkOwner owner);

    /// <summary>Queues work. It must not run before the call has returned.</summary>
    protected internal virtual void Run(IThreadPoolWorkItem work) => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);

    /// <summary>Reports a lock or leadership that a client has acquired. The chaos kit describes it when a run fails.</summary>
    internal virtual void Acquired(LeaseKind kind, string path, ContenderHandle lease) { }
}
