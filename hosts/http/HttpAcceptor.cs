using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Quorate.Hosts.Http;

/// <summary>Accepts connections for Kestrel, and closes one for too many reserved descriptors before it accepts the next.</summary>
/// <remarks>Kestrel's own listener accepts a whole burst first. The runtime ends the process if it then needs a new thread.</remarks>
internal sealed class HttpAcceptor(Socket socket, int? reservedDescriptors) : IConnectionListenerFactory, IConnectionListener
{
    /// <summary>By default Kestrel reads a megabyte ahead for each caller that sends requests and does not read the pages.</summary>
    private readonly SocketConnectionContextFactory _connections = new(new() { MaxReadBufferSize = 32 << 10 }, NullLogger.Instance);

    /// <summary>The latest connections with reserved descriptors. Without them, clients could make a probe restart the server.</summary>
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
