using System.Net;
using System.Text;
using System.Text.Json;

namespace Quorate;

/// <summary>The contents of an instance's znode, in any layout.</summary>
/// <param name="Endpoint">The endpoint as text, not yet checked.</param>
/// <param name="Metadata">The metadata.</param>
/// <param name="IsEnabled">False if the instance has asked not to be called.</param>
internal readonly record struct ServiceEntry(string Endpoint, Dictionary<string, string> Metadata, bool IsEnabled = true)
{
    /// <summary>Decodes a znode. Returns the instance, or why the znode is unreadable, or neither for a disabled instance.</summary>
    public static (ServiceInstance? Instance, string? Fault) Decode(ServiceLayout layout, string service, string path, byte[] data)
    {
        try
        {
            var id = ZnodePath.Name(path);
            var (text, metadata, isEnabled) = layout == ServiceLayout.Dubbo ? OfDubboName(id) : OfData(data);
            if (!isEnabled)
                return default;
            var uri = text.Contains("://", StringComparison.Ordinal) ? text : $"tcp://{text}";
            return Uri.TryCreate(uri, UriKind.Absolute, out var endpoint) && endpoint is not { Scheme: "tcp", Port: < 0 }
                ? (new() { Service = service, Id = id, Endpoint = endpoint, Metadata = metadata }, null)
                : (null, "It has no endpoint such as http://10.0.0.7:8080 or 10.0.0.7:8080.");
        }
        // JsonElement throws the other two exceptions for a value of another type, and for a missing member.
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            return (null, $"Its JSON is not that of an instance: {invalid.Message}");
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

    private static ServiceEntry OfData(byte[] data)
    {
        var text = Encoding.UTF8.GetString(data).Trim();
        if (!text.StartsWith('{'))
            return new(text, []);
        var document = JsonElement.Parse(text);
        return Member(document, "endpoint") is { } endpoint
            ? new(endpoint.GetString()!, MetadataOf(Member(document, "metadata")))
            : CuratorEntries.Decode(document);
    }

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
