using System.Net;
using System.Net.Sockets;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// A misbehaving client that sends getData requests for one znode as fast as the server accepts them, and never reads the replies.
/// </summary>
internal sealed class NonReadingClient : IDisposable
{
    private const int GetData = 4;

    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 };
    private long _sent;

    private NonReadingClient()
    {
    }

    /// <summary>The number of request bytes sent so far, including those still in socket buffers.</summary>
    public long Sent => Interlocked.Read(ref _sent);

    /// <summary>Completes when the connection has ended.</summary>
    public Task Ended { get; private set; } = Task.CompletedTask;

    public EndPoint Local => _socket.LocalEndPoint!;

    /// <summary>
    /// Opens a session, and starts sending getData requests for <paramref name="path"/>. If <paramref name="eager"/> is set, it does not
    /// wait for the connect response. <paramref name="first"/> is an optional request, such as a write, that is sent before the reads.
    /// </summary>
    public static async Task<NonReadingClient> Ask(
        int port, string path, CancellationToken cancel, bool eager = false, int timeout = 30_000, byte[]? first = null)
    {
        var client = new NonReadingClient();
        await client._socket.ConnectAsync(IPAddress.Loopback, port, cancel);
        await client._socket.SendAsync(
            new JuteBytes().Int(0).Long(0).Int(timeout).Long(0).Buffer(new byte[16]).Bool(false).ToFrame(), cancel);
        if (!eager)
            await client._socket.ReceiveAsync(new byte[41], cancel);
        var gets =
            Enumerable.Range(1, 64).SelectMany(xid => new JuteBytes().Int(xid).Int(GetData).Text(path).Bool(false).ToFrame()).ToArray();
        client.Ended = client.SendRequests([.. first ?? [], .. gets], gets, cancel);
        return client;
    }

    /// <summary>Waits until the server has started to reply, and reads only the first byte.</summary>
    public async Task IsAnswered(CancellationToken cancel) => Assert.Equal(1, await _socket.ReceiveAsync(new byte[1], cancel));

    public void Dispose() => _socket.Dispose();

    private async Task SendRequests(byte[] first, byte[] further, CancellationToken cancel)
    {
        try
        {
            for (var bytes = first; ; bytes = further)
                for (var at = 0; at < bytes.Length;)
                {
                    var sent = await _socket.SendAsync(bytes.AsMemory(at), cancel);
                    Interlocked.Add(ref _sent, sent);
                    at += sent;
                }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException or OperationCanceledException)
        {
            // The server or the test has closed the connection.
        }
    }
}
