using System.Buffers.Binary;

namespace Quorate.Cli.Chaos;

/// <summary>A TCP connection that carries ZooKeeper's frames.</summary>
internal sealed class FrameSocket : IDisposable
{
    /// <summary>
    /// The maximum frame size. The first four bytes of a TLS record or four-letter command decode to a larger length, so they are rejected.
    /// </summary>
    private const int FrameBytesMax = 256 << 20;

    private readonly Socket _socket;
    private readonly NetworkStream _stream;

    /// <summary>Takes ownership of a connected socket.</summary>
    public FrameSocket(Socket socket)
    {
        _socket = socket;
        _socket.NoDelay = true;
        _stream = new(socket, ownsSocket: true);
    }

    /// <summary>Whether the peer has closed the connection, and all its bytes have been read.</summary>
    public bool HasEnded => _socket.Poll(0, SelectMode.SelectRead) && _socket.Available == 0;

    public static async Task<FrameSocket> Connect(IPEndPoint server, CancellationToken cancel)
    {
        var socket = new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(server, cancel);
            return new(socket);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Returns whether an exception only means that a connection has ended.</summary>
    public static bool IsEnd(Exception e) => e is IOException or SocketException or ObjectDisposedException or OperationCanceledException;

    /// <summary>Reads the four bytes that begin a frame or form a four-letter word.</summary>
    public async Task<byte[]> ReadPrefix(CancellationToken cancel)
    {
        var prefix = new byte[sizeof(int)];
        await _stream.ReadExactlyAsync(prefix, cancel);
        return prefix;
    }

    /// <summary>Reads the frame that follows a length prefix.</summary>
    /// <exception cref="InvalidDataException">The prefix is not the length of a frame.</exception>
    public async Task<byte[]> ReadFrame(byte[] prefix, CancellationToken cancel)
    {
        var length = BinaryPrimitives.ReadInt32BigEndian(prefix);
        if (length is < 2 * sizeof(int) or > FrameBytesMax)
            throw new InvalidDataException("data that is not in the plaintext ZooKeeper protocol (possibly TLS)");
        var frame = new byte[length];
        await _stream.ReadExactlyAsync(frame, cancel);
        return frame;
    }

    public async Task<byte[]> Read(CancellationToken cancel) => await ReadFrame(await ReadPrefix(cancel), cancel);

    public async Task Write(byte[] frame, CancellationToken cancel)
    {
        var bytes = new byte[sizeof(int) + frame.Length];
        BinaryPrimitives.WriteInt32BigEndian(bytes, frame.Length);
        frame.CopyTo(bytes, sizeof(int));
        await _stream.WriteAsync(bytes, cancel);
    }

    /// <summary>Sends a four-letter command to the server, and forwards the response to <paramref name="asker"/>.</summary>
    public async Task Ask(byte[] word, FrameSocket asker, CancellationToken cancel)
    {
        await _stream.WriteAsync(word, cancel);
        await _stream.CopyToAsync(asker._stream, cancel);
    }

    public void Dispose() => _stream.Dispose();
}
