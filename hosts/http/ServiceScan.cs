extern alias Client;

using Client::Quorate;
using Quorate.Kernel.Scans;
using Quorate.Kernel.Trees;

namespace Quorate.Hosts.Http;

/// <summary>A tree scan that counts the registered instances of each service. It parses them with the .NET client's decoder.</summary>
/// <remarks>
/// The scan runs on the kernel thread in short portions, and only copies znodes there. After each portion, call <see cref="Decode"/> on
/// another thread to parse the copies.
/// </remarks>
/// <param name="only">The path of a single service to list with its instances; null to list all services without instances.</param>
/// <param name="seesAll">Whether the caller may read every znode.</param>
internal sealed class ServiceScan(string? only, bool seesAll) : TreeScan(only ?? "/", seesAll)
{
    public const int ServicesMax = 5000, InstancesMax = 2000;

    /// <summary>
    /// The size limit for a znode to be decoded. Larger ones are skipped, because parsing JSON takes many times its size in memory.
    /// </summary>
    private const int EntryBytesMax = 16 << 10;

    private readonly byte[] _only = Encoding.UTF8.GetBytes(only ?? "");
    private readonly List<Entry> _copied = [];
    private readonly SortedDictionary<string, Service> _services = new(StringComparer.Ordinal);
    private readonly List<Instance> _instances = [];
    private int _bytes;
    private bool _isComplete = true;

    /// <summary>
    /// Parses the znodes that the scan has copied since the last call, adds them to their services' instance counts, and discards the
    /// copies.
    /// </summary>
    public void Decode()
    {
        foreach (var entry in _copied)
        {
            var (instance, fault) = ServiceEntry.Decode(entry.Layout, entry.Service, entry.Id, entry.Data);
            if (instance is null && !entry.IsInService)
                continue;
            if (ServiceAt(entry.Service) is not { } service)
                continue;
            service.Children ??= entry.Siblings;
            if (instance is not null)
                service.Counts[(int)instance.Status]++;
            if (only is not null)
                Keep(entry, instance, fault);
        }
        _copied.Clear();
    }

    /// <summary>Returns the result of the complete scan.</summary>
    public Page ToPage() => Page.Json(json =>
    {
        json.WriteStartArray("services");
        foreach (var (path, service) in _services)
            Write(json, path, service);
        json.WriteEndArray();
        json.WriteStartArray("instances");
        foreach (var instance in _instances)
            Write(json, instance);
        json.WriteEndArray();
        json.WriteBoolean("hasHidden", HasHidden);
        json.WriteBoolean("isComplete", _isComplete);
    });

    /// <inheritdoc/>
    protected override int Visit(Tree tree, int slot, SubtreeTotals totals)
    {
        if (slot == Tree.Root)
            return 0;
        var parent = tree.ParentOf(slot);
        var isService = RegistryPaths.IsService(tree, slot);
        var isInService = RegistryPaths.IsInService(tree, slot) || tree.PathOf(parent).SequenceEqual(_only);
        var isEphemeral = tree.ZnodeOf(slot).IsEphemeral;
        if (!isService && !isInService && !isEphemeral)
            return 0;
        var path = tree.PathOf(slot);
        if (isService && !isEphemeral)
        {
            var service = ServiceAt(Encoding.UTF8.GetString(path));
            service?.Children = totals.Children;
            service?.IsGuess = false;
            return path.Length;
        }
        var data = tree.DataOf(slot, out _);
        var bytes = path.Length + data.Length;
        if (!isInService && !RegistryPaths.LooksLikeInstance(tree, slot))
            return bytes;
        if (bytes > EntryBytesMax)
        {
            _isComplete = false;
            return bytes;
        }
        _copied.Add(new(
            Encoding.UTF8.GetString(tree.PathOf(parent)), Encoding.UTF8.GetString(tree.NameOf(slot)), data.ToArray(), tree.StatOf(slot),
            RegistryPaths.LayoutOf(tree, slot), isInService, tree.ChildCountOf(parent)));
        return bytes;
    }

    /// <summary>Finds or adds a service; returns null if it is filtered out, or if the list is full.</summary>
    private Service? ServiceAt(string path)
    {
        if (only is not null && path != only)
            return null;
        if (!_services.TryGetValue(path, out var service) && TryReserve(_services.Count < ServicesMax, path.Length))
            _services.Add(path, service = new());
        return service;
    }

    private void Keep(Entry entry, ServiceInstance? decoded, string? fault)
    {
        var endpoint = decoded?.Endpoint.OriginalString;
        var bytes = entry.Id.Length + (endpoint ?? fault!).Length + (decoded?.Zone?.Length ?? 0);
        if (TryReserve(_instances.Count < InstancesMax, bytes))
            _instances.Add(new(entry.Id, entry.Stat, decoded?.Status, endpoint, decoded?.Zone, decoded?.Weight, fault));
    }

    private bool TryReserve(bool hasRow, int bytes)
    {
        var fits = hasRow && _bytes + bytes <= ZnodePages.ListBytesMax;
        if (fits)
            _bytes += bytes;
        _isComplete &= fits;
        return fits;
    }

    private static void Write(Utf8JsonWriter json, string path, Service service)
    {
        json.WriteStartObject();
        json.WriteString("path", path);
        json.WriteBoolean("isGuess", service.IsGuess);
        foreach (var status in Enum.GetValues<ServiceStatus>())
            json.WriteNumber(NameOf(status), service.Counts[(int)status]);
        json.WriteNumber(NameOf(null), Math.Max(0, service.Children.GetValueOrDefault() - service.Counts.Sum()));
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, Instance instance)
    {
        json.WriteStartObject();
        json.WriteString("id", instance.Id);
        json.WriteString("status", NameOf(instance.Status));
        json.WriteString("endpoint", instance.Endpoint);
        json.WriteString("zone", instance.Zone);
        json.WriteString("fault", instance.Fault);
        json.WriteNumber("created", instance.Stat.Ctime);
        if (instance.Weight is { } weight)
            json.WriteNumber("weight", weight);
        if (instance.Stat.EphemeralOwner != SessionId.None)
            json.WriteString("session", instance.Stat.EphemeralOwner.ToString());
        json.WriteEndObject();
    }

    private static string NameOf(ServiceStatus? status) => status switch
    {
        ServiceStatus.Ready => "ready",
        ServiceStatus.NotReady => "notReady",
        ServiceStatus.Draining => "draining",
        _ => "unknown",
    };

    private sealed record Entry(string Service, string Id, byte[] Data, Stat Stat, ServiceLayout Layout, bool IsInService, int Siblings);

    private sealed record Instance(string Id, Stat Stat, ServiceStatus? Status, string? Endpoint, string? Zone, int? Weight, string? Fault);

    private sealed class Service
    {
        /// <summary>The number of instances with each <see cref="ServiceStatus"/>.</summary>
        public int[] Counts { get; } = new int[Enum.GetValues<ServiceStatus>().Length];

        /// <summary>
        /// The number of children of the service's znode. Children that were not decoded are reported as instances with unknown status.
        /// </summary>
        public int? Children { get; set; }

        /// <summary>Whether the znode is outside the default registry paths, and counts as a service only by its children's data.</summary>
        public bool IsGuess { get; set; } = true;
    }
}
