using System.Diagnostics;
using System.Net;
using System.Text;
using Quorate.Tests.Hosts;
using YamlDotNet.RepresentationModel;

namespace Quorate.Tests.Processes;

/// <summary>
/// The Helm chart and the compose file: members with exactly their commands, variables, names and probes, each in a network
/// namespace of its own. They start from nothing, and a name is known only when its container exists.
/// </summary>
[Slow]
public sealed class ManifestTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData("config.clientPort=0"), InlineData("config.secureClientPort=2282"), InlineData("clientTls.only=true")]
    public async Task The_chart_refuses_values_with_which_no_client_could_connect(string values)
    {
        var helm = DotnetCommand.Of(Manifest.Folder, Tools.NeedFromCondaForge("helm"), ["template", "chart", "--set", values]);
        var (code, output) = await Script.Run(helm, TestContext.Current.CancellationToken);
        Assert.Equal(1, code);
        Assert.Contains("clientTls.only", output, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task Three_members_of_the_chart_become_ready_and_grow_to_five()
    {
        var cancel = TestContext.Current.CancellationToken;
        var chart = await Manifest.Render("quorate", "members=3", cancel);
        using var hosts = new ContainerHosts(5);
        await StartPods(hosts, chart, cancel);
        Assert.False(await Answers(hosts.All[0], chart, "/api/znode/", cancel));
        Assert.Contains("\"level\":", hosts.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("unknown key log", hosts.Output, StringComparison.OrdinalIgnoreCase);

        // A pod that is replaced has its volume and its name again, and another member may lead by then.
        hosts.All[0].Restart();
        await Until(hosts, () => hosts.All[0].Run(["status"], cancel), cancel);

        var growing = StartPods(hosts, await Manifest.Render("quorate", "members=5", cancel), cancel);
        var guide = await File.ReadAllTextAsync(Path.Combine(DotnetCommand.Root, "hosts/deploy/chart/README.md"), cancel);
        string[] lines = [.. guide.Split('"').Where(static word => word.StartsWith("server.", StringComparison.Ordinal))];
        Assert.True(await hosts.All[0].Run(["members", "add", "--wait", "600", .. lines], cancel), hosts.Output);
        await growing;
        await AssertNoClientAddresses(hosts.All[0], cancel);
    }

    [Fact(Timeout = 300_000)]
    public async Task Five_members_of_the_chart_serve_only_clients_with_certificates()
    {
        var cancel = TestContext.Current.CancellationToken;
        var chart = await Manifest.Render(
            "billing", "members=5,clientTls.existingSecret=clients,clientTls.only=true,config.snapCount=2000000", cancel);
        using var hosts = new ContainerHosts(5);
        using var certificates = new Certificates();
        using var certificate = certificates.Issue("CN=quorate", "billing-quorate-0");
        hosts.Write("/tls/clients/tls-combined.pem", Certificates.Pem(certificate));
        hosts.Write("/tls/clients/ca.crt", certificates.Authority.ExportCertificatePem());
        await StartPods(hosts, chart, cancel);

        var (pod, files) = (hosts.All[4], hosts.All[4].Variables);
        string[] list = ["ls", "--server", "billing-quorate-0:2281", "--tls-ca", files["QUORATE_SSL_TRUST_STORE_LOCATION"]];
        Assert.True(await pod.Run([.. list, "--tls-cert", files["QUORATE_SSL_KEY_STORE_LOCATION"]], cancel), hosts.Output);
        using var plain = new System.Net.Sockets.TcpClient();
        await Assert.ThrowsAsync<System.Net.Sockets.SocketException>(async () => await plain.ConnectAsync(pod.Address, 2181, cancel));
    }

    [Fact(Timeout = 300_000)]
    public async Task The_members_of_the_compose_file_find_each_other()
    {
        var cancel = TestContext.Current.CancellationToken;
        var services = Manifest.Read("compose.yaml").Single().Entries("services");
        using var hosts = new ContainerHosts(3);
        foreach (var (name, service) in services)
            hosts.Add(
                [name, service.Text("hostname")], [Manifest.Image.Command],
                service.Entries("environment").Select(static variable => (variable.Name, variable.Value.Text())),
                service.Nodes("volumes").Select(static volume => volume.Text().Split(':')[1]));
        Assert.Equal(3, hosts.All.Count);
        foreach (var host in hosts.All)
            await Until(hosts, () => host.Run(Manifest.Image.HealthCheck, cancel), cancel);
        await AssertNoClientAddresses(hosts.All[0], cancel);
    }

    /// <summary>Curator would replace its servers by such addresses.</summary>
    private static async Task AssertNoClientAddresses(ContainerHost host, CancellationToken cancel)
    {
        var (_, config, _) = await QuorateProcess.Run(cancel, "get", "/zookeeper/config", "--server", $"{host.Address}:2181");
        Assert.Contains("server.3=", config, StringComparison.Ordinal);
        Assert.DoesNotContain(";", config, StringComparison.Ordinal);
    }

    /// <summary>Starts the pods that are missing, and waits until all pass their probes. The secret of the first call stays.</summary>
    private static async Task StartPods(ContainerHosts hosts, IReadOnlyList<YamlNode> chart, CancellationToken cancel)
    {
        var (set, container) = (Kind(chart, "StatefulSet").Single(), ContainerOf(chart));
        var names = Kind(chart, "Service").Single(service => service.Text("metadata", "name") == set.Text("spec", "serviceName"));
        Assert.Equal("true", names.Text("spec", "publishNotReadyAddresses"));   // no member is ready before it has found the others
        var secret = Kind(chart, "Secret").Single();
        var volume = set.Nodes("spec", "template", "spec", "volumes").Single(static volume => volume.Text("name") == "peers");
        Assert.Equal(secret.Text("metadata", "name"), volume.Text("secret", "secretName"));
        var folder = container.Nodes("volumeMounts").Single(static mount => mount.Text("name") == "peers").Text("mountPath");
        foreach (var (file, content) in hosts.All.Count == 0 ? secret.Entries("data") : [])
            hosts.Write($"{folder}/{file}", Encoding.ASCII.GetString(Convert.FromBase64String(content.Text())));
        while ($"{hosts.All.Count}" != set.Text("spec", "replicas"))
        {
            var name = $"{set.Text("metadata", "name")}-{hosts.All.Count}";
            hosts.Add(
                [$"{name}.{names.Text("metadata", "name")}", name],
                container.Nodes("args").Select(static argument => argument.Text()),
                container.Nodes("env").Select(static variable => (variable.Text("name"), variable.Text("value"))),
                container.Nodes("volumeMounts").Select(static mount => mount.Text("mountPath")));
        }
        foreach (var host in hosts.All)
        {
            await Until(hosts, () => Answers(host, chart, container.Text("readinessProbe", "httpGet", "path"), cancel), cancel);
            Assert.True(await Answers(host, chart, container.Text("livenessProbe", "httpGet", "path"), cancel));
        }
    }

    private static IEnumerable<YamlNode> Kind(IReadOnlyList<YamlNode> chart, string kind) =>
        chart.Where(document => document.Text("kind") == kind);

    private static YamlNode ContainerOf(IReadOnlyList<YamlNode> chart) =>
        Kind(chart, "StatefulSet").Single().Nodes("spec", "template", "spec", "containers").Single();

    private static async Task<bool> Answers(ContainerHost host, IReadOnlyList<YamlNode> chart, string path, CancellationToken cancel)
    {
        var container = ContainerOf(chart);
        var port = container.Nodes("ports").Single(node => node.Text("name") == container.Text("readinessProbe", "httpGet", "port"));
        try
        {
            using var client = new HttpClient();
            using var answer = await client.GetAsync(new Uri($"http://{host.Address}:{port.Text("containerPort")}{path}"), cancel);
            return answer.StatusCode == HttpStatusCode.OK;
        }
        catch (HttpRequestException)
        {
            return false;   // the port is not open yet
        }
    }

    private static async Task Until(ContainerHosts hosts, Func<Task<bool>> holds, CancellationToken cancel)
    {
        for (var since = Stopwatch.GetTimestamp(); !await holds(); await Task.Delay(100, cancel))
            Assert.True(Stopwatch.GetElapsedTime(since) < Patience, hosts.Output);
    }
}
