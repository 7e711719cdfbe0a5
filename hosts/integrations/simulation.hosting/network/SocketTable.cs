using Microsoft.AspNetCore.Connections;

namespace Quorate.Simulation.Applications;

/// <summary>
/// The listening ports and open connections of a simulated process. It replaces real sockets for both Kestrel and SocketsHttpHandler.
/// </summary>
internal sealed class SocketTable(ApplicationProcess process) : IConnectionListenerFactory
{
    private const int FirstDynamicPort = 49152;

    private readonly List<KestrelListener> _listeners = [];
    private int _dynamicPorts;

    public List<SimulatedSocket> Open { get; } = [];

    public void ResetAll() => Open.ForEach(static socket => socket.Reset());

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        if (endpoint is not IPEndPoint address)
            throw process.Refuse($"listens on {endpoint}. Make it listen on a TCP port");
        var port = address.Port == 0 ? NextDynamicPort() : address.Port;
        _listeners.Add(new(new(address.Address, port)));
        return new(_listeners[^1]);
    }

    /// <exception cref="SocketException">The name is unknown, or nothing listens on the port.</exception>
    public async ValueTask<Stream> ConnectAsync(DnsEndPoint server, CancellationToken cancellationToken)
    {
        var computer = Resolve(server.Host);
        var toServer = new TcpDirection(process.Computer, computer);
        var toClient = new TcpDirection(computer, process.Computer);
        var answer = new TaskCompletionSource<Stream?>();
        using var cancelling = cancellationToken.Register(() => answer.TrySetCanceled(cancellationToken));
        toServer.Send(() =>
        {
            var socket = (computer.Running as ApplicationProcess)?.Sockets.Accept(server.Port, process, toServer, toClient);
            if (socket is null && computer.Running is not ApplicationProcess { Host.HasStarted: true })
                process.Errors.CalledTooEarly();
            toClient.Send(() => process.Queue(() =>
            {
                if (!answer.TrySetResult(socket))
                    socket?.Dispose();
            }));
        });
        return await answer.Task ?? throw new SocketException((int)SocketError.ConnectionRefused);
    }

    /// <summary>
    /// Accepts a connection even if the process is paused, as a real operating system does. Returns the client's socket, or null if nothing
    /// listens on the port.
    /// </summary>
    private SimulatedSocket? Accept(int port, ApplicationProcess client, TcpDirection toServer, TcpDirection toClient)
    {
        if (_listeners.Find(listener => listener.ListensOn(port, isLocal: client == process)) is not { } found)
            return null;
        var ends = SimulatedSocket.Pair(client, toServer, process, toClient);
        var remote = new IPEndPoint(client.Computer.Address, client.Sockets.NextDynamicPort());
        process.Queue(() => found.Add(ends.Server, new(process.Computer.Address, port), remote));
        return ends.Client;
    }

    private ProgramComputer Resolve(string host)
    {
        if (host is "localhost" or "127.0.0.1" or "[::1]")
            return process.Computer;
        var computers = process.Computer.World.Computers.OfType<ProgramComputer>().ToList();
        if (computers.Find(IsHost) is { } found)
            return found;
        // Only names that look like real hosts fail the run. Service discovery falls back to DNS with "service" or "_endpoint.service"
        // until an instance has registered, so those names just fail to resolve.
        if (host.Contains('.', StringComparison.Ordinal) && !host.StartsWith('_'))
            throw process.Refuse($"calls the host {host}. Add a computer with this name to the world, or replace the caller");
        if (computers.Any(static computer => computer.IsStarting || computer.Running is ApplicationProcess { IsYoung: true }))
            process.Errors.CalledTooEarly();
        throw new SocketException((int)SocketError.HostNotFound);

        bool IsHost(ProgramComputer computer) =>
            host.Equals(computer.Name, StringComparison.OrdinalIgnoreCase) || host == computer.Address.ToString();
    }

    private int NextDynamicPort() => FirstDynamicPort + _dynamicPorts++ % (IPEndPoint.MaxPort - FirstDynamicPort);
}
