using System.Text.Json.Nodes;

namespace Quorate;

/// <summary>Represents a named endpoint of a service instance, such as <c>admin</c>.</summary>
/// <param name="Name">The endpoint name. Empty for an alternative to the main endpoint, such as its TLS equivalent.</param>
/// <param name="Uri">The absolute URI.</param>
public sealed record NamedEndpoint(string Name, Uri Uri);

/// <summary>Represents a registered service instance, including its endpoint and metadata.</summary>
/// <remarks>
/// The znode data is JSON, such as <c>{"endpoint":"http://10.0.0.7:8080","zone":"a"}</c>. The endpoint is an absolute URI; all other
/// properties are optional, and unknown properties are ignored. Plain text written by other applications is also accepted:
/// <c>http://10.0.0.7:8080</c>, or <c>10.0.0.7:8080</c>, which implies the tcp scheme. For the Curator and Dubbo formats, see
/// <see cref="ServiceLayout"/>.
/// </remarks>
public sealed record ServiceInstance
{
    internal const int WeightMax = ushort.MaxValue;

    /// <summary>Gets or initializes the service name, which must not contain slashes.</summary>
    public required string Service { get; init; }

    /// <summary>Gets or initializes the URI of the instance, such as <c>http://10.0.0.7:8080</c>.</summary>
    public required Uri Endpoint { get; init; }

    /// <summary>
    /// Gets or initializes the instance ID, which is also its znode name. If it is empty, an ID is generated for each registration. If the
    /// ID is in use, registration waits until it becomes available.
    /// </summary>
    public string Id { get; init; } = "";

    /// <summary>
    /// Gets or initializes the endpoints other than <see cref="Endpoint"/>. The same name can be used with multiple schemes.
    /// </summary>
    public IReadOnlyList<NamedEndpoint> OtherEndpoints { get; init; } = [];

    /// <summary>Gets all endpoints: <see cref="Endpoint"/> with an empty name, followed by <see cref="OtherEndpoints"/>.</summary>
    public IEnumerable<NamedEndpoint> AllEndpoints => OtherEndpoints.Prepend(new("", Endpoint));

    /// <summary>Gets or initializes the status, which indicates whether the instance is accepting calls.</summary>
    public ServiceStatus Status { get; init; }

    /// <summary>
    /// Gets or initializes the load-balancing weight relative to other instances, from 1 to 65,535. An instance that another program has
    /// registered, such as a Dubbo provider, can have the weight 0. It gets no calls while a ready instance has a weight.
    /// </summary>
    public int Weight { get; init; } = 1;

    /// <summary>
    /// Gets or initializes the zone, such as a data center, or <see langword="null"/> for none. Callers prefer instances in their own
    /// <see cref="QuorateOptions.Zone"/>.
    /// </summary>
    public string? Zone { get; init; }

    /// <summary>Gets or initializes additional information for callers, such as a version.</summary>
    public IReadOnlyDictionary<string, string> Metadata { get; init; } = new Dictionary<string, string>();

    /// <inheritdoc/>
    public override string ToString() => $"{Service}/{Id} at {Endpoint}";

    /// <summary>Encodes the instance. Equal instances have equal bytes, so a restarted one finds its own registration.</summary>
    internal byte[] Encode()
    {
        var document = new JsonObject { ["endpoint"] = Endpoint.OriginalString };
        if (Metadata.Count > 0)
            document["metadata"] = WithMetadata([]);
        return Encode(document);
    }

    internal JsonObject WithMetadata(JsonObject members)
    {
        foreach (var (key, value) in Metadata.OrderBy(static pair => pair.Key, StringComparer.Ordinal))
            members[key] = value;
        return members;
    }

    /// <summary>Adds the JSON properties common to all layouts, omitting default values, and serializes the document.</summary>
    internal byte[] Encode(JsonObject document)
    {
        if (OtherEndpoints.Count > 0)
            document["otherEndpoints"] = new JsonArray(
                [.. OtherEndpoints.Select(static other => new JsonObject { ["name"] = other.Name, ["uri"] = other.Uri.OriginalString })]);
        if (Status != ServiceStatus.Ready)
            document["status"] = Status == ServiceStatus.Draining ? "draining" : "notReady";
        if (Weight != 1)
            document["weight"] = Weight;
        if (Zone is not null)
            document["zone"] = Zone;
        return Encoding.UTF8.GetBytes(document.ToJsonString());
    }
}
