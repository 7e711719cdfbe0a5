namespace Quorate.Hosts.Tcp;

/// <summary>A plain TCP connection.</summary>
internal class PlainTransport(Socket socket) : Transport
{
    /// <summary>
    /// The number of receives started. It shows inbound activity, because the next receive starts only after bytes have arrived.
    /// </summary>
    public int Receives { get; protected set; }

    /// <summary>Whether bytes have arrived that no receive has taken yet.</summary>
    public bool HasUnreadBytes => Socket.Available > 0;

    protected Socket Socket { get; } = socket;

    public override ValueTask<int> Receive(Memory<byte> buffer)
    {
        Receives++;
        return Socket.ReceiveAsync(buffer, SocketFlags.None);
    }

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
