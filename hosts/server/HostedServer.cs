using Microsoft.Extensions.Hosting;

namespace Quorate.Hosts.Embedded;

/// <summary>
/// Adapts the server to the generic host's lifecycle. The server starts before the application's other services and stops after them, since
/// they may be its clients.
/// </summary>
internal sealed class HostedServer(QuorateServer server) : IHostedLifecycleService
{
    public Task StartAsync(CancellationToken cancellationToken) => server.StartAsync(cancellationToken);

    public Task StoppedAsync(CancellationToken cancellationToken) => server.StopAsync(cancellationToken);

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
