using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Quorate.Hosts.Http;

/// <summary>
/// Accepts connections for Kestrel. When the process is almost out of file descriptors, only a few HTTP connections may use the reserved
/// descriptors, and each further connection evicts an older one.
/// </summary>
/// <remarks>
/// Kestrel's own listener would accept a whole burst of connections before any limit applies. That can exhaust the file descriptors, and
/// the .NET runtime then aborts the next time it starts a thread.
/// </remarks>
internal sealed class HttpAcceptor(Socket socket, int? reservedDescriptors) : IConnectionListenerFactory, IConnectionListener
{
    /// <summary>
    /// Creates connections with a 32 KB read buffer. By default, Kestrel would buffer up to 1 MB for each caller that pipelines requests
    /// without reading the responses.
    /// </summary>
    private readonly SocketConnectionContextFactory _connections = new(new() { MaxReadBufferSize = 32 << 10 }, NullLogger.Instance);

    /// <summary>
    /// The few HTTP connections that are allowed to use the process's reserve of file descriptors. Without this allowance, ZooKeeper
    /// clients could use up all other descriptors and make the HTTP liveness probe fail, which gets the server restarted.
    /// </summary>
    private readonly FairSlots<Socket> _inReserve =
        new(Math.Max(1, FileDescriptors.Reserve(reservedDescriptors, FileDescriptors.Max ?? 0) / 16));

    public EndPoint EndPoint { get; } = socket.LocalEndPoint!;

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) => new(this);

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        while (true)
            try
            {
                var accepted = await socket.AcceptAsync(cancellationToken);
                if (FileDescriptors.Refuse(accepted, reservedDescriptors) is not null && accepted.RemoteEndPoint is IPEndPoint caller)
                    _inReserve.Take(accepted, caller.Address)?.Dispose();
                return _connections.Create(accepted);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                if (socket.SafeHandle.IsClosed)
                    return null;
                await Task.Delay(SocketListener.RetryDelay, cancellationToken);
            }
    }

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        socket.Dispose();
        return default;
    }

    public ValueTask DisposeAsync()
    {
        _connections.Dispose();
        return UnbindAsync();
    }
}
