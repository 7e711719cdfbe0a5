using System.Diagnostics;
using System.Net;
using Quorate.Tests.Hosts;

namespace Quorate.Tests.Processes;

/// <summary>
/// The manifests for Kubernetes and Docker: three members with exactly their commands, variables, names and probes, each in a network
/// namespace of its own. They start from nothing, and a name is known only when its container exists.
/// </summary>
public sealed class ManifestTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact(Timeout = 300_000)]
    public async Task The_members_of_the_StatefulSet_find_each_other_and_become_ready()
    {
        var cancel = TestContext.Current.CancellationToken;
        var manifest = Manifest.Read("kubernetes/quorate.yaml");
        var set = manifest.Single(static document => document.Text("kind") == "StatefulSet");
        var names = manifest.Single(document =>
            document.Text("kind") == "Service" && document.Text("metadata", "name") == set.Text("spec", "serviceName"));
        Assert.Equal("true", names.Text("spec", "publishNotReadyAddresses"));   // no member is ready before it has found the others
        var container = Assert.Single(set.Nodes("spec", "template", "spec", "containers"));
        using var hosts = new ContainerHosts();
        using var certificates = new Certificates();
        using var certificate = certificates.Issue(
            "CN=quorate", "quorate-0.quorate-members", "quorate-1.quorate-members", "quorate-2.quorate-members");
        hosts.Write("/secrets/member.pem", Certificates.Pem(certificate));
        hosts.Write("/secrets/ca.pem", certificates.Authority.ExportCertificatePem());
        for (var member = 0; member < 3; member++)
        {
            var name = $"{set.Text("metadata", "name")}-{member}";
            hosts.Add(
                [$"{name}.{names.Text("metadata", "name")}", name],
                container.Nodes("args").Select(static argument => argument.Text()),
                container.Nodes("env").Select(static variable => (variable.Text("name"), variable.Text("value"))),
                container.Nodes("volumeMounts").Select(static mount => mount.Text("mountPath")));
        }

        using var client = new HttpClient();
        var port = container.Nodes("ports").Single(node => node.Text("name") == container.Text("readinessProbe", "httpGet", "port"))
            .Text("containerPort");
        foreach (var host in hosts.All)
            await Until(() => Answers(container.Text("readinessProbe", "httpGet", "path"), host));
        foreach (var host in hosts.All)
            Assert.True(await Answers(container.Text("livenessProbe", "httpGet", "path"), host));

        Assert.False(await Answers("/api/znode/", hosts.All[0]));

        // A pod that is replaced has its volume and its name again, and another member may lead by then.
        hosts.All[0].Restart();
        await Until(() => Answers(container.Text("readinessProbe", "httpGet", "path"), hosts.All[0]));

        async Task<bool> Answers(string path, ContainerHost host)
        {
            try
            {
                using var answer = await client.GetAsync(new Uri($"http://{host.Address}:{port}{path}"), cancel);
                return answer.StatusCode == HttpStatusCode.OK;
            }
            catch (HttpRequestException)
            {
                return false;   // the port is not open yet
            }
        }

        async Task Until(Func<Task<bool>> holds)
        {
            for (var since = Stopwatch.GetTimestamp(); !await holds(); await Task.Delay(100, cancel))
                Assert.True(Stopwatch.GetElapsedTime(since) < Patience, hosts.Output);
        }
    }

    [Fact(Timeout = 300_000)]
    public async Task The_members_of_the_compose_file_find_each_other()
    {
        var cancel = TestContext.Current.CancellationToken;
        var services = Manifest.Read("compose.yaml").Single().Entries("services");
        using var hosts = new ContainerHosts();
        foreach (var (name, service) in services)
            hosts.Add(
                [name, service.Text("hostname")], [Manifest.Image.Command],
                service.Entries("environment").Select(static variable => (variable.Name, variable.Value.Text())),
                service.Nodes("volumes").Select(static volume => volume.Text().Split(':')[1]));
        Assert.Equal(3, hosts.All.Count);
        foreach (var host in hosts.All)
            for (var since = Stopwatch.GetTimestamp(); !await host.Run(Manifest.Image.HealthCheck, cancel); await Task.Delay(100, cancel))
                Assert.True(Stopwatch.GetElapsedTime(since) < Patience, hosts.Output);
    }
}
