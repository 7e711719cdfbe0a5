using System.Globalization;
using YamlDotNet.RepresentationModel;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Checks the Helm chart's rendered manifests. tests/kubernetes runs the chart in a real cluster.</summary>
[Slow]
public sealed class ManifestTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("config.clientPort=0", "clientTls.only")]
    [InlineData("clientTls.existingSecret=tls,config.CLIENT_PORT=2181", "clientTls.only")]
    [InlineData("config.secureClientPort=2282", "clientTls.only")]
    [InlineData("config.dataDir=/data", "The chart manages dataDir")]
    [InlineData(@"config.metricsProvider\.httpPort=7000", "The chart manages metricsProvider.httpPort")]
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
    public async Task A_setting_in_the_config_value_overrides_the_Helm_charts_default()
    {
        var chart = await Manifest.Render("quorate", @"clientTls.existingSecret=tls,config.ssl\.trustStore\.location=/own", Cancel);
        var members = $"{Kind(chart, "StatefulSet")}";
        Assert.Contains("/own", members, StringComparison.Ordinal);
        Assert.DoesNotContain("QUORATE_SSL_TRUST_STORE_LOCATION", members, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Scaling_and_backups_keep_the_pod_template_unchanged_and_add_no_Helm_hook()
    {
        var three = await Manifest.Render("billing", "members=3", Cancel);
        var five = await Manifest.Render("billing", "members=5,backup.schedule=@daily", Cancel);

        Assert.Equal($"{Kind(three, "StatefulSet")["spec"]["template"]}", $"{Kind(five, "StatefulSet")["spec"]["template"]}");
        Assert.Equal("1,2,3,4,5", five.Single(static it => it.Text("metadata", "name") == "billing-quorate-founders").Text("data", "ids"));
        var hook = Assert.Single(five, static document => $"{document}".Contains("helm.sh/hook", StringComparison.Ordinal));
        Assert.Equal("test", hook.Text("metadata", "annotations", "helm.sh/hook"));
    }

    /// <summary>
    /// Anti-affinity and NetworkPolicy are checked only in the rendered manifests, because the cluster used by tests/kubernetes has a
    /// single node and does not enforce NetworkPolicy.
    /// </summary>
    [Fact]
    public async Task The_chart_can_require_anti_affinity_and_restrict_the_peer_port_to_members()
    {
        var chart = await Manifest.Render(
            "quorate",
            "podAntiAffinity=required,clientTls.existingSecret=tls,clientTls.only=false,networkPolicy.enabled=true,"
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
    [InlineData("members=3", "2181", true)]
    [InlineData("networkPolicy.enabled=true", "2181", true)]
    [InlineData(@"config.quorate\.closed=true", "2181", false)]
    [InlineData("clientTls.existingSecret=tls", "2281", false)]
    [InlineData("clientTls.existingSecret=tls,clientTls.only=true", "2281", false)]
    [InlineData("clientTls.existingSecret=tls,clientTls.only=false", "2181 2281", true)]
    [InlineData(@"clientTls.existingSecret=tls,config.ssl\.clientAuth=none", "2281", true)]
    public async Task Client_TLS_closes_the_plain_port_and_the_notes_warn_of_open_access(string values, string ports, bool admitsStrangers)
    {
        var chart = await Manifest.Render("quorate", values, Cancel);
        var notes = (await Manifest.Helm(Cancel, "install", "quorate", "chart", "--dry-run=client", "--set", values)).Split("NOTES:")[^1];
        var hasPlainPort = ports.Contains("2181", StringComparison.Ordinal);

        var service = Kind(chart.Where(static document => document.Text("metadata", "name") == "quorate"), "Service");
        Assert.Equal(ports.Split(' '), service.Nodes("spec", "ports").Select(static port => port.Text("port")));
        Assert.Equal(hasPlainPort ? "2181" : "0", PlainPortOf(chart));
        Assert.Equal(hasPlainPort, notes.Contains("without TLS", StringComparison.Ordinal));
        Assert.Equal(admitsStrangers, notes.Contains("any pod", StringComparison.Ordinal));
        Assert.Equal(hasPlainPort || admitsStrangers, notes.Contains("values-production.yaml", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("networkPolicy.enabled=true")]
    [InlineData("networkPolicy.enabled=true,networkPolicy.clients=null,networkPolicy.metrics=null")]
    public async Task A_default_NetworkPolicy_admits_only_the_release_namespace(string values)
    {
        var rules = Kind(await Manifest.Render("quorate", values, Cancel), "NetworkPolicy").Nodes("spec", "ingress");

        // A pod selector without a namespace selector selects pods of the policy's own namespace.
        Assert.All(rules, static rule => Assert.Equal(["podSelector"], KeysOf(Assert.Single(rule.Nodes("from")))));
    }

    [Fact]
    public async Task Production_values_require_anti_affinity_and_use_the_documented_namespace_labels()
    {
        var chart = Manifest.Parse(await Manifest.Helm(Cancel, "template", "quorate", "chart", "-f", "chart/values-production.yaml"));
        var guide = await File.ReadAllTextAsync(Path.Combine(Manifest.Folder, "chart", "README.md"), Cancel);

        Assert.Equal("0", PlainPortOf(chart));
        var apart = Kind(chart, "StatefulSet")["spec"]["template"]["spec"]["affinity"]["podAntiAffinity"];
        Assert.Contains("requiredDuringSchedulingIgnoredDuringExecution", KeysOf(apart));
        Assert.All(Kind(chart, "NetworkPolicy").Nodes("spec", "ingress").Skip(1), rule =>
        {
            var labels = rule.Nodes("from").Last()["namespaceSelector"]["matchLabels"];
            var label = Assert.Single(KeysOf(labels));
            Assert.Contains($" {label}={labels.Text(label)} ", guide, StringComparison.Ordinal);
        });
    }

    [Theory]
    [InlineData("members=3", "60")]
    [InlineData("config.tickTime=6000", "120")]
    [InlineData("config.MAX_SESSION_TIMEOUT=3000001", "3001")]
    public async Task The_restore_delay_is_derived_from_the_maximum_session_timeout(string values, string seconds)
    {
        var chart = await Manifest.Render("quorate", values, Cancel);
        var file = Kind(chart.Where(static document => document.Text("metadata", "name") == "quorate-members"), "ConfigMap");
        Assert.Equal(seconds, file.Text("metadata", "annotations", "quorate/max-session-seconds"));
    }

    [Fact]
    public async Task A_dollar_sign_in_a_setting_is_escaped_for_Kubernetes()
    {
        var chart = await Manifest.Render("quorate", @"config.ssl\.keyStore\.password=pa$$word$(HOME)", Cancel);
        Assert.Contains("pa$$$$word$$(HOME)", $"{Kind(chart, "StatefulSet")}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_restore_tries_the_scheduling_rule_of_its_jobs_before_it_stops_the_members_and_waits_only_once()
    {
        using var chart = new TempFolder();
        var source = Path.Combine(Manifest.Folder, "chart");
        Directory.CreateDirectory(chart["templates"]);
        foreach (var file in Directory.EnumerateFiles(source, "*", SearchOption.AllDirectories))
            File.Copy(file, chart[Path.GetRelativePath(source, file)]);
        // helm template sees no cluster, so replace the lookups with the description of a running one.
        chart.Write("templates/_cluster.tpl", File.ReadAllText(chart["templates/_cluster.tpl"])
            .Replace("define \"quorate.cluster\"", "define \"quorate.unused\"", StringComparison.Ordinal) + """
            {{- define "quorate.cluster" -}}
            { "isVisible": true, "replicas": 3, "ready": [0, 1, 2], "volumes": [0], "restores": true,
              "claims": { "data-quorate-0": true, "quorate-backups": true } }
            {{- end }}
            """);
        var all = Manifest.Parse(await Manifest.Helm(Cancel, "template", "quorate", chart.Path, "--set", "restore=x,jobRequests.cpu=500m"));

        var stop = all.Single(static it => it.Text("kind") == "StatefulSet" && it.Text("spec", "replicas") == "0");
        var jobs = all.Where(static it => it.Text("kind") == "Job")
            .Where(static it => $"{it}".Contains("kubernetes.io/os", StringComparison.Ordinal)).ToList();
        var trial = Assert.Single(jobs, job => Weight(job) < Weight(stop));
        Assert.Contains("quorate-none", $"{trial}", StringComparison.Ordinal);
        Assert.All(jobs, static job => Assert.Equal("500m", Container(job).Text("resources", "requests", "cpu")));
        var restore = jobs.Single(static job => job.Text("metadata", "name") == "quorate-restore");
        Assert.Contains("--no-wait", Container(restore).Nodes("args").Select(static it => it.Text()));

        static int Weight(YamlNode hook) =>
            int.Parse(hook.Text("metadata", "annotations", "helm.sh/hook-weight"), CultureInfo.InvariantCulture);
        static YamlNode Container(YamlNode job) => job.Nodes("spec", "template", "spec", "containers").Single();
    }

    private static string PlainPortOf(IEnumerable<YamlNode> chart) =>
        Kind(chart, "StatefulSet").Nodes("spec", "template", "spec", "containers").Single().Nodes("env")
            .Single(static variable => variable.Text("name") == "QUORATE_CLIENT_PORT").Text("value");

    private static IEnumerable<string> KeysOf(YamlNode node) => ((YamlMappingNode)node).Children.Keys.Select(static key => key.Text());

    private static YamlNode Kind(IEnumerable<YamlNode> chart, string kind) => chart.Single(document => document.Text("kind") == kind);
}
