using System.Text.Json;
using System.Text.Json.Nodes;
using static Quorate.ServiceEntry;

namespace Quorate;

/// <summary>The JSON of an instance in Curator's x-discovery: hosts/docs/dotnet/compatibility.md#curator-and-spring-cloud.</summary>
internal static class CuratorEntries
{
    private const string JavaClass = "@class";

    /// <summary>Limits the length of an expanded uriSpec, which could repeat a long variable thousands of times.</summary>
    private const int ExpandedLengthMax = 8192;

    /// <inheritdoc cref="ServiceInstance.Encode()"/>
    public static byte[] Encode(ServiceInstance instance)
    {
        var endpoint = instance.Endpoint;
        var document = new JsonObject
        {
            ["name"] = instance.Service,
            ["id"] = instance.Id,
            ["address"] = endpoint.DnsSafeHost,
            [endpoint.Scheme == Uri.UriSchemeHttps ? "sslPort" : "port"] = endpoint.Port < 0 ? null : endpoint.Port,
            // Curator casts the payload to the class that its caller expects. Only null fits all classes.
            ["payload"] = instance.Metadata.Count == 0 ? null : instance.WithMetadata(new() { [JavaClass] = "java.util.LinkedHashMap" }),
            ["registrationTimeUTC"] = 0,
            ["serviceType"] = "DYNAMIC",
            ["uriSpec"] = new JsonObject
            {
                ["parts"] = new JsonArray(new JsonObject { ["value"] = endpoint.OriginalString, ["variable"] = false }),
            },
        };
        if (instance.Status != ServiceStatus.Ready)
            document["enabled"] = false;
        return instance.Encode(document);
    }

    public static ServiceEntry Decode(JsonElement document)
    {
        var payload = Member(document, "payload");
        // Spring Cloud and Dubbo 3 keep their metadata in a member of the payload.
        var metadata = Member(payload, "metadata") is { ValueKind: JsonValueKind.Object } inner ? MetadataOf(inner)
            : payload is { ValueKind: not JsonValueKind.Object } value ? new() { ["payload"] = TextOf(value) }
            : MetadataOf(payload);
        metadata.Remove(JavaClass);
        var isEnabled = Member(document, "enabled")?.GetBoolean() != false
            && metadata.GetValueOrDefault("instance_status") != "OUT_OF_SERVICE";
        return new(EndpointOf(document), metadata, isEnabled);
    }

    private static string EndpointOf(JsonElement document)
    {
        var isSecure = Member(document, "sslPort")?.GetDouble() > 0;
        if (Member(Member(document, "uriSpec"), "parts") is not { } spec)
            return isSecure ? $"https://{Host()}:{Field("sslPort")}" : $"{Host()}:{Field("port")}";
        var parts = spec.EnumerateArray()
            .Select(static part => (Text: part.GetProperty("value").GetString(), IsVariable: part.GetProperty("variable").GetBoolean()))
            .ToList();
        var texts = parts.Select(part => !part.IsVariable ? part.Text : part.Text switch
        {
            "scheme" => isSecure ? "https" : "http",
            "address" => Host(),
            // Otherwise the usual {scheme}://{address}:{port} would combine https with the plaintext port.
            "port" when isSecure && parts.Contains(("scheme", true)) => Field("sslPort"),
            "port" or "name" or "id" => Field(part.Text),
            "ssl-port" => Field("sslPort"),
            "registration-time-utc" => Field("registrationTimeUTC"),
            "service-type" => Field("serviceType").ToLowerInvariant(),
            _ => throw new JsonException($"Its uriSpec uses the unknown variable {{{part.Text}}}."),
        });
        var endpoint = new StringBuilder();
        foreach (var text in texts)
            if (endpoint.Append(text).Length > ExpandedLengthMax)
                throw new JsonException("Its uriSpec is too long.");
        return endpoint.ToString();

        string Field(string name) =>
            Member(document, name) is { } field ? TextOf(field) : throw new JsonException($"It has neither 'endpoint' nor '{name}'.");

        string Host()
        {
            var address = Field("address");
            var isBareIPv6 = address.Contains(':') && address[0] != '[';
            return isBareIPv6 ? $"[{address}]" : address;
        }
    }
}
