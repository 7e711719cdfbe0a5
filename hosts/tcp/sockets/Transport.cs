namespace Quorate.Hosts.Tcp;

/// <summary>The byte stream of a connection, plain or encrypted. At most one receive and one send may be pending.</summary>
internal abstract class Transport : IDisposable
{
    /// <summary>Receives into <paramref name="buffer"/>. Returns 0 when either side has closed the connection.</summary>
    public abstract ValueTask<int> Receive(Memory<byte> buffer);

    /// <summary>Sends as many bytes as possible without blocking. Returns their number.</summary>
    /// <exception cref="SocketException">The connection has failed.</exception>
    public abstract int TrySend(ReadOnlySpan<byte> bytes);

    /// <summary>Sends at least one of <paramref name="bytes"/>; waits if the socket is full. Returns the number of bytes sent.</summary>
    public abstract ValueTask<int> Send(ReadOnlyMemory<byte> bytes);

    /// <summary>Sends all of <paramref name="bytes"/>; waits while the socket is full.</summary>
    public async ValueTask SendAll(ReadOnlyMemory<byte> bytes)
    {
        while (!bytes.IsEmpty)
            bytes = bytes[await Send(bytes)..];
    }

    /// <summary>Returns the extra memory that the transport holds during a <see cref="Send"/> of the given number of bytes.</summary>
    public virtual int MemoryToSend(int bytes) => 0;

    /// <summary>
    /// Gracefully shuts down both directions. A pending receive returns 0. Never throws, even if the peer has already closed.
    /// </summary>
    public abstract ValueTask Shutdown();

    /// <summary>Closes the connection immediately. Pending operations fail.</summary>
    public abstract void Dispose();

    /// <summary>Whether an exception of a receive or a send means that the connection has ended.</summary>
    public static bool IsEnd(Exception e) =>
        e is SocketException or IOException or ObjectDisposedException or OperationCanceledException or InvalidOperationException;
}
