using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Quorate;

/// <summary>
/// A hosted service that registers this application as a service instance once its health checks pass. On shutdown it deregisters the
/// instance, then waits for the drain time before the web server stops. It also serves as the registration's health check.
/// </summary>
internal sealed partial class RegisteredInstance(
    ServiceRegistry registry, Func<CancellationToken, ValueTask<ServiceInstance?>> instance, HealthProbe readiness,
    QuorateOptions options, ILogger<RegisteredInstance> logger)
    : IHostedLifecycleService, IHealthCheck, IDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();
    private Task? _removing;
    private Task _registering = Task.CompletedTask;
    private volatile ServiceRegistration? _registration;
    private volatile string? _absence = "The instance is not registered yet.";   // null if there is nothing to register
    private string? _fault;

    // Report Degraded at worst. The application still works, and a restart would not make the servers accept it.
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(FindProblem() is { } problem ? HealthCheckResult.Degraded(problem) : HealthCheckResult.Healthy());

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _registering = Register();
        return Task.CompletedTask;
    }

    /// <summary>
    /// Deregisters the instance. This is idempotent, because under WebApplicationFactory the host is stopped twice: by the test and by the
    /// application.
    /// </summary>
    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        lock (_gate)
            return _removing ??= Remove(cancellationToken);
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _stopping.Dispose();

    private bool IsConnected => registry.Connection.Current is { State: SessionState.Connected };

    private string NoSession => IsConnected ? "" : $" {registry.Connection.LastError?.Message ?? "The client is connecting."}";

    private string? FindProblem() => _registration switch
    {
        null => _absence,
        { Rejection: { } rejection } => rejection,
        { State: RegistrationState.Blocked, Path: var path } => $"Another session owns {path}. Give each instance its own ID.",
        { State: not RegistrationState.Registered, Path: var path } => $"{path} is not registered.{NoSession}",
        { Path: var path } when !IsConnected => $"{path} may no longer be registered: the connection was lost.",
        _ => null,
    };

    private async Task Register()
    {
        try
        {
            if (await instance(_stopping.Token).ConfigureAwait(false) is not { } own)
            {
                _absence = null;
                NothingToRegister();
                return;
            }
            if (own.Service.Contains('.', StringComparison.Ordinal))
                HasDot(own.Service);
            await Until(isReady: true, own.Service).ConfigureAwait(false);
            _registration = await registry.BeginRegistration(own, retriesFirstCreate: true, _stopping.Token).ConfigureAwait(false);
            await _registration.Created.WaitAsync(_stopping.Token).ConfigureAwait(false);
            Registered(_registration.Path, own.Endpoint);
            _registration.StateChanged += LogState;
            for (var isReady = false; ; isReady = !isReady)
            {
                await Until(isReady, own.Service).ConfigureAwait(false);
                // Do not await the update. It blocks while Quorate is unreachable, and the health checks must keep running meanwhile.
                _ = Update(_registration.Instance with { Status = isReady ? ServiceStatus.Ready : ServiceStatus.NotReady });
            }
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The application is shutting down.
        }
        catch (Exception problem)
        {
            _absence = problem.Message;
            NotRegistered(problem.Message);
        }
    }

    /// <summary>Polls the health checks until the application's readiness equals <paramref name="isReady"/>.</summary>
    private async Task Until(bool isReady, string service)
    {
        while (true)
        {
            var fault = await readiness.FaultAsync(_stopping.Token).ConfigureAwait(false);
            if (fault is not null && fault != _fault)
                NotReady(service, fault);
            else if (fault is null && _fault is not null)
                Ready(service);
            _fault = fault;
            if (fault is null == isReady)
                return;
            await Task.Delay(options.HealthCheckPeriod, _stopping.Token).ConfigureAwait(false);
        }
    }

    private async Task Update(ServiceInstance own)
    {
        try
        {
            await _registration!.UpdateAsync(own, _stopping.Token).ConfigureAwait(false);
        }
        catch (QuorateException)
        {
            // The registration logs the rejection, and retries.
        }
    }

    private async Task Remove(CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _registering.ConfigureAwait(false);
        if (_registration is not { } registration)
            return;
        registration.StateChanged -= LogState;   // do not log a warning for this deliberate deregistration
        await registration.DisposeAsync().ConfigureAwait(false);
        if (registration.Created.IsCompletedSuccessfully)
            await Task.Delay(options.DrainTime, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void LogState(RegistrationState state)
    {
        if (state == RegistrationState.Registered)
            Registered(_registration!.Path, _registration.Instance.Endpoint);
        else if (state is RegistrationState.Seeking or RegistrationState.Blocked)
            Unregistered(_registration!.Path);
    }

    [LoggerMessage(11, LogLevel.Information, "Registered as {Path} with endpoint {Endpoint}.")]
    private partial void Registered(string path, Uri endpoint);

    [LoggerMessage(12, LogLevel.Warning,
        "{Path} is not currently registered: its session ended, or another client deleted or replaced the znode. " +
        "It will be registered again as soon as possible.")]
    private partial void Unregistered(string path);

    [LoggerMessage(
        13, LogLevel.Error, "This application is not registered as a service instance, so callers cannot find it: {Reason}")]
    private partial void NotRegistered(string reason);

    [LoggerMessage(14, LogLevel.Information, "This application is not listening on any port, so it is not registered as a service.")]
    private partial void NothingToRegister();

    [LoggerMessage(18, LogLevel.Warning,
        "The service name {Service} contains a dot, so HttpClient treats it as an ordinary host. Rename the service, or list it " +
        "in each caller's QuorateClient:Services.")]
    private partial void HasDot(string service);

    [LoggerMessage(16, LogLevel.Warning, "This instance of {Service} is not ready for calls. {Reason}")]
    private partial void NotReady(string service, string reason);

    [LoggerMessage(17, LogLevel.Information, "This instance of {Service} is ready for calls.")]
    private partial void Ready(string service);
}
