namespace Quorate.Kernel;

/// <summary>
/// The services that a host provides to the server. Spans are valid only during the call. Calls must not block and must not call the
/// server.
/// </summary>
public interface IPorts
{
    /// <summary>Sends a frame to another member. The frame may be lost.</summary>
    void Send(ServerId to, ReadOnlySpan<byte> frame);

    /// <summary>Appends whole frames to the output of a connection. Ignored if the connection is closed.</summary>
    void Reply(ConnectionId to, ReadOnlySpan<byte> frames);

    /// <summary>Closes a connection after its output is written. The server still receives <see cref="InputKind.ClientClosed"/>.</summary>
    void Close(ConnectionId connection);

    /// <summary>Stops or resumes reading from a connection.</summary>
    void Throttle(ConnectionId connection, bool isThrottled);

    /// <summary>Starts a disk request of any of the six kinds. It completes later with <see cref="InputKind.DiskDone"/>.</summary>
    void Disk(in Effect request, ReadOnlySpan<byte> bytes);
}
