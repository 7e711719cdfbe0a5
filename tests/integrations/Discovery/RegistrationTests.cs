using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using static Quorate.Tests.Integrations.Discovery.Deployment;

namespace Quorate.Tests.Integrations.Discovery;

/// <summary>Tests how a service instance publishes its endpoints and readiness to the registry, from startup to shutdown.</summary>
public sealed class RegistrationTests
{
    [Theory]
    [InlineData("ready")]
    [InlineData("any")]
    public async Task Calls_go_to_ready_instances_or_to_all_if_none_is_ready(string tag)
    {
        await using var world = new Deployment();
        var (health, checks) = (new ConcurrentDictionary<string, HealthStatus> { ["a"] = HealthStatus.Degraded }, 0);
        foreach (var name in (string[])["a", "b"])
            await world.Instance(name, builder => builder.Services.AddQuorateServiceInstance("orders").AddHealthChecks()
                .AddCheck("other", () => new(tag == "ready" ? HealthStatus.Unhealthy : HealthStatus.Healthy))
                .AddCheck("database", () =>
                {
                    Interlocked.Add(ref checks, name == "b" ? 1 : 0);
                    return new(health.GetValueOrDefault(name, HealthStatus.Unhealthy));
                }, [tag]));
        var caller = await world.Caller();
        await Sees(caller, view => checks > 3 && view.Instances.Count > 0);
        Assert.Single((await world.Registry.DiscoverAsync("orders", Cancel)).Instances);
        (health["a"], health["b"]) = (HealthStatus.Unhealthy, HealthStatus.Healthy);
        await Sees(caller, static view => view.Instances.Count == 2 && view.GetUsable().Count == 1);
        Assert.Equal(["b"], await Answers(caller));
        health["b"] = HealthStatus.Unhealthy;
        await Sees(caller, static view => view.GetUsable().Count == 2);
        Assert.Equal(["a", "b"], await Answers(caller));
        health["a"] = HealthStatus.Healthy;
        await Sees(caller, static view => view.GetUsable().Count == 1);
        Assert.Equal(["a"], await Answers(caller));
    }

    [Fact]
    public async Task A_stopping_instance_deregisters_and_keeps_serving_during_the_drain_time()
    {
        await using var world = new Deployment();
        var instance = await world.Instance("a", static builder =>
        {
            builder.Configuration["QuorateClient:DrainTime"] = "1:00:00";
            builder.Services.AddQuorateServiceInstance("orders").Configure<Microsoft.Extensions.Hosting.HostOptions>(
                static host => host.ShutdownTimeout = HangTimeout);
        });
        var caller = await world.Caller();
        var view = await Sees(caller, static view => view.Instances.Count == 1);
        var address = instance.Urls.Single();
        using var impatient = new CancellationTokenSource();
        var stopping = instance.StopAsync(impatient.Token);
        await Until(() => view.Instances.Count == 0);
        Assert.Empty(view.Suspects);
        Assert.Equal(["a"], await Answers(caller, address));
        Assert.False(stopping.IsCompleted);
        await impatient.CancelAsync();
        await stopping.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    [Fact]
    public async Task Registration_publishes_all_named_endpoints_and_HTTPS_verifies_the_service_name()
    {
        await using var world = new Deployment();
        var instance = await world.Instance("", static builder =>
        {
            builder.Configuration["Kestrel:Endpoints:Admin:Url"] = $"http://127.0.0.1:{ServerProcess.FreePort()}";
            builder.Configuration["Kestrel:Endpoints:Http:Url"] = $"http://127.0.0.1:{ServerProcess.FreePort()}";
            builder.Configuration["Kestrel:Endpoints:Https:Url"] = Https;
            builder.Services.Configure<Microsoft.AspNetCore.Server.Kestrel.Core.KestrelServerOptions>(
                kestrel => kestrel.Configure(builder.Configuration.GetSection("Kestrel")));
            builder.Services.AddQuorateServiceInstance("orders", 3, "west", new Dictionary<string, string> { ["version"] = "2" });
            builder.Services.AddQuorateServiceInstance("impostor");
        }, static context => context.Response.Body.WriteAsync(
            System.Text.Encoding.UTF8.GetBytes($"{context.Request.Scheme}://127.0.0.1:{context.Connection.LocalPort}")).AsTask());
        var caller = await world.Caller();
        var found = (await Sees(caller, static view => view.Instances.Count == 1)).Instances[0];
        Assert.Equal((3, "west", "2"), (found.Weight, found.Zone, found.Metadata["version"]));
        Assert.Equal(
            instance.Urls, [await Get(caller, "http://_admin.orders/"), await Get(caller), await Get(caller, "https+http://orders/")]);
        await Sees(caller, static view => view.Instances.Count == 1, "impostor");
        var refusal = await Assert.ThrowsAsync<HttpRequestException>(() => Get(caller, "https://impostor/"));
        Assert.Equal(HttpRequestError.SecureConnectionError, refusal.HttpRequestError);
    }
}
