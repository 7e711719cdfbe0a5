using System.Text;

namespace Quorate.Cli.NameServer;

/// <summary>
/// Looks up the instances of registered services, and the leaders of the elections given by --leader. Names are case-insensitive, as in
/// DNS.
/// </summary>
/// <param name="registry">The registry.</param>
/// <param name="elections">The elections by name.</param>
/// <param name="keepsSuspects">Whether to keep returning instances that disappeared simultaneously (--keep-suspects).</param>
internal sealed class ServiceDirectory(ServiceRegistry registry, Dictionary<string, LeaderElection> elections, bool keepsSuspects)
{
    /// <summary>
    /// The maximum number of lookups that may wait for a Quorate server concurrently. Additional lookups fail immediately.
    /// </summary>
    private const int WaitingMax = 256;

    /// <summary>
    /// How long a lookup waits for a Quorate server. It is shorter than common resolver timeouts, so that resolvers receive SERVFAIL
    /// instead of timing out and retrying.
    /// </summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(0.9);

    private readonly Lock _gate = new();
    private NameIndex? _index;
    private int _waiting;

    /// <summary>The names of the services, sorted; null until they are known.</summary>
    public NameIndex? Services
    {
        get
        {
            lock (_gate)
            {
                var names = registry.WatchServices().Names;
                if (!ReferenceEquals(names, _index?.All))
                    _index = names is null ? null : new(names);
                return _index;
            }
        }
    }

    public NameIndex Elections { get; } = new([.. elections.Keys]);

    /// <summary>Watches every service, so that even a service first queried during an outage can be answered.</summary>
    /// <exception cref="QuorateException">A server has refused to list the services.</exception>
    public async Task Follow(CancellationToken stop)
    {
        List<ServiceView> views = [];
        while (true)
        {
            var (names, changed) = registry.WatchServices();
            var earlier = views;
            views = [.. (names ?? []).Select(registry.GetView)];
            foreach (var view in earlier)
                await view.DisposeAsync();
            await changed.WaitAsync(stop);
        }
    }

    /// <summary>
    /// Returns the given service's instances that should receive traffic, or null if the instance list could not be loaded.
    /// </summary>
    public Task<IReadOnlyList<ServiceInstance>?> Usable(string service) =>
        Read(service, isOptional: false, view => view.GetUsable(keepsSuspects));

    /// <summary>Returns all of the given service's instances, ready or not, or null if the instance list could not be loaded.</summary>
    /// <param name="service">The name of the service.</param>
    /// <param name="isOptional">Whether to treat a service that this client may not read as empty.</param>
    public Task<IReadOnlyList<ServiceInstance>?> Registered(string service, bool isOptional) =>
        Read(service, isOptional, view => keepsSuspects ? [.. view.Instances, .. view.Suspects] : view.Instances);

    /// <summary>
    /// Returns the leader's address. The list is empty if there is no leader or its data is not an address, and null if no majority
    /// confirmed the answer.
    /// </summary>
    /// <remarks>Each lookup asks the servers. A watch is cheaper, but during a partition it shows a deposed leader for seconds.</remarks>
    public Task<IReadOnlyList<ServiceInstance>?> Leader(string name) => Ask(async cancel =>
    {
        var text = await elections[name].GetLeaderAsync(cancel) is { } leader ? Encoding.UTF8.GetString(leader.Data.Span).Trim() : "";
        return Uri.TryCreate(text.Contains("://", StringComparison.Ordinal) ? text : $"tcp://{text}", UriKind.Absolute, out var endpoint)
            ? [new() { Service = name, Endpoint = endpoint }]
            : [];
    });

    private async Task<IReadOnlyList<ServiceInstance>?> Read(
        string service, bool isOptional, Func<ServiceView, IReadOnlyList<ServiceInstance>> select)
    {
        await using var view = registry.GetView(service);
        return view.IsKnown ? select(view) : await Ask(async cancel =>
        {
            try
            {
                await using var known = await registry.DiscoverAsync(service, cancel);
                return select(known);
            }
            catch (NoAuthException) when (isOptional)
            {
                return [];
            }
        });
    }

    private async Task<IReadOnlyList<ServiceInstance>?> Ask(Func<CancellationToken, Task<IReadOnlyList<ServiceInstance>>> ask)
    {
        using var timeout = new CancellationTokenSource(QueryTimeout);
        try
        {
            return Interlocked.Increment(ref _waiting) > WaitingMax ? null : await ask(timeout.Token);
        }
        catch (Exception e) when (e is QuorateException or OperationCanceledException or ObjectDisposedException)
        {
            return null;
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }
    }
}
