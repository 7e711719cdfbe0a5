using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quorate;

/// <summary>The application's own instance: registered after the application has started, removed before it stops.</summary>
internal sealed partial class RegisteredInstance(
    ServiceRegistry registry, Func<CancellationToken, ValueTask<ServiceInstance?>> instance, ILogger<RegisteredInstance> logger)
    : IHostedLifecycleService, IDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();
    private Task? _removing;
    private Task _registering = Task.CompletedTask;
    private ServiceRegistration? _registration;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _registering = Register();
        return Task.CompletedTask;
    }

    /// <summary>Removes the instance once. Under WebApplicationFactory, both the test and the application stop the host.</summary>
    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        lock (_gate)
            return _removing ??= Remove();
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _stopping.Dispose();

    private async Task Register()
    {
        try
        {
            if (await instance(_stopping.Token).ConfigureAwait(false) is not { } own)
            {
                NothingToRegister();
                return;
            }
            _registration = await registry.RegisterAsync(own, _stopping.Token).ConfigureAwait(false);
            Registered(_registration.Path, own.Endpoint);
            _registration.StateChanged += LogState;
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The application stops before the instance was registered.
        }
        catch (Exception problem)
        {
            NotRegistered(problem.Message);
        }
    }

    private async Task Remove()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _registering.ConfigureAwait(false);
        if (_registration is not { } registration)
            return;
        registration.StateChanged -= LogState;   // the end of the registration is expected now
        await registration.DisposeAsync().ConfigureAwait(false);
    }

    private void LogState(RegistrationState state)
    {
        if (state == RegistrationState.Registered)
            Registered(_registration!.Path, _registration.Instance.Endpoint);
        else if (state is RegistrationState.Seeking or RegistrationState.Blocked)
            Unregistered(_registration!.Path);
    }

    [LoggerMessage(11, LogLevel.Information, "Registered as {Path}: callers find {Endpoint}.")]
    private partial void Registered(string path, Uri endpoint);

    [LoggerMessage(12, LogLevel.Warning,
        "{Path} is not registered at present: its session ended, or another client deleted or replaced the znode. " +
        "It is registered again as soon as possible.")]
    private partial void Unregistered(string path);

    [LoggerMessage(
        13, LogLevel.Error, "This application is not registered as an instance of a service, so callers cannot find it: {Reason}")]
    private partial void NotRegistered(string reason);

    [LoggerMessage(14, LogLevel.Information, "This application listens on no port, so it is not registered as an instance of a service.")]
    private partial void NothingToRegister();
}
