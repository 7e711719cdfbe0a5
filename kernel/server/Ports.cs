namespace Quorate.Kernel;

/// <summary>
/// Defines the services that a host provides to the server. Spans are valid only during the call. Implementations must not block or call
/// back into the server.
/// </summary>
public interface IPorts
{
    /// <summary>Sends a frame to another member. The frame may be lost.</summary>
    void Send(ServerId to, ReadOnlySpan<byte> frame);

    /// <summary>Appends complete frames to a connection's output. Has no effect if the connection is closed.</summary>
    void Reply(ConnectionId to, ReadOnlySpan<byte> frames);

    /// <summary>Closes a connection after its output is written. The server still receives <see cref="InputKind.ClientClosed"/>.</summary>
    void Close(ConnectionId connection);

    /// <summary>Stops or resumes reading from a connection.</summary>
    void Throttle(ConnectionId connection, bool isThrottled);

    /// <summary>
    /// Starts a disk operation, such as a read, write or flush. The host reports its completion later as <see cref="InputKind.DiskDone"/>.
    /// </summary>
    void Disk(in Effect request, ReadOnlySpan<byte> bytes);
}
