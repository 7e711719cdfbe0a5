using System.IO.Pipelines;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;

namespace Quorate.Simulation.Applications;

/// <summary>A port from which Kestrel accepts simulated connections.</summary>
internal sealed class KestrelListener(IPEndPoint address) : IConnectionListener
{
    private readonly Channel<ConnectionContext> _backlog = Channel.CreateUnbounded<ConnectionContext>();
    private bool _isBound = true;

    public EndPoint EndPoint => address;

    public bool ListensOn(int port, bool isLocal)
    {
        var isReachable = isLocal || !IPAddress.IsLoopback(address.Address);
        return _isBound && isReachable && port == address.Port;
    }

    public void Add(SimulatedSocket socket, IPEndPoint local, IPEndPoint remote)
    {
        var connection = new Connection(socket, remote.ToString())
        {
            Transport = new Pipes(socket.Input, PipeWriter.Create(socket)),
            ConnectionClosed = socket.Ended,
            LocalEndPoint = local,
            RemoteEndPoint = remote,
        };
        if (!_backlog.Writer.TryWrite(connection))
            socket.Reset();
    }

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
        await _backlog.Reader.WaitToReadAsync(cancellationToken) ? await _backlog.Reader.ReadAsync(cancellationToken) : null;

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

    public ValueTask DisposeAsync()
    {
        _isBound = false;
        _backlog.Writer.TryComplete();
        return ValueTask.CompletedTask;
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private sealed class Connection(SimulatedSocket socket, string id) : DefaultConnectionContext(id)
    {
        public override void Abort(ConnectionAbortedException abortReason) => socket.Reset();

        public override async ValueTask DisposeAsync()
        {
            await Transport.Output.CompleteAsync();   // sends the last bytes
            await socket.DisposeAsync();
            await base.DisposeAsync();
        }
    }
}
