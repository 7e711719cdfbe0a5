using System.Diagnostics;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Tests.EndToEnd.Foreign;
using Quorate.Tests.Hosts.Clients;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>Tests that the service registry interoperates with the znode layouts of Curator, Spring Cloud and Dubbo.</summary>
[Slow]
public sealed class ServiceLayoutTests(QuorateFixture fixture) : TwoServers(fixture), IClassFixture<QuorateFixture>
{
    [Fact]
    public async Task Curator_and_ServiceRegistry_discover_each_others_instances()
    {
        Tools.NeedCuratorDiscovery();
        await using var connection = Connection();
        var registry = new ServiceRegistry(connection) { Layout = ServiceLayout.Curator };
        var order = new ServiceInstance { Service = "orders", Id = "1", Endpoint = new("http://10.0.0.7:8080") };
        var zone = new Dictionary<string, string> { ["zone"] = "a" };
        await using var plain = await registry.RegisterAsync(order, Cancel);
        await using var secure = await registry.RegisterAsync(
            order with { Id = "2", Endpoint = new("https://orders.example/api"), Metadata = zone }, Cancel);

        string[] jars =
            ["curator-x-discovery", "curator-recipes", "zookeeper", "slf4j-nop", "jackson-core", "jackson-databind", "jackson-annotations"];
        var classes = string.Join(':', jars.Select(static jar => $"{Tools.JarFolder}/{jar}.jar"));
        string[] arguments = ["-XX:TieredStopAtLevel=1", "-cp", classes, Script.PathOf("CuratorDiscovery.java"), Options.ConnectionString];
        var output = await Script.RunToVerdict(new ProcessStartInfo(Tools.Java!, arguments), Cancel);
        Assert.Contains("found 1 10.0.0.7 8080 null http://10.0.0.7:8080 null true\n", output);
        Assert.Contains("found 2 orders.example null 443 https://orders.example/api {zone=a} true\n", output);

        Assert.Equal(["http://10.0.0.7:8080/", "https://orders.example/api [zone, a]"], await Find(registry, "orders"));
        Assert.Equal(
            ["tcp://10.0.0.8:8080/", "https://[fd00::8]:8443/ [payload, text]", "http://10.0.0.8:8080/stock/c/permanent [zone, b]",
                "https://10.0.0.8:8443/"],
            await Find(new(connection), "stock"));
    }

    [Fact]
    public async Task A_Spring_Cloud_instance_is_discovered_unless_it_is_out_of_service()
    {
        foreach (var status in (string[])["UP", "OUT_OF_SERVICE"])
            await Put($"/services/stock/{status}", $$$"""
                {"name":"stock","id":"{{{status}}}","address":"stock-1","port":8080,"sslPort":null,
                "payload":{"@class":"org.springframework.cloud.zookeeper.discovery.ZookeeperInstance","id":"stock","name":"stock",
                "metadata":{"instance_status":"{{{status}}}"}},"registrationTimeUTC":1767225600000,"serviceType":"DYNAMIC",
                "uriSpec":{"parts":[{"value":"scheme","variable":true},{"value":"://","variable":false},
                {"value":"address","variable":true},{"value":":","variable":false},{"value":"port","variable":true}]}}
                """);
        await using var connection = Connection();
        Assert.Equal(["http://stock-1:8080/ [instance_status, UP]"], await Find(new(connection), "stock"));
    }

    [Fact]
    public async Task Dubbo_providers_are_discovered_from_the_URLs_in_their_znode_names()
    {
        foreach (var name in (string[])[
            "providers/dubbo%3A%2F%2F10.0.0.8%3A20880%2Fshop.Stock%3Fmethods%3Dget%2Cput%26owner%3Da+b%26release%3D",
            "providers/tri%3A%2F%2F10.0.0.8%3A50051%2Fshop.Stock",
            "providers/tri%3A%2F%2F10.0.0.9%3A50051%2Fshop.Stock%3Fenabled%3Dfalse",
            "providers/tri%3A%2F%2F10.0.0.9%3A50052%2Fshop.Stock%3Fdisabled%3Dtrue",
            "consumers/consumer%3A%2F%2F10.0.0.7%2Fshop.Stock"])
            await Put($"/dubbo/shop.Stock/{name}", "10.0.0.8");
        var log = new LogLines();
        using var host = Application(log, "--QuorateClient:ServicesRoot=/dubbo", "--QuorateClient:ServicesLayout=Dubbo");
        var registry = host.Services.GetRequiredService<ServiceRegistry>();
        Assert.Equal(
            ["dubbo://10.0.0.8:20880/shop.Stock [methods, get,put] [owner, a b] [release, ]", "tri://10.0.0.8:50051/shop.Stock"],
            await Find(registry, "shop.Stock"));
        Assert.DoesNotContain(log.All, static line => line.Contains("Ignoring", StringComparison.Ordinal));
        await Assert.ThrowsAsync<NotSupportedException>(
            () => registry.RegisterAsync(new() { Service = "shop.Stock", Endpoint = new("tri://10.0.0.7:1") }, Cancel).AsTask());
    }

