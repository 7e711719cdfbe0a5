namespace Quorate.Hosts.Tcp;

/// <summary>The stream below TLS. During the handshake, its operations continue on the thread pool.</summary>
/// <remarks>A handshake computes signatures and reads the system's certificates. It must not run on a thread that serves sockets.</remarks>
internal sealed class HandshakeStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    private const byte HandshakeRecord = 22;

    /// <summary>Whether the handshake is over.</summary>
    public bool IsEstablished { get; set; }

    /// <summary>Waits for the first byte of a connection, and returns whether it begins a TLS handshake. The byte stays unread.</summary>
    /// <exception cref="OperationCanceledException">Nothing has arrived in time.</exception>
    public static async Task<bool> Begins(Socket socket, TimeSpan timeout)
    {
        using var late = new CancellationTokenSource(timeout);
        var first = new byte[1];
        await socket.ReceiveAsync(first, SocketFlags.Peek, late.Token);
        return first[0] == HandshakeRecord;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        IsEstablished ? base.ReadAsync(buffer, cancellationToken) : ReadOnPool(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        IsEstablished ? base.WriteAsync(buffer, cancellationToken) : WriteOnPool(buffer, cancellationToken);

    private async ValueTask<int> ReadOnPool(Memory<byte> buffer, CancellationToken cancel)
    {
        var count = await base.ReadAsync(buffer, cancel);
        await Task.Yield();
        return count;
    }

    private async ValueTask WriteOnPool(ReadOnlyMemory<byte> buffer, CancellationToken cancel)
    {
        await base.WriteAsync(buffer, cancel);
        await Task.Yield();
    }
}
