using Quorate.Kernel.StateMachine;

namespace Quorate.Hosts.Http;

/// <summary>
/// Builds the JSON for the web console's graphs and limit gauges. It needs no access check, because the public metrics expose the same
/// numbers.
/// </summary>
internal static class CountersPage
{
    /// <summary>
    /// Builds the page. Must be called on the kernel thread, after the server has finished recovery. Times are in milliseconds.
    /// </summary>
    public static Page Make(Server server, HttpCaller caller) => Page.Json(json =>
    {
        var view = server.Admin;
        json.WriteBoolean("isOpen", caller.Refusal() is null);
        json.WriteBoolean("isServing", server.ServesReads);
        json.WriteBoolean("isReadOnly", server is { ServesReads: true, State: ServerState.Looking });
        json.WriteNumber("uptime", view.Uptime.TotalMilliseconds);
        json.WriteNumber("znodes", view.ZnodeCount);
        json.WriteNumber("ephemerals", view.EphemeralCount);
        json.WriteNumber("sessions", view.SessionCount);
        json.WriteNumber("connections", view.ConnectionCount);
        json.WriteNumber("watches", view.WatchCount);
        WriteRequests(json, "reads", view.Statistics.Reads);
        WriteRequests(json, "writes", view.Statistics.Updates);
        json.WriteStartArray("budgets");
        foreach (var use in view.StateSize.Against(view.StateLimits))
            WriteBudget(json, use);
        WriteBudget(json, new(ClientBudget.Key, view.ClientMemory.Lasting, view.ClientMemory.Limit, view.ClientMemory.Limit));
        json.WriteEndArray();
    });

    private static void WriteRequests(Utf8JsonWriter json, string name, Latencies latencies)
    {
        json.WriteStartObject(name);
        json.WriteNumber("count", latencies.Count);
        json.WriteNumber("time", TimeSpan.FromMicroseconds(latencies.Sum).TotalMilliseconds);
        json.WriteEndObject();
    }

    private static void WriteBudget(Utf8JsonWriter json, LimitUse use)
    {
        json.WriteStartObject();
        json.WriteString("key", use.Key);
        json.WriteNumber("used", use.Used);
        json.WriteNumber("limit", use.Limit);
        json.WriteNumber("usable", use.Usable);
        json.WriteEndObject();
    }
}
