using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Quorate.Tests.Kubernetes;

/// <summary>A release of the chart under restricted Pod Security, and another namespace for its clients.</summary>
internal sealed partial class Release(Space home, Space applications) : IAsyncDisposable
{
    /// <summary>Lets several stories share two cores.</summary>
    public const string SmallRequests = "--set resources.requests.cpu=50m,resources.requests.memory=128Mi";

    public Space Home => home;

    public Space Applications => applications;

    /// <summary>The address that the last Helm command has recommended to clients.</summary>
    public string Servers { get; private set; } = "";

    /// <summary>Creates the namespaces.</summary>
    public static async Task<Release> Prepare(string story)
    {
        var name = $"{story}-{Environment.ProcessId}";
        return new(await Space.Create(name, "restricted"), await Space.Create($"{name}-apps", "privileged"));
    }

    /// <summary>Creates the namespaces, and installs the chart.</summary>
    public static async Task<Release> Start(string story, string options = "")
    {
        var release = await Prepare(story);
        await release.Install(options);
        return release;
    }

    public Task<string> Install(string options = "") => Helm(InstallCommand(options));

    public Task<string> Upgrade(string options) => Helm(UpgradeCommand(options));

    /// <summary>Uninstalls the chart, and waits until its pods are gone.</summary>
    /// <remarks>
    /// Helm 4's --wait treats an object as deleted until its watch has seen it, so it sometimes stops waiting immediately and fails with
    /// "still exists". Without --cascade foreground, only the pods remain when Helm returns.
    /// </remarks>
    public async Task Uninstall()
    {
        await home.Type("helm uninstall quorate");
        await Until("the pods are gone", async () => await home.Read("kubectl get pods -l app.kubernetes.io/instance -o name") == "");
    }

    /// <summary>Asserts that an upgrade fails with a text. Returns the whole output.</summary>
    public Task<string> AssertRefused(string options, string reason) => AssertFails(UpgradeCommand(options), reason);

    public Task AssertInstallRefused(string options, string reason) => AssertFails(InstallCommand(options), reason);

    public Task<string> Quorate(string arguments, int pod = 0) => home.Type($"kubectl exec quorate-{pod} -- quorate {arguments}");

    public Task LoseVolume(int pod) => home.Recreate($"pvc/data-quorate-{pod} pod/quorate-{pod}");

    /// <summary>Returns the number of the leader's pod.</summary>
    public async Task<int> Leader() => (int)JsonNode.Parse(await Quorate("status --json"))!["leader"]! - 1;

    /// <summary>Drops all packets from and to a pod, as the loss of its node would.</summary>
    public async Task Silence(int pod) => await home.Type(
        $"nsenter --net --target {await home.ProcessOf($"quorate-{pod}")} sh -c 'iptables -P INPUT DROP; iptables -P OUTPUT DROP'");

    /// <summary>Waits until a number of pods are ready and the status has no problem, and asserts that they are the members.</summary>
    public async Task AwaitHealthy(int members)
    {
        await AwaitPods("readyReplicas", members);
        await Until("status finds no problem", async () => (await home.Try("kubectl exec quorate-0 -- quorate status")).Exit == 0);
        await AssertMembers(members);
    }

    public async Task AssertMembers(int count) =>
        Assert.Equal(count, (await Quorate("get /zookeeper/config --dir /data/quorate")).AsSpan().Count("server."));

    /// <summary>Waits until a counter in the status of the StatefulSet has a value.</summary>
    public Task AwaitPods(string counter, int count) =>
        home.Read($"kubectl wait statefulset/quorate --for 'jsonpath={{.status.{counter}}}={count}' --timeout 5m");

    public async ValueTask DisposeAsync()
    {
        await applications.DisposeAsync();
        await home.DisposeAsync();
    }

    private static string InstallCommand(string options) => $"helm install quorate {Deploy}/chart --wait {SmallRequests} {options}";

    private static string UpgradeCommand(string options) =>
        $"helm upgrade quorate {Deploy}/chart --reuse-values --wait --timeout 10m {options}";

    private async Task<string> Helm(string command)
    {
        var notes = await home.Type(command);
        Servers = Address().Match(notes).Value;
        return notes;
    }

    private async Task<string> AssertFails(string command, string reason)
    {
        var (exit, output) = await home.Try(command);
        Note(output.Trim());
        Assert.NotEqual(0, exit);
        Assert.Contains(reason, output, StringComparison.Ordinal);
        return output;
    }

    [GeneratedRegex(@"\S+:2[12]81\b")]
    private static partial Regex Address();
}
