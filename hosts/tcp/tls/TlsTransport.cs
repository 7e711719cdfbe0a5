namespace Quorate.Hosts.Tcp;

/// <summary>A TLS session over a TCP connection, after its handshake.</summary>
/// <remarks>TrySend sends nothing, since a write of SslStream may wait. The kernel thread encrypts only small sends.</remarks>
/// <param name="socket">The connection.</param>
/// <param name="stream">The session.</param>
/// <param name="senders">The threads that encrypt large sends; null for the thread pool.</param>
internal abstract class TlsTransport(Socket socket, SslStream stream, WorkerThreads? senders = null) : Transport
{
    /// <summary>The size up to which encrypting inline is cheaper than handing off to another thread.</summary>
    private const int InlineBytesMax = 4 << 10;

    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(2);

    public override ValueTask<int> Receive(Memory<byte> buffer) => stream.ReadAsync(buffer);

    /// <summary>Allows for the encrypted copy of the data, which is held in a pooled array of up to twice its size.</summary>
    public override int MemoryToSend(int bytes) => 2 * bytes;

    public override int TrySend(ReadOnlySpan<byte> bytes) => 0;

    public override async ValueTask<int> Send(ReadOnlyMemory<byte> bytes)
    {
        var isLarge = bytes.Length > InlineBytesMax;
        if (isLarge && senders is not null)
            await senders;
        else if (isLarge)
            await Task.Yield();
        await WriteRecords(bytes);
        return bytes.Length;
    }

    public override async ValueTask Shutdown()
    {
        try
        {
            // Send close_notify, so that the peer can distinguish a normal end from an aborted connection. The timeout is needed because
            // the send buffer may be full if the client is not reading.
            await stream.ShutdownAsync().WaitAsync(ShutdownTimeout);
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (!IsEnd(e))
        {
            // close_notify timed out, or the TLS library refused to send it, as it does after a corrupt record or during renegotiation.
            Dispose();
        }
        catch (Exception e) when (IsEnd(e))
        {
            // The peer has closed the connection already.
        }
    }

    public override void Dispose() => stream.Dispose();

    /// <summary>Encrypts and sends bytes, starting with a new TLS record.</summary>
    protected virtual ValueTask WriteRecords(ReadOnlyMemory<byte> bytes) => stream.WriteAsync(bytes);
}
