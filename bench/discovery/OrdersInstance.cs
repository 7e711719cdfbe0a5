using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Quorate.Bench.Discovery;

/// <summary>
/// One instance of the benchmark's "orders" service. It registers with Quorate, answers each request with its own port number, and can be
/// told to hang or to become unready.
/// </summary>
internal static class OrdersInstance
{
    public const string Verb = "discovery-instance", HangPath = "/hang", NotReadyPath = "/not-ready";

    public static async Task<int> Run(string[] arguments)
    {
        var (hangs, isReady) = (false, true);
        var builder = WebApplication.CreateSlimBuilder(arguments);
        builder.AddQuorateClient("quorate");
        builder.Services.AddQuorateServiceInstance("orders");
        builder.Services.AddHealthChecks()
            .AddCheck("database", () => isReady ? HealthCheckResult.Healthy() : HealthCheckResult.Unhealthy(), ["ready"]);
        var app = builder.Build();
        app.Run(async context =>
        {
            hangs |= context.Request.Path == HangPath;
            isReady &= context.Request.Path != NotReadyPath;
            await Task.Delay(hangs && context.Request.Path != HangPath ? Timeout.Infinite : 5, context.RequestAborted);
            context.Response.StatusCode = isReady ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
            await context.Response.WriteAsync($"{context.Connection.LocalPort}");
        });
        await app.RunAsync();
        return 0;
    }
}
