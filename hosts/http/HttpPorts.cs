using System.Collections.Concurrent;
using System.Net.Sockets;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quorate.Hosts.Http;

/// <summary>
/// The HTTP ports for operators. They open before the server starts and close after it has stopped, so that they can say at any time what
/// the server does.
/// </summary>
internal sealed class HttpPorts(ServerOptions options, QuorateServer server, ILogger<HttpPorts> log) : IHostedLifecycleService, IDisposable
{
    /// <summary>Not ZooKeeper's 8080: the console opens by default, and must not take that port from a developer's own programs.</summary>
    private const int ConsolePort = 2170;

    private readonly OperatorPages _pages = new(options, server);
    private readonly ConcurrentQueue<HttpPort> _open = [];
    private readonly List<HttpPort> _defaultConsole = [];

    /// <summary>The open ports: for commands, then for metrics.</summary>
    public IReadOnlyList<HttpPort> Open => [.. _open];

    /// <summary>The address of the web console; null while it is closed.</summary>
    public IPEndPoint? ConsoleEndpoint { get; private set; }

    private IEnumerable<ListenAddress> Addresses => new[] { options.Http!.Admin, options.Http.Metrics }.OfType<ListenAddress>();

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        foreach (var address in Addresses)
        {
            var listener = new RebindableListener(at => Bind(at, hasCommands: address == options.Http!.Admin), log);
            server.HttpListeners.Add(listener);
            if (options.BeforeServing is null)
                listener.Bind(address, isMember: options.Peers is not null);
            listener.Run();
        }
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    /// <remarks>
    /// Before a takeover, the ZooKeeper being followed holds these ports. Afterwards this is the only service, so a port that is still in
    /// use must not stop it.
    /// </remarks>
    public Task StartedAsync(CancellationToken cancellationToken)
    {
        foreach (var (listener, address) in server.HttpListeners.Zip(Addresses))
            listener.Move(address, mayBeSwapped: false);
        // Last, so that the console cannot take a port that the server needs.
        if (options.Http!.HasDefaultConsole)
            BindDefaultConsole();
        return Task.WhenAll(_defaultConsole.Select(static port => port.Run()));
    }

    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        foreach (var port in _open)
            await port.Close(cancellationToken);
    }

    public void Dispose()
    {
        server.HttpListeners.ForEach(static listener => listener.Dispose());
        _defaultConsole.ForEach(static port => port.Dispose());
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Binds both loopback addresses, because localhost can mean either.</summary>
    private void BindDefaultConsole()
    {
        if ((TryBindConsole(IPAddress.Loopback, ConsolePort) ?? TryBindConsole(IPAddress.Loopback, port: 0)) is not { } first)
            return;
        _defaultConsole.Add(first);
        if (Socket.OSSupportsIPv6 && TryBindConsole(IPAddress.IPv6Loopback, first.Endpoint.Port) is { } second)
            _defaultConsole.Add(second);
        ConsoleEndpoint = first.Endpoint;
    }

    private HttpPort? TryBindConsole(IPAddress address, int port)
    {
        try
        {
            return Bind(new($"{address}", port, "admin.serverPort"), hasCommands: true);
        }
        catch (StartRefusedException)
        {
            return null;
        }
    }

    private HttpPort Bind(ListenAddress address, bool hasCommands)
    {
        var port = new HttpPort(address, options.Http!.IdleTimeout, options.Limits, request => _pages.Find(request, hasCommands), log)
        {
            HostNames = [address.Host, .. options.Http.HostNames],
        };
        _open.Enqueue(port);
        if (hasCommands)
            ConsoleEndpoint = port.Endpoint;
        HttpLog.Open(log, port.Endpoint.ToString());
        return port;
    }
}
