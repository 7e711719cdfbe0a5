namespace Quorate.Hosts.Tcp;

/// <summary>A plain TCP connection.</summary>
internal class PlainTransport(Socket socket) : Transport
{
    protected Socket Socket { get; } = socket;

    public override ValueTask<int> Receive(Memory<byte> buffer) => Socket.ReceiveAsync(buffer, SocketFlags.None);

    public override int TrySend(ReadOnlySpan<byte> bytes)
    {
        if (Socket.Blocking)
            Socket.Blocking = false;   // asynchronous operations are not affected
        var sent = Socket.Send(bytes, SocketFlags.None, out var error);
        return error switch
        {
            SocketError.Success => sent,
            SocketError.WouldBlock => 0,
            _ => throw new SocketException((int)error),
        };
    }

    public override ValueTask<int> Send(ReadOnlyMemory<byte> bytes) => Socket.SendAsync(bytes, SocketFlags.None);

    public override ValueTask Shutdown()
    {
        try
        {
            Socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (IsEnd(e))
        {
            // The peer has closed the connection already.
        }
        return ValueTask.CompletedTask;
    }

    public override void Dispose() => Socket.Dispose();
}
