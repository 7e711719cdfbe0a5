using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Quorate.Hosts.Http;

/// <summary>
/// Accepts connections for Kestrel. If too many of them use reserved file descriptors, closes one before accepting the next.
/// </summary>
/// <remarks>
/// Kestrel's own listener accepts a whole burst first. With no descriptors left, the runtime aborts when it needs a new thread.
/// </remarks>
internal sealed class HttpAcceptor(Socket socket, int? reservedDescriptors) : IConnectionListenerFactory, IConnectionListener
{
    /// <summary>By default Kestrel reads a megabyte ahead for each caller that sends requests and does not read the pages.</summary>
    private readonly SocketConnectionContextFactory _connections = new(new() { MaxReadBufferSize = 32 << 10 }, NullLogger.Instance);

    /// <summary>
    /// The latest connections that use reserved file descriptors. Without this allowance, clients could use up all descriptors and make the
    /// liveness probe fail, which restarts the server.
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
