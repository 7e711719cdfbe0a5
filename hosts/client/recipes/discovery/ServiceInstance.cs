using System.Text.Json.Nodes;

namespace Quorate;

/// <summary>An endpoint of an instance, with a name such as <c>admin</c>.</summary>
/// <param name="Name">The name; empty for an endpoint that serves the same as the main one, for example with TLS.</param>
/// <param name="Uri">The absolute URI.</param>
public sealed record NamedEndpoint(string Name, Uri Uri);

/// <summary>A registered instance of a service: its endpoint and metadata.</summary>
/// <remarks>
/// The data of its znode are JSON, <c>{"endpoint":"http://10.0.0.7:8080","zone":"a"}</c>. The endpoint is an absolute URI, all other
/// members are optional, and unknown ones are ignored. Plain text from other programs is read as well: <c>http://10.0.0.7:8080</c>, or
/// <c>10.0.0.7:8080</c>, which gets the scheme tcp. <see cref="ServiceLayout"/> has the formats of Curator and Dubbo.
/// </remarks>
public sealed record ServiceInstance
{
    internal const int WeightMax = ushort.MaxValue;

    /// <summary>The name of the service, without slashes.</summary>
    public required string Service { get; init; }

    /// <summary>The URI of the instance, such as <c>http://10.0.0.7:8080</c>.</summary>
    public required Uri Endpoint { get; init; }

    /// <summary>
    /// The id of the instance, which is the name of its znode. If empty, each registration generates an id. If the id is taken, the
    /// registration waits until it is free.
    /// </summary>
    public string Id { get; init; } = "";

    /// <summary>The endpoints besides <see cref="Endpoint"/>. A name may occur with several schemes.</summary>
    public IReadOnlyList<NamedEndpoint> OtherEndpoints { get; init; } = [];

    /// <summary><see cref="Endpoint"/> with an empty name, then <see cref="OtherEndpoints"/>.</summary>
    public IEnumerable<NamedEndpoint> AllEndpoints => OtherEndpoints.Prepend(new("", Endpoint));

    /// <summary>Whether the instance wants calls.</summary>
    public ServiceStatus Status { get; init; }

    /// <summary>The share of calls relative to the other instances, from 1 to 65,535.</summary>
    public int Weight { get; init; } = 1;

    /// <summary>The zone, such as a data center; null for none. Callers prefer their <see cref="ServiceRegistry.Zone"/>.</summary>
    public string? Zone { get; init; }

    /// <summary>Further data for callers, such as a version.</summary>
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

    /// <summary>Encodes the document of a layout, with the members that all layouts share. Defaults are left out.</summary>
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
