using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quorate;

/// <summary>A registered instance of a service: its endpoint and metadata.</summary>
/// <remarks>
/// The data of its znode are JSON, <c>{"endpoint":"http://10.0.0.7:8080","metadata":{"zone":"a"}}</c>. The endpoint is an absolute URI, the
/// metadata are optional, and other members are ignored. Plain text from other programs is read as well: <c>http://10.0.0.7:8080</c>, or
/// <c>10.0.0.7:8080</c>, which gets the scheme tcp. <see cref="ServiceLayout"/> has the formats of Curator and Dubbo.
/// </remarks>
public sealed record ServiceInstance
{
    /// <summary>The name of the service, without slashes.</summary>
    public required string Service { get; init; }

    /// <summary>The URI of the instance, such as <c>http://10.0.0.7:8080</c>.</summary>
    public required Uri Endpoint { get; init; }

    /// <summary>
    /// The id of the instance, which is the name of its znode. If empty, each registration generates an id. If the id is taken, the
    /// registration waits until it is free.
    /// </summary>
    public string Id { get; init; } = "";

    /// <summary>Further data for callers, such as a version, a zone or a weight.</summary>
    public IReadOnlyDictionary<string, string> Metadata { get; init; } = new Dictionary<string, string>();

    /// <inheritdoc/>
    public override string ToString() => $"{Service}/{Id} at {Endpoint}";

    /// <summary>
    /// Encodes the instance. Equal instances have equal bytes: a restarted instance recognizes its earlier registration by them.
    /// </summary>
    internal byte[] Encode()
    {
        var sorted = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var (key, value) in Metadata)
            sorted.Add(key, value);
        var document = new ServiceDocument { Endpoint = Endpoint.OriginalString, Metadata = sorted.Count == 0 ? null : sorted };
        return JsonSerializer.SerializeToUtf8Bytes(document, ServiceDocuments.Default.ServiceDocument);
    }
}

/// <summary>The JSON document in the znode of an instance.</summary>
internal sealed class ServiceDocument
{
    public string? Endpoint { get; init; }

    public IReadOnlyDictionary<string, string>? Metadata { get; init; }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ServiceDocument))]
internal sealed partial class ServiceDocuments : JsonSerializerContext;
