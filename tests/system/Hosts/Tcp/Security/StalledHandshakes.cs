using System.Net;
using System.Net.Sockets;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// A set of connections that send the first byte of a TLS handshake and then stall. On a server that allows only one handshake at a time,
/// each of them delays the waiting clients by 2 s.
/// </summary>
internal sealed class StalledHandshakes : IDisposable
{
    private readonly List<Socket> _sockets = [];

    public static async Task<StalledHandshakes> Begin(int port, int count, CancellationToken cancel)
    {
        var stalled = new StalledHandshakes();
        for (var i = 0; i < count; i++)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            stalled._sockets.Add(socket);
            await socket.ConnectAsync(IPAddress.Loopback, port, cancel);
            await socket.SendAsync(new[] { HandshakeStream.HandshakeRecord }, cancel);
        }
        return stalled;
    }

    public void Dispose() => _sockets.ForEach(static socket => socket.Dispose());
}
