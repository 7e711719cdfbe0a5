using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>A TCP proxy to a local port. It uses dedicated threads, so it keeps working while a test starves the thread pool.</summary>
internal sealed class BlockingRelay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly ConcurrentQueue<Socket> _sockets = new();

    public BlockingRelay(int serverPort)
    {
        _listener.Start();
        RunUntilClosed(() =>
        {
            while (true)
                Connect(_listener.AcceptSocket(), serverPort);
        });
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>Returns whether to discard the bytes that one read has received from a client.</summary>
    public Func<byte[], bool>? Drops { get; set; }

    /// <summary>Returns the relay's socket to the server whose local (source) port is <paramref name="port"/>.</summary>
    public Socket SocketAt(int port) => _sockets.Last(socket => socket.LocalEndPoint is IPEndPoint local && local.Port == port);

    /// <summary>Closes all existing connections. New connections are still accepted.</summary>
    public void Break()
    {
        foreach (var socket in _sockets.ToArray())
            socket.Dispose();
    }

    public void Dispose()
    {
        _listener.Dispose();
        Break();
    }

    private void Connect(Socket client, int serverPort)
    {
        var server = new Socket(SocketType.Stream, ProtocolType.Tcp);
        server.Connect(IPAddress.Loopback, serverPort);
        _sockets.Enqueue(client);
        _sockets.Enqueue(server);
        RunUntilClosed(() => CopyRequests(new(client), new(server)));
        RunUntilClosed(() => new NetworkStream(server).CopyTo(new NetworkStream(client)));
    }

    private void CopyRequests(NetworkStream client, NetworkStream server)
    {
        var buffer = new byte[64 << 10];
        while (client.Read(buffer) is > 0 and var count)
            if (Drops?.Invoke(buffer[..count]) != true)
                server.Write(buffer.AsSpan(0, count));
    }

    private static void RunUntilClosed(Action run) => OwnThreads.Start("relay", () =>
    {
        try
        {
            run();
        }
        catch (Exception closed) when (closed is IOException or SocketException or InvalidOperationException)
        {
            // The test has closed the socket.
        }
    });
}
