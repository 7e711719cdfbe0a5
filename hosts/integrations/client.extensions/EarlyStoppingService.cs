namespace Quorate;

/// <summary>A background service that stops as soon as the application's shutdown begins.</summary>
/// <remarks>
/// The host stops services one after another, the web server first. One open request, or a thousand jobs, could use up the shutdown timeout
/// before it is a service's turn.
/// </remarks>
internal abstract class EarlyStoppingService(IHostApplicationLifetime? lifetime) : BackgroundService
{
    protected IHostApplicationLifetime? Lifetime => lifetime;

    protected abstract Task RunAsync(CancellationToken stoppingToken);

    protected sealed override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, lifetime?.ApplicationStopping ?? default);
        await RunAsync(stopping.Token).ConfigureAwait(false);
    }
}