    [Theory]
    [InlineData("5 3 0", "01")]
    [InlineData("-1 1", "1")]
    [InlineData("0 0", "01")]
    public async Task A_Dubbo_provider_with_weight_0_gets_no_calls_while_another_has_a_positive_weight(string weights, string called)
    {
        foreach (var (host, weight) in weights.Split(' ').Index())
            await Put($"/dubbo/shop.Stock/providers/{Uri.EscapeDataString($"tri://10.0.0.{host}:50051?weight={weight}")}", "");
        using var application = Application(new(), "--QuorateClient:ServicesRoot=/dubbo", "--QuorateClient:ServicesLayout=Dubbo");
        await using var view = await application.Services.GetRequiredService<ServiceRegistry>().DiscoverAsync("shop.Stock", Cancel);
        Assert.Equal(called, HostsOf(() => view.Pick()!));
        Assert.Equal(called, HostsOf(() => view.BeginCall()!.Instance));

        static string HostsOf(Func<ServiceInstance> choose) =>
            string.Concat(Enumerable.Range(0, 200).Select(_ => choose().Endpoint.Host[^1]).Distinct().Order());
    }

    [Fact]
    public async Task Each_unreadable_service_instance_is_logged_once_and_valid_instances_are_still_discovered()
    {
        string[] entries =
        [
            "", "word", "{ not json", "{}", """{"endpoint":7}""", """{"endpoint":"\ud800"}""", """{"address":"a"}""",
            """{"address":"a","sslPort":1e999}""", """{"uriSpec":{"parts":[{}]}}""", """{"uriSpec":{"parts":7}}""",
            """{"uriSpec":{"parts":[{"value":"tenant","variable":true}]}}""",
        ];
        foreach (var (index, entry) in entries.Index())
            await Put($"/services/stock/{index}", entry);
        await Put("/services/stock/good", """ {"endpoint":"http://a","metadata":{"weight":2}}""");
        await using var client = await Connect();
        await client.CreateAsync(
            "/services/stock/secret", acl: [AclRule.ReadOnly[0] with { Permissions = Permissions.Write }], cancellationToken: Cancel);

        var log = new LogLines();
        using var host = Application(log);
        await using var view = await host.Services.GetRequiredService<ServiceRegistry>().DiscoverAsync("stock", Cancel);
        await client.CreateAsync("/services/stock/later", cancellationToken: Cancel);
        await log.Has("/services/stock/later.", Cancel);
        foreach (var name in entries.Select(static (_, index) => $"{index}").Append("secret"))
            Assert.Single(log.All, line => line.Contains($"Ignoring the instance /services/stock/{name}.", StringComparison.Ordinal));
        Assert.Equal("2", Assert.Single(view.Instances).Metadata["weight"]);
    }

    private static async Task<IEnumerable<string>> Find(ServiceRegistry registry, string service)
    {
        await using var view = await registry.DiscoverAsync(service, Cancel);
        return view.Instances.Select(static found => $"{found.Endpoint} {string.Join(' ', found.Metadata)}".TrimEnd());
    }

    private IHost Application(LogLines log, params string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new() { Args = settings });
        builder.Logging.AddProvider(new LogLinesProvider(log));
        builder.AddQuorateClient("quorate", options =>
            (options.ConnectionString, options.SessionTimeout) = (Options.ConnectionString, Options.SessionTimeout));
        return builder.Build();
    }

    private async Task Put(string path, string data)
    {
        await using var client = await Connect();
        await client.EnsureExistsAsync(path, Cancel);
        await client.SetDataAsync(path, Encoding.UTF8.GetBytes(data), cancellationToken: Cancel);
    }
}
