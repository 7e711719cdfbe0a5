using System.Net;
using System.Net.Sockets;

namespace Quorate.Hosts.Tcp;

/// <summary>
/// A port for clients, plain or TLS. It is bound by the constructor, so that a port in use is reported before the server starts.
/// </summary>
internal sealed class ClientListener : IListener
{
    /// <summary>The delay after a failed accept, for example when the process has no file descriptor left.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The size of the system's send and receive buffers for a connection. By default they grow to megabytes, so that a client which does
    /// not read could fill them with replies and further requests.
    /// </summary>
    private const int SendBufferBytes = 256 << 10;
    private const int ReceiveBufferBytes = 128 << 10;

    private readonly Socket _socket;
    private readonly ConnectionLimiter _limiter;
    private readonly ClientServices _services;
    private readonly TlsAcceptor? _tls;

    /// <summary>Binds the port.</summary>
    /// <exception cref="StartRefusedException">The port is in use, or the address does not belong to this machine.</exception>
    public ClientListener(ListenAddress address, int backlog, ConnectionLimiter limiter, ClientServices services, TlsAcceptor? tls)
    {
        _limiter = limiter;
        _services = services;
        _tls = tls;
        _socket = address.Bind(backlog);
        _socket.SendBufferSize = SendBufferBytes;         // inherited by accepted sockets
        _socket.ReceiveBufferSize = ReceiveBufferBytes;
        Local = (IPEndPoint)_socket.LocalEndPoint!;
    }

    /// <summary>Whether a port with TLS also accepts clients without it.</summary>
    public bool AcceptsPlain { get; init; }

    /// <summary>The endpoint on which the port listens.</summary>
    public IPEndPoint Local { get; }

    /// <summary>Accepts connections until the listener is disposed.</summary>
    public async Task Run()
    {
        HostLog.Listening(_services.Log, _tls is null ? Local.ToString() : $"{Local} ({(AcceptsPlain ? "plain and TLS" : "TLS")})");
        while (true)
        {
            try
            {
                var accepting = _socket.AcceptAsync();
                // A new connection runs batches inline. So a series of them must not keep the thread that polls all sockets, and the
                // first must not run under the lock of the caller.
                if (accepting.IsCompleted)
                    await Task.Yield();
                Admit(await accepting);
            }
            catch (SocketException e) when (e.SocketErrorCode is not (SocketError.OperationAborted or SocketError.NotSocket))
            {
                HostLog.AcceptFailed(_services.Log, Local.ToString(), e.Message);
                await Task.Delay(RetryDelay);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                return;
            }
        }
    }

    /// <summary>Stops accepting connections.</summary>
    public void Dispose() => _socket.Dispose();

    private void Admit(Socket socket)
    {
        if (socket.RemoteEndPoint is not IPEndPoint remote)
        {
            socket.Dispose();
            return;
        }
        remote = new(remote.Address.IsIPv4MappedToIPv6 ? remote.Address.MapToIPv4() : remote.Address, remote.Port);
        if ((FileDescriptors.Refuse(socket, _services.ReservedDescriptors) ?? _limiter.Enter(remote.Address)) is { } reason)
        {
            HostLog.ConnectionRefused(_services.Log, remote, reason);
            _services.Refused.Add();
            socket.Dispose();
            return;
        }
        HostMeters.Connections.Add(1);
        _ = Serve(socket, remote);
    }

    /// <summary>Starts the receive loop. It does not wait for the end, since each waiting method takes memory for each client.</summary>
    private async Task Serve(Socket socket, IPEndPoint remote)
    {
        try
        {
            socket.NoDelay = true;
            var connection = _tls is null || (AcceptsPlain && !await _tls.IsWanted(socket))
                ? (_services.Mailbox.Poller is { } poller ? new PolledTransport(socket, poller) : new PlainTransport(socket), default)
                : await _tls.Handshake(socket, remote, _services.Refused);
            if (connection is var (transport, verifiedIdentities))
            {
                _ = new ClientSocket(transport, remote, verifiedIdentities, _services) { Ended = Release }.Run();
                return;
            }
        }
        catch (Exception e) when (Transport.IsEnd(e))
        {
            // The connection ended before it was served.
        }
        catch (Exception e)
        {
            HostLog.ConnectionBroke(_services.Log, e, remote);
        }
        Release();

        void Release()
        {
            socket.Dispose();
            _limiter.Leave(remote.Address);
            HostMeters.Connections.Add(-1);
        }
    }
}
