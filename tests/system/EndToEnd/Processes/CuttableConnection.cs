using System.Net;
using System.Net.Sockets;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// A TCP proxy that a test can cut, like unplugging a cable: the connections stay open, no data passes, and neither side is notified. Data
/// that was in flight is delivered once the proxy is healed.
/// </summary>
internal sealed class CuttableConnection : IDisposable
{
    private const int ReadsPerLoss = 8;

    private static readonly TimeSpan RetransmissionTime = TimeSpan.FromSeconds(1);

    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly List<Socket> _sockets = [];
    private readonly object _gate = new();
    private readonly int _to;
    private volatile TaskCompletionSource _whole = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="to">The loopback port to which the proxy forwards connections.</param>
    public CuttableConnection(int to)
    {
        _to = to;
        _whole.SetResult();
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        Port = ((IPEndPoint)_listener.LocalEndPoint!).Port;
        _ = Accept();
    }

    /// <summary>The port on which the proxy listens.</summary>
    public int Port { get; }

    /// <summary>
    /// An optional callback that assigns each accepted socket to a proxy. Cutting that proxy, or making it lossy, then affects the socket,
    /// so callers that share one listening port can be cut separately. If null, this proxy controls all of its sockets.
    /// </summary>
    public Func<Socket, Task<CuttableConnection>>? Route { get; init; }

    /// <summary>Whether to simulate packet loss by occasionally delaying data, as a TCP retransmission would.</summary>
    public bool IsLossy { get; set; }

    /// <summary>Stops the traffic.</summary>
    public void Cut()
    {
        if (_whole.Task.IsCompleted)
            _whole = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>Resumes the traffic.</summary>
    public void Heal() => _whole.TrySetResult();

    public void Dispose()
    {
        lock (_gate)
        {
            _listener.Dispose();
            foreach (var socket in _sockets)
                socket.Dispose();
        }
        Heal();
    }

    private async Task Accept()
    {
        try
        {
            while (true)
                _ = Carry(Kept(await _listener.AcceptAsync()));
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The test has ended.
        }
    }

    private async Task Carry(Socket near)
    {
        using (near)
        {
            using var far = Kept(new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
            try
            {
                var carrier = Route is null ? this : await Route(near);
                await carrier._whole.Task;
                await far.ConnectAsync(IPAddress.Loopback, _to);
                await Task.WhenAny(carrier.Pump(near, far), carrier.Pump(far, near));
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // Nothing is listening on the destination port. The caller finds out when its connection to the proxy is closed.
            }
        }
    }

    private async Task Pump(Socket from, Socket to)
    {
        var reads = 0;
        var buffer = new byte[64 << 10];
        try
        {
            while (await from.ReceiveAsync(buffer) is > 0 and var received)
            {
                await _whole.Task;
                if (IsLossy && ++reads % ReadsPerLoss == 0)
                    await Task.Delay(RetransmissionTime);
                for (var sent = 0; sent < received;)
                    sent += await to.SendAsync(buffer.AsMemory(sent, received - sent));
            }
            await _whole.Task;   // While the link is cut, the other side must not see the connection close either.
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // One of the two sides has closed its connection.
        }
    }

    private Socket Kept(Socket socket)
    {
        socket.NoDelay = true;
        lock (_gate)
            _sockets.Add(socket);
        return socket;
    }
}
