using System.Net;
using System.Net.Sockets;

namespace MasterElection;

/// <summary>The way from a copy to the servers. If it is cut, connections stay open, nothing passes, and neither side is told.</summary>
internal sealed class Network : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly int[] _servers;
    private volatile TaskCompletionSource _whole = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Network(int[] servers)
    {
        _servers = servers;
        _whole.SetResult();
        _listener.Start();
        _ = Accept();
    }

    /// <summary>The port to which the copy connects.</summary>
    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public void Cut() => _whole = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Heal() => _whole.TrySetResult();

    public void Dispose() => _listener.Dispose();

    private async Task Accept()
    {
        try
        {
            for (var next = 0; ; next++)
                _ = Carry(await _listener.AcceptTcpClientAsync(), _servers[next % _servers.Length]);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The program ends.
        }
    }

    private async Task Carry(TcpClient near, int port)
    {
        using var far = new TcpClient { NoDelay = true };
        using (near)
            try
            {
                await _whole.Task;
                await far.ConnectAsync(IPAddress.Loopback, port);
                await Task.WhenAny(Pump(near.GetStream(), far.GetStream()), Pump(far.GetStream(), near.GetStream()));
                await _whole.Task;   // the end of a connection is not noticed while the network is cut
            }
            catch (Exception e) when (e is IOException or SocketException)
            {
                // The copy connects again.
            }
    }

    private async Task Pump(NetworkStream from, NetworkStream to)
    {
        var buffer = new byte[16 << 10];
        while (await from.ReadAsync(buffer) is > 0 and var received)
        {
            await _whole.Task;
            await to.WriteAsync(buffer.AsMemory(0, received));
        }
    }
}
