using YamlDotNet.RepresentationModel;

namespace Quorate.Tests.Processes;

/// <summary>What the Helm chart renders without a cluster. The stories of tests/kubernetes run it in one.</summary>
[Slow]
public sealed class ManifestTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("config.clientPort=0", "clientTls.only")]
    [InlineData("config.secureClientPort=2282", "clientTls.only")]
    [InlineData("clientTls.only=true", "clientTls.existingSecret")]
    [InlineData("restore=monday.backup", "Only helm install and helm upgrade can restore")]
    public async Task The_chart_refuses_values_that_cannot_work(string values, string reason)
    {
        var helm = DotnetCommand.Of(Manifest.Folder, Tools.NeedFromCondaForge("helm"), ["template", "chart", "--set", values]);
        var (code, output) = await Script.Run(helm, Cancel);
        Assert.Equal(1, code);
        Assert.Contains(reason, output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Scaling_and_backups_restart_no_member_and_render_no_hook_that_a_tool_would_repeat()
    {
        var three = await Manifest.Render("billing", "members=3", Cancel);
        var five = await Manifest.Render("billing", "members=5,backup.schedule=@daily", Cancel);

        Assert.Equal($"{Kind(three, "StatefulSet")["spec"]["template"]}", $"{Kind(five, "StatefulSet")["spec"]["template"]}");
        Assert.Equal("1,2,3,4,5", five.Single(static it => it.Text("metadata", "name") == "billing-quorate-founders").Text("data", "ids"));
        var hook = Assert.Single(five, static document => $"{document}".Contains("helm.sh/hook", StringComparison.Ordinal));
        Assert.Equal("test", hook.Text("metadata", "annotations", "helm.sh/hook"));
    }

    /// <summary>The cluster of the stories has one node, and enforces no NetworkPolicy.</summary>
    [Fact]
    public async Task Members_can_be_kept_on_different_nodes_and_strangers_from_their_peer_port()
    {
        var chart = await Manifest.Render(
            "quorate",
            "podAntiAffinity=required,clientTls.existingSecret=tls,networkPolicy.enabled=true,"
                + "networkPolicy.clients[0].podSelector.matchLabels.app=billing",
            Cancel);
        var set = Kind(chart, "StatefulSet")["spec"];

        var apart = set.Nodes("template", "spec", "affinity", "podAntiAffinity", "requiredDuringSchedulingIgnoredDuringExecution").Single();
        Assert.Equal("kubernetes.io/hostname", apart.Text("topologyKey"));
        Assert.Equal($"{set["selector"]}", $"{apart["labelSelector"]}");
        Assert.Collection(
            Kind(chart, "NetworkPolicy").Nodes("spec", "ingress"),
            members => Assert.Equal($"{set["selector"]}", $"{members.Nodes("from").Single()["podSelector"]}"),
            static clients =>
            {
                Assert.Equal("billing", clients.Nodes("from").Single().Text("podSelector", "matchLabels", "app"));
                Assert.Equal(["2181", "2281"], clients.Nodes("ports").Select(static port => port.Text("port")));
            },
            static metrics => Assert.Equal("8080", metrics.Nodes("ports").Single().Text("port")));
    }

    [Theory]
    [InlineData("members=3", "60")]
    [InlineData("config.tickTime=6000", "120")]
    [InlineData("config.MAX_SESSION_TIMEOUT=3000001", "3001")]
    public async Task The_wait_of_a_restore_follows_the_longest_session_timeout(string values, string seconds)
    {
        var chart = await Manifest.Render("quorate", values, Cancel);
        var file = Kind(chart.Where(static document => document.Text("metadata", "name") == "quorate-members"), "ConfigMap");
        Assert.Equal(seconds, file.Text("metadata", "annotations", "quorate/max-session-seconds"));
    }

    private static YamlNode Kind(IEnumerable<YamlNode> chart, string kind) => chart.Single(document => document.Text("kind") == kind);
}
