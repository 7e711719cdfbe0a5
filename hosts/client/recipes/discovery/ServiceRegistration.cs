namespace Quorate;

/// <summary>Represents a service registration, which is maintained across connection and session loss until it is disposed.</summary>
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

    /// <summary>Gets the instance as registered or last updated, including its ID.</summary>
    public ServiceInstance Instance { get; private set; }

    /// <summary>Gets the instance's znode path.</summary>
    public string Path => _node.Path;

    /// <summary>
    /// Gets the registration state, or the last known state while disconnected. If the session is lost, the instance is unregistered until
    /// a new session is opened.
    /// </summary>
    public RegistrationState State => _node.State;

    /// <inheritdoc cref="PersistentEphemeral.Created"/>
    internal Task Created => _node.Created;

    /// <inheritdoc cref="PersistentEphemeral.Rejection"/>
    internal string? Rejection => _node.Rejection;

    /// <summary>
    /// Occurs when the registration state changes. Handlers must return quickly. Any exceptions they throw are passed to
    /// <see cref="QuorateOptions.CallbackFailed"/>.
    /// </summary>
    public event Action<RegistrationState>? StateChanged;

    /// <summary>
    /// Updates the instance's status or other data. Completes when the znode contains this update or a later one, so it keeps waiting while
    /// the servers are unreachable. Cancellation stops the wait but not the update.
    /// </summary>
    /// <param name="instance">The updated instance. The service name must be unchanged, and the ID must be unchanged or empty.</param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <exception cref="ArgumentException">The service name or ID differs, or the instance is not valid for registration.</exception>
    /// <exception cref="QuorateException">A server rejected the data. The update is retried every 10 seconds.</exception>
    /// <exception cref="ObjectDisposedException">The registration or its connection has been disposed.</exception>
    public async ValueTask UpdateAsync(ServiceInstance instance, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(instance);
        if (instance.Service != Instance.Service || (instance.Id.Length > 0 && instance.Id != Instance.Id))
            throw new ArgumentException($"{Path} cannot be changed to {instance}. Register it as a separate instance.", nameof(instance));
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
    /// Marks the instance as draining, so that callers do not retain it as a suspect, and deregisters it. Completes when the instance is
    /// removed, or after two seconds if no server is reachable. In that case, it is removed when the client reconnects or the session
    /// expires or is closed.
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
