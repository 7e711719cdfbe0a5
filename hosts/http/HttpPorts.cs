using System.Collections.Concurrent;
using System.Net.Sockets;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quorate.Hosts.Http;

/// <summary>
/// Runs the admin and metrics HTTP ports. Except in a takeover, configured ports open before the server starts. They close after it has
/// stopped, so that they can report its status during startup and shutdown too.
/// </summary>
internal sealed class HttpPorts(ServerOptions options, QuorateServer server, ILogger<HttpPorts> log) : IHostedLifecycleService, IDisposable
{
    /// <summary>
    /// The web console's default port. It differs from ZooKeeper's 8080 because the console is enabled by default, and must not take a port
    /// that developers often use for their own programs.
    /// </summary>
    private const int ConsolePort = 2170;

    private readonly OperatorPages _pages = new(options, server);
    private readonly ConcurrentQueue<HttpPort> _open = [];
    private readonly List<HttpPort> _defaultConsole = [];

    /// <summary>The HTTP ports that have been opened, normally the admin port followed by the metrics port.</summary>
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
                BindAtStartup(listener, address);
            listener.Run();
        }
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    /// <remarks>
    /// In a takeover, the HTTP ports can be bound only now, because ZooKeeper was using them until the server started. ZooKeeper is gone at
    /// this point, so a port that is still in use must not stop the server: that would cause an outage.
    /// </remarks>
    public Task StartedAsync(CancellationToken cancellationToken)
    {
        foreach (var (listener, address) in server.HttpListeners.Zip(Addresses))
            listener.Move(address, mayBeSwapped: false);
        // Bind the default web console last, so that it cannot take a port that the server needs.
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

    private void BindAtStartup(RebindableListener listener, ListenAddress address)
    {
        try
        {
            listener.Bind(address, isMember: options.Peers is not null);
        }
        catch (StartRefusedException e) when (RebindableListener.IsTaken(e))
        {
            // The port may be ZooKeeper's. An empty server must remember that, although it never gets as far as its client port.
            server.OpenFolder();
            throw;
        }
    }

    /// <summary>Binds the web console on both 127.0.0.1 and ::1, because localhost can resolve to either.</summary>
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
