namespace Quorate.Hosts.Tcp;

/// <summary>A TLS session with a client. The last frame of each send starts a new TLS record.</summary>
/// <remarks>
/// kazoo and ZooKeeper's C client read one frame each time their socket is readable, but OpenSSL takes a whole record from the socket. They
/// would not notice further frames in the last record. A separate last record keeps the socket readable until they have read all others.
/// The reply to a four-letter word is not split: read as a length prefix, its text announces a single frame of more than 100 MB.
/// </remarks>
internal sealed class ClientTlsTransport(Socket socket, SslStream stream) : TlsTransport(socket, stream)
{
    private const int TcpCork = 3;   // see tcp(7)

    /// <summary>The largest send that uses TCP_CORK. For larger sends, an extra packet costs little compared with the encryption.</summary>
    private const int CorkedBytesMax = 16 << 10;

    private readonly Socket _socket = socket;
    private readonly bool _canCork = OperatingSystem.IsLinux() && socket.AddressFamily != AddressFamily.Unix;
    private FrameTracker _frames;

    protected override async ValueTask WriteRecords(ReadOnlyMemory<byte> bytes)
    {
        var lastFrameStart = _frames.Advance(bytes.Span);
        if (lastFrameStart == 0)
        {
            await base.WriteRecords(bytes);
            return;
        }

        // Corking lets both records share a packet, which raises the throughput of small pipelined requests by about a tenth.
        var corks = _canCork && bytes.Length <= CorkedBytesMax;
        if (corks)
            SetCork(true);
        await base.WriteRecords(bytes[..lastFrameStart]);
        await base.WriteRecords(bytes[lastFrameStart..]);
        if (corks)
            SetCork(false);
    }

    private void SetCork(bool isCorked)
    {
        ReadOnlySpan<int> value = [isCorked ? 1 : 0];
        _socket.SetRawSocketOption((int)ProtocolType.Tcp, TcpCork, MemoryMarshal.AsBytes(value));
    }
}
