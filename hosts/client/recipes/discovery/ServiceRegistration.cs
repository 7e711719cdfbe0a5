namespace Quorate;

/// <summary>A registered instance. It stays registered across lost connections and sessions until this is disposed.</summary>
public sealed class ServiceRegistration : IAsyncDisposable
{
    private readonly ServiceRegistry _registry;
    private readonly PersistentEphemeral _node;
    private readonly Lock _gate = new();
    private bool _isDisposed;

    internal ServiceRegistration(ServiceRegistry registry, ServiceInstance instance, PersistentEphemeral node)
    {
        _registry = registry;
        Instance = instance;
        _node = node;
        node.StateChanged = state => StateChanged?.Invoke(state);
    }

    /// <summary>The instance, with its id, as it was registered or last updated.</summary>
    public ServiceInstance Instance { get; private set; }

    /// <summary>The znode of the instance.</summary>
    public string Path => _node.Path;

    /// <summary>
    /// The registration state. While the connection is lost, it is the last known state: after the session has ended, the instance is not
    /// registered until a new session is open.
    /// </summary>
    public RegistrationState State => _node.State;

    /// <summary>
    /// Raised when the state has changed. Handlers must return quickly; their exceptions go to
    /// <see cref="ZooClientOptions.CallbackFailed"/>.
    /// </summary>
    public event Action<RegistrationState>? StateChanged;

    /// <summary>
    /// Changes the status or other data of the instance. Returns when the znode has these data or newer ones, so it waits while no server
    /// answers. Cancelling ends only the wait.
    /// </summary>
    /// <param name="instance">The new data. The service must be the same, and the id the same or empty.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="ArgumentException">The service or the id differs, or the instance could not be registered.</exception>
    /// <exception cref="ZooException">A server refused the data; the message says why.</exception>
    /// <exception cref="ObjectDisposedException">The registration or its connection is disposed.</exception>
    public async ValueTask UpdateAsync(ServiceInstance instance, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(instance);
        if (instance.Service != Instance.Service || (instance.Id.Length > 0 && instance.Id != Instance.Id))
            throw new ArgumentException($"{Path} cannot become {instance}. Register that as another instance.", nameof(instance));
        _registry.Check(instance);
        Task written;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            Instance = instance with { Id = Instance.Id };
            written = _node.Update(_registry.Encode(Instance));
        }
        await written.WaitFor(cancellationToken).ConfigureAwait(IsSimulated);
    }

    /// <summary>
    /// Marks the instance as draining, so that no caller keeps it as a suspect, and removes it. Returns when it is removed, or after two
    /// seconds without a server. Then it is removed after the reconnect, or when the session ends.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            if (!_isDisposed && Instance.Status != ServiceStatus.Draining)
                _ = _node.Update(_registry.Encode(Instance with { Status = ServiceStatus.Draining }));
            _isDisposed = true;
        }
        return _node.DisposeAsync();
    }
}
