using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Hosts.Http;

namespace Quorate.Cli.NameServer;

/// <summary>
/// Serves the registered service instances as Prometheus scrape targets. See https://prometheus.io/docs/prometheus/latest/http_sd/.
/// </summary>
internal sealed class PrometheusTargets(ServiceDirectory directory)
{
    private const string Prefix = "__meta_quorate_";

    public async Task<Page> Find(HttpRequest request)
    {
        if (request.Path != "/http_sd")
            return Page.Text(StatusCodes.Status404NotFound, "Page not found. The targets are at /http_sd?service=NAME.");
        // Return an error rather than an incomplete list. Prometheus keeps its current targets after an error, but drops any target that is
        // missing from a successful response.
        if (directory.Services is not { } services)
            return Unknown("the services");
        var wanted = request.Query["service"];
        var groups = new JsonArray();
        var selected = wanted.Count == 0 ? services.All : wanted.OfType<string>().SelectMany(services.Spellings).Distinct();
        foreach (var service in selected.Order(StringComparer.Ordinal))
        {
            if (await directory.Registered(service, isOptional: wanted.Count == 0) is not { } instances)
                return Unknown($"the instances of {service}");
            foreach (var instance in instances.Where(static instance => instance.Endpoint.Port >= 0))
                groups.Add((JsonNode)GroupOf(instance));
        }
        return new(StatusCodes.Status200OK, "application/json", Encoding.UTF8.GetBytes(groups.ToJsonString()));
    }

    private static Page Unknown(string what) => Page.Text(
        StatusCodes.Status503ServiceUnavailable,
        $"No server has returned {what} yet. Check the --server and --auth options of quorate dns.");

    private static JsonObject GroupOf(ServiceInstance instance)
    {
        var labels = new JsonObject
        {
            [$"{Prefix}service"] = instance.Service,
            [$"{Prefix}id"] = instance.Id,
            [$"{Prefix}scheme"] = instance.Endpoint.Scheme,
            [$"{Prefix}ready"] = instance.Status == ServiceStatus.Ready ? "true" : "false",
            [$"{Prefix}zone"] = instance.Zone ?? "",
        };
        foreach (var (name, endpoint) in instance.OtherEndpoints.Where(static other => other.Name.Length > 0))
            labels[$"{Prefix}endpoint_{LabelOf(name)}"] = $"{endpoint.Host}:{endpoint.Port}";
        foreach (var (key, value) in instance.Metadata)
            labels[$"{Prefix}metadata_{LabelOf(key)}"] = value;
        return new() { ["targets"] = new JsonArray($"{instance.Endpoint.Host}:{instance.Endpoint.Port}"), ["labels"] = labels };
    }

    /// <summary>Sanitizes a label name. Prometheus rejects the whole list if any label name has an invalid character.</summary>
    private static string LabelOf(string name) => string.Concat(name.Select(static c => char.IsAsciiLetterOrDigit(c) ? c : '_'));
}
