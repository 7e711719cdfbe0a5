namespace Quorate;

/// <summary>
/// A service registry: programs register their instances, and clients find the instances that are alive. An instance is an ephemeral znode
/// <c>/services/NAME/ID</c>. Its ancestors are containers, which the servers delete some time after the last instance.
/// </summary>
/// <remarks>Keep one registry for as long as the connection: it has one view of each service, which all its users share.</remarks>
/// <param name="connection">The connection to use. It is not disposed with the registry, and can have other uses.</param>
/// <param name="root">The znode below which services are registered; <c>/</c> for the root.</param>
public sealed partial class ServiceRegistry(QuorateConnection connection, string root = ServiceRegistry.DefaultRoot)
{
    /// <summary>The default znode below which services are registered.</summary>
    public const string DefaultRoot = "/services";

    private readonly string _root = ZnodePath.Checked(root);

    /// <summary>The paths and data of the instances. Choose the layout of the programs that must find your instances.</summary>
    public ServiceLayout Layout { get; init; }

    /// <summary>
    /// The callback for a znode that a view ignores because it cannot read it. It gets the path and the reason at each read.
    /// It must be quick and thread-safe. The default writes to the standard error stream; the generic host logs a warning.
    /// </summary>
    public Action<string, string> EntryUnreadable { get; init; } = static (path, reason) =>
        Console.Error.WriteLine($"Quorate: Ignoring the instance {path}. {reason} Check its program and the layout of the registry.");

    /// <summary>
    /// Registers an instance, and keeps it registered until it is disposed: across lost connections and sessions, and if another client
    /// deletes it. When the call returns, clients can find the instance.
    /// </summary>
    /// <param name="instance">The instance to register.</param>
    /// <param name="cancellationToken">Cancels the registration.</param>
    /// <exception cref="ArgumentException">
    /// The service name or the id cannot be the name of a znode, the weight is out of range, or clients cannot use an endpoint: it is
    /// relative, or it has an unspecified address (0.0.0.0), or a loopback address (localhost) while the servers are on other computers.
    /// </exception>
    /// <exception cref="ZooException">A server refused a request; the message says why.</exception>
    /// <exception cref="NotSupportedException">The layout is <see cref="ServiceLayout.Dubbo"/>.</exception>
    public async ValueTask<ServiceRegistration> RegisterAsync(ServiceInstance instance, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(instance);
        if (Layout == ServiceLayout.Dubbo)
            throw new NotSupportedException(
                $"Cannot register {instance.Service} below {_root}: the layout Dubbo is only for discovery. Use another layout.");
        if (instance.AllEndpoints.Any(static endpoint => endpoint.Uri is { IsAbsoluteUri: true, IsLoopback: true }))
            await foreach (var _ in connection.GetSessionsAsync(cancellationToken).ConfigureAwait(IsSimulated))
                break;   // only a session shows whether the servers run on this computer
        Check(instance);
        if (instance.Id.Length == 0)
            instance = instance with { Id = connection.NewRandom().Next().ToString("x16", CultureInfo.InvariantCulture) };
        var node = new PersistentEphemeral(connection, ZnodePath.Child(PathOf(instance.Service), Named(instance.Id)), Encode(instance));
        var registration = new ServiceRegistration(this, instance, node);
        try
        {
            await node.Created.WaitFor(cancellationToken).ConfigureAwait(IsSimulated);
            return registration;
        }
        catch
        {
            _ = registration.DisposeAsync().AsTask();   // in the background: the caller no longer waits
            throw;
        }
    }

    internal byte[] Encode(ServiceInstance instance) =>
        Layout == ServiceLayout.Curator ? CuratorEntries.Encode(instance) : instance.Encode();

    /// <summary>Checks an instance without registering it. A loopback address passes while the connection has no session.</summary>
    /// <param name="instance">The instance.</param>
    /// <exception cref="ArgumentException">Its service name, weight or endpoints are invalid: see <see cref="RegisterAsync"/>.</exception>
    public void Check(ServiceInstance instance)
    {
        ArgumentNullException.ThrowIfNull(instance);
        _ = Named(instance.Service);
        if (instance.Weight is < 1 or > ServiceInstance.WeightMax)
            throw new ArgumentException(
                $"{instance.Service} cannot have the weight {instance.Weight}. Use 1 to {ServiceInstance.WeightMax}.", nameof(instance));
        foreach (var (_, endpoint) in instance.AllEndpoints)
            if (FaultOf(endpoint) is { } fault)
                throw new ArgumentException(
                    $"Callers cannot reach '{endpoint.OriginalString}': {fault}. Name an address of this computer, such as "
                    + "http://10.0.0.7:8080.",
                    nameof(instance));
    }

    /// <summary>Returns why clients cannot use an endpoint; null if they can.</summary>
    private string? FaultOf(Uri endpoint)
    {
        if (!endpoint.IsAbsoluteUri)
            return "it is relative";
        if (IPAddress.TryParse(endpoint.DnsSafeHost, out var address) && IsUnspecified(address))
            return $"{address} stands for all addresses of a computer";
        return endpoint.IsLoopback && connection.Current?.LocalAddress is { } local && !IPAddress.IsLoopback(local)
            ? $"{endpoint.Host} is a loopback address, and the servers run on another computer (they see this one as {local})"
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
                $"'{name}' cannot be the name of a znode: it {fault}. Expected: one name, such as orderService.", nameof(name));
    }
}
