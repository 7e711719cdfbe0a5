namespace Quorate;

/// <summary>
/// Represents a service registry in which applications register instances and clients discover the live ones. Each instance is an ephemeral
/// znode at <c>/services/NAME/ID</c>. Its ancestors are containers, which the servers delete some time after the last instance is removed.
/// </summary>
/// <remarks>Get it from <see cref="QuorateConnection.Registry"/>. It maintains a single shared view of each service.</remarks>
public sealed partial class ServiceRegistry
{
    internal const string DefaultRoot = "/services";

    private readonly string _root;

    internal ServiceRegistry(QuorateConnection connection, string root = DefaultRoot)
    {
        Connection = connection;
        _root = root;
    }

    internal QuorateConnection Connection { get; }

    /// <inheritdoc cref="QuorateOptions.ServicesLayout"/>
    internal ServiceLayout Layout { get; init; }

    /// <summary>
    /// Gets or sets the callback invoked when a view skips an unreadable znode. It receives the path and the reason on every read,
    /// and must be fast and thread-safe. The default writes to standard error; under the generic host, a warning is logged.
    /// </summary>
    public Action<string, string> EntryUnreadable { get; set; } = static (path, reason) =>
        Console.Error.WriteLine($"Quorate: Ignoring the instance {path}. {reason} Check its application and the registry layout.");

    /// <summary>
    /// Registers an instance and keeps it registered until the registration is disposed, even if the connection or session is lost or
    /// another client deletes the znode. The instance is discoverable once the call completes. A later rejection is logged, and
    /// retried every 10 seconds.
    /// </summary>
    /// <param name="instance">The instance to register.</param>
    /// <param name="cancellationToken">A token to cancel the registration.</param>
    /// <exception cref="ArgumentException">
    /// The service name or ID is not a valid znode name, the weight is out of range, or an endpoint is unusable. An endpoint is unusable if
    /// it is relative, has an unspecified address (0.0.0.0), or has a loopback address (localhost) when the servers are remote.
    /// </exception>
    /// <exception cref="QuorateException">A server rejected a request.</exception>
    /// <exception cref="NotSupportedException">The layout is <see cref="ServiceLayout.Dubbo"/>.</exception>
    public async ValueTask<ServiceRegistration> RegisterAsync(ServiceInstance instance, CancellationToken cancellationToken = default)
    {
        var registration = await BeginRegistration(instance, retriesFirstCreate: false, cancellationToken).ConfigureAwait(IsSimulated);
        try
        {
            await registration.Created.WaitFor(cancellationToken).ConfigureAwait(IsSimulated);
            return registration;
        }
        catch
        {
            _ = registration.DisposeAsync().AsTask();   // in the background: the caller no longer waits
            throw;
        }
    }

    /// <summary>Validates an instance and starts to register it, without waiting for its znode.</summary>
    internal async ValueTask<ServiceRegistration> BeginRegistration(
        ServiceInstance instance, bool retriesFirstCreate, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(instance);
        if (Layout == ServiceLayout.Dubbo)
            throw new NotSupportedException(
                $"Cannot register {instance.Service} under {_root}: the Dubbo layout supports discovery only. Use another layout.");
        if (instance.AllEndpoints.Any(static endpoint => endpoint.Uri is { IsAbsoluteUri: true, IsLoopback: true }))
            await foreach (var _ in Connection.GetSessionsAsync(cancellationToken).ConfigureAwait(IsSimulated))
                break;   // wait for a session: Check needs its local address to tell whether the servers are on this machine
        Check(instance);
        if (instance.Id.Length == 0)
            instance = instance with { Id = Connection.NewRandom().Next().ToString("x16", CultureInfo.InvariantCulture) };
        var path = ZnodePath.Child(PathOf(instance.Service), Named(instance.Id));
        return new(this, instance, new PersistentEphemeral(Connection, path, Encode(instance), retriesFirstCreate));
    }

    internal byte[] Encode(ServiceInstance instance) =>
        Layout == ServiceLayout.Curator ? CuratorEntries.Encode(instance) : instance.Encode();

    /// <summary>Validates an instance. Loopback addresses are accepted while the connection has no session.</summary>
    /// <exception cref="ArgumentException">The service name, weight or endpoints are invalid. See <see cref="RegisterAsync"/>.</exception>
    internal void Check(ServiceInstance instance)
    {
        ArgumentNullException.ThrowIfNull(instance);
        _ = Named(instance.Service);
        if (instance.Weight is < 1 or > ServiceInstance.WeightMax)
            throw new ArgumentException(
                $"Invalid weight {instance.Weight} for {instance.Service}. Use 1 to {ServiceInstance.WeightMax}.", nameof(instance));
        foreach (var (_, endpoint) in instance.AllEndpoints)
            if (FaultOf(endpoint) is { } fault)
                throw new ArgumentException(
                    $"Callers cannot reach '{endpoint.OriginalString}': {fault}. Specify an address of this machine, such as "
                    + "http://10.0.0.7:8080.",
                    nameof(instance));
    }

    /// <summary>Returns why clients cannot use an endpoint; null if they can.</summary>
    private string? FaultOf(Uri endpoint)
    {
        if (!endpoint.IsAbsoluteUri)
            return "it is relative";
        if (IPAddress.TryParse(endpoint.DnsSafeHost, out var address) && IsUnspecified(address))
            return $"{address} is a wildcard address";
        return endpoint.IsLoopback && Connection.Current?.LocalAddress is { } local && !IPAddress.IsLoopback(local)
            ? $"{endpoint.Host} is a loopback address, but the servers run on another machine (they see this one as {local})"
            : null;
    }

    private static bool IsUnspecified(IPAddress address) =>
        address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)
            || (address.IsIPv4MappedToIPv6 && address.MapToIPv4().Equals(IPAddress.Any));

    private string PathOf(string service) => ZnodePath.Child(_root, Named(service));

    private static string Named(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return ZnodePath.NameFault(name) is not { } fault
            ? name
            : throw new ArgumentException(
                $"'{name}' is not a valid znode name: it {fault}. Expected: a single name, such as orderService.", nameof(name));
    }
}
