using System.Text.Json;

namespace Quorate;

/// <summary>The contents of an instance's znode, in any layout.</summary>
/// <param name="Endpoint">The endpoint as text, not yet checked.</param>
/// <param name="Metadata">The metadata.</param>
/// <param name="IsEnabled">False if the instance has asked not to be called.</param>
internal readonly record struct ServiceEntry(string Endpoint, Dictionary<string, string> Metadata, bool IsEnabled = true)
{
    private const int DubboWeight = 100;

    /// <summary>Decodes a znode. Returns the instance, or why the znode is unreadable. A disabled instance counts as draining.</summary>
    public static (ServiceInstance? Instance, string? Fault) Decode(ServiceLayout layout, string service, string id, byte[] data)
    {
        try
        {
            var text = Encoding.UTF8.GetString(data).Trim();
            JsonElement? document = layout != ServiceLayout.Dubbo && text.StartsWith('{') ? JsonElement.Parse(text) : null;
            var (address, metadata, isEnabled) = layout == ServiceLayout.Dubbo ? OfDubboName(id)
                : document is { } members ? OfDocument(members)
                : new(text, []);
            if (UriOf(address) is not { } endpoint)
                return (null, "It has no endpoint such as http://10.0.0.7:8080 or 10.0.0.7:8080.");
            return (new()
            {
                Service = service,
                Id = id,
                Endpoint = endpoint,
                Metadata = metadata,
                OtherEndpoints = Member(document, "otherEndpoints") is { } others ? [.. others.EnumerateArray().Select(NamedOf)] : [],
                Status = Text("status") switch
                {
                    "notReady" => ServiceStatus.NotReady,
                    "draining" => ServiceStatus.Draining,
                    _ => isEnabled ? ServiceStatus.Ready : ServiceStatus.Draining,
                },
                Weight = int.TryParse(Text("weight") ?? metadata.GetValueOrDefault("weight"), CultureInfo.InvariantCulture, out var weight)
                    ? Math.Clamp(weight, 0, ServiceInstance.WeightMax)
                    : layout == ServiceLayout.Dubbo ? DubboWeight : 1,
                Zone = Text("zone") ?? metadata.GetValueOrDefault("zone"),
            }, null);

            string? Text(string name) => Member(document, name) is { } member ? TextOf(member) : null;
        }
        // JsonElement throws the other two exceptions for a value of another type, and for a missing member.
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            // The message of the parser quotes the data, which must not reach the log of the application.
            return (null, invalid is JsonException ? "Its JSON is malformed." : $"Its JSON is not a valid instance: {invalid.Message}");
        }
    }

    /// <summary>Returns a member of an object; null if it is missing or null.</summary>
    public static JsonElement? Member(JsonElement? parent, string name) =>
        parent is { ValueKind: JsonValueKind.Object } members && members.TryGetProperty(name, out var member)
        && member.ValueKind != JsonValueKind.Null ? member : null;

    /// <summary>Returns the members of an object. A value that is not a string remains JSON.</summary>
    public static Dictionary<string, string> MetadataOf(JsonElement? source)
    {
        var metadata = new Dictionary<string, string>();
        if (source is { } members)
            foreach (var member in members.EnumerateObject())
                metadata[member.Name] = TextOf(member.Value);
        return metadata;
    }

    public static string TextOf(JsonElement value) => value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText();

    private static Uri? UriOf(string text) =>
        Uri.TryCreate(text.Contains("://", StringComparison.Ordinal) ? text : $"tcp://{text}", UriKind.Absolute, out var uri)
        && uri is not { Scheme: "tcp", Port: < 0 } ? uri : null;

    private static NamedEndpoint NamedOf(JsonElement other) => new(
        Member(other, "name")?.GetString() ?? "",
        UriOf(Member(other, "uri")?.GetString() ?? "") ?? throw new JsonException("One of its otherEndpoints has no uri."));

    private static ServiceEntry OfDocument(JsonElement document) => Member(document, "endpoint") is { } endpoint
        ? new(endpoint.GetString()!, MetadataOf(Member(document, "metadata")))
        : CuratorEntries.Decode(document);

    /// <summary>Reads a URL that Java's URLEncoder has encoded as a whole. Its parameters are not encoded a second time.</summary>
    private static ServiceEntry OfDubboName(string name)
    {
        var url = WebUtility.UrlDecode(name).Split('?', 2);
        var parameters = new Dictionary<string, string>();
        foreach (var parameter in url is [_, var query] ? query.Split('&') : [])
            if (parameter.Split('=', 2) is [var key, var value])
                parameters[key] = value;
        var isDisabled = parameters.GetValueOrDefault("disabled") == "true" || parameters.GetValueOrDefault("enabled") == "false";
        return new(url[0], parameters, !isDisabled);
    }
}
