using System.Net;
using System.Net.Sockets;

namespace Quorate.Bench.Discovery;

/// <summary>A TCP proxy to a loopback port. After <c>Silence</c>, it drops all traffic to simulate a network partition.</summary>
internal sealed class Relay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private volatile bool _isSilent;

    public Relay(int target)
    {
        _listener.Start();
        _ = Accept(target);
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public void Silence() => _isSilent = true;

    public void Dispose() => _listener.Dispose();

    private async Task Accept(int target)
    {
        while (true)
            _ = Pass(await _listener.AcceptSocketAsync(), target);
    }

    private async Task Pass(Socket accepted, int target)
    {
        using var client = accepted;
        using var server = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await server.ConnectAsync(IPAddress.Loopback, target);
        await Task.WhenAny(Copy(client, server), Copy(server, client));
    }

    private async Task Copy(Socket from, Socket to)
    {
        var buffer = new byte[4096];
        while (await from.ReceiveAsync(buffer) is > 0 and var count)
            if (!_isSilent)
                await to.SendAsync(buffer.AsMemory(0, count));
    }
}
