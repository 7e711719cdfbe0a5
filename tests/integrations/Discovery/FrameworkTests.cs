using Grpc.Health.V1;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.ServiceDiscovery;
using static Quorate.Tests.Integrations.Discovery.Deployment;

namespace Quorate.Tests.Integrations.Discovery;

/// <summary>Tests that the service registry works with Microsoft's service discovery, gRPC and YARP.</summary>
public sealed class FrameworkTests
{
    [Theory]
    [InlineData(true, "")]
    [InlineData(true, "https")]
    [InlineData(false, "https")]
    [InlineData(false, "http")]
    [InlineData(false, "https,http")]
    public async Task Endpoints_resolve_the_same_from_the_registry_as_from_configuration(bool allowsAll, string allowed)
    {
        (string Service, int Instance, string Name, string Uri)[] endpoints =
        [
            ("plain", 0, "http", "http://10.0.0.1:80/"), ("plain", 1, "http", "http://10.0.0.2:80/"),
            ("both", 0, "http", "http://10.0.1.1:80/"), ("both", 0, "https", "https://10.0.1.1:443/"),
            ("both", 0, "admin", "http://10.0.1.1:9000/"),
            ("mixed", 0, "http", "http://10.0.2.1:80/"), ("mixed", 1, "https", "https://10.0.2.2:443/"),
            ("mixed", 0, "admin", "http://10.0.2.1:9000/"), ("mixed", 1, "admin", "https://10.0.2.2:9443/"),
        ];
        await using var world = new Deployment();
        foreach (var instance in endpoints.GroupBy(static one => (one.Service, one.Instance)))
            await world.Registry.RegisterAsync(new()
            {
                Service = instance.Key.Service,
                Endpoint = new(instance.First().Uri),
                OtherEndpoints =
                    [.. instance.Skip(1).Select(static one => new NamedEndpoint(one.Name == "admin" ? "admin" : "", new(one.Uri)))],
            }, Cancel);
        var ours = await Start(static builder => builder.Services.AddQuorateServiceEndpointProvider());
        var reference = await Start(builder =>
        {
            foreach (var (service, instance, name, uri) in endpoints)
                builder.Configuration[$"Services:{service}:{name}:{instance}"] = uri;
        });
        await Sees(ours, static view => view.Instances.Count == 2, "mixed");
        foreach (var query in
            from schemes in (string[])["http", "https", "https+http", "http+https"]
            from name in (string[])["", "_admin.", "_ADMIN.", "_https.", "_unknown."]
            from service in (string[])["plain", "both", "mixed", "absent"]
            select $"{schemes}://{name}{service}")
            Assert.Equal($"{query} {await Resolved(reference, query)}", $"{query} {await Resolved(ours, query)}");

        Task<WebApplication> Start(Action<WebApplicationBuilder> configure) => world.Start(builder =>
        {
            builder.Services.AddServiceDiscovery(options =>
                (options.AllowAllSchemes, options.AllowedSchemes) = (allowsAll, allowed.Split(',', StringSplitOptions.RemoveEmptyEntries)));
            configure(builder);
        }, static _ => { });

        static async Task<string> Resolved(WebApplication application, string query) => string.Join(' ',
            (await application.Services.GetRequiredService<ServiceEndpointResolver>().GetEndpointsAsync(query, Cancel)).Endpoints
            .Select(static endpoint => endpoint.ToString()).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task An_endpoint_in_app_configuration_overrides_the_service_registry()
    {
        await using var world = new Deployment();
        var local = await world.Instance("local", static _ => { });
        await world.Instance("registered");
        var caller = await world.Start(builder =>
        {
            builder.Configuration["Services:orders:http"] = local.Urls.Single();
            builder.Services.AddHttpClient("orders").AddQuorateServiceDiscovery();
        }, static _ => { });
        await Sees(caller, static view => view.Instances.Count == 1);
        Assert.Equal("local", await Get(caller));
    }

    [Theory]
    [InlineData(Http)]
    [InlineData(Https)]
    public async Task A_gRPC_client_balances_its_calls_and_avoids_a_dead_instance(string url)
    {
        await using var world = new Deployment();
        var (called, scheme) = (new HashSet<int>(), new Uri(url).Scheme);
        for (var i = 0; i < 2; i++)
            await world.Start(static builder =>
            {
                builder.WebHost.ConfigureKestrel(
                    static kestrel => kestrel.ConfigureEndpointDefaults(static port => port.Protocols = HttpProtocols.Http2));
                builder.Services.AddQuorateServiceInstance("orders").AddGrpc();
                builder.Services.AddGrpcHealthChecks(static grpc => grpc.Services.Map("", static check => check.Name == "up"))
                    .AddCheck("up", static () => HealthCheckResult.Healthy());
            }, application =>
            {
                application.Use((context, next) => Task.WhenAll(Task.FromResult(called.Add(context.Connection.LocalPort)), next(context)));
                application.MapGrpcHealthChecksService();
            }, url);
        await world.Registry.RegisterAsync(new() { Service = "orders", Endpoint = new($"{scheme}://127.0.0.1:1") }, Cancel);
        var caller = await world.Start(builder => builder.Services
            .AddGrpcClient<Health.HealthClient>(grpc => grpc.Address = new($"{scheme}://orders"))
            .AddQuorateServiceDiscovery().ConfigurePrimaryHttpMessageHandler(Trusting), static _ => { });
        await Sees(caller, static view => view.Instances.Count == 3);
        var client = caller.Services.GetRequiredService<Health.HealthClient>();
        world.Ensemble.Members[0].Kill();
        for (var i = 0; i < 40; i++)
            Assert.Equal(
                HealthCheckResponse.Types.ServingStatus.Serving, (await client.CheckAsync(new(), cancellationToken: Cancel)).Status);
        Assert.Equal(2, called.Count);
    }

    [Fact]
    public async Task YARP_forwards_requests_only_to_live_service_instances()
    {
        await using var world = new Deployment();
        await world.Instance("a");
        await world.Instance("b", before: static context => context.Response.Body.WriteAsync(
            System.Text.Encoding.UTF8.GetBytes(context.Request.Path + context.Request.QueryString)).AsTask());
        await world.RegisterDead();
        var proxy = await world.Start(static builder =>
        {
            builder.Configuration["ReverseProxy:Routes:orders:ClusterId"] = "orders";
            builder.Configuration["ReverseProxy:Routes:orders:Match:Path"] = "/orders/{**rest}";
            builder.Configuration["ReverseProxy:Clusters:orders:Destinations:any:Address"] = "http://orders";
            builder.Services.AddReverseProxy().LoadFromConfig(builder.Configuration.GetSection("ReverseProxy"));
            builder.Services.AddServiceDiscoveryForwarderFactory().AddQuorateServiceEndpointProvider();
        }, static application => application.MapReverseProxy());
        await Sees(proxy, static view => view.Instances.Count == 3);
        world.Ensemble.Members[0].Kill();
        using var browser = new HttpClient(Trusting());
        var answers = new SortedSet<string>(StringComparer.Ordinal);
        for (var i = 0; i < 40; i++)
        {
            using var content = new StringContent("!");
            using var response = await browser.PostAsync(new Uri($"{proxy.Urls.Single()}/orders/7?x=%2F"), content, Cancel);
            answers.Add(await response.Content.ReadAsStringAsync(Cancel));
        }
        Assert.Equal(["/orders/7?x=%2Fb!", "a!"], answers);
    }
}
