using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Quorate.Tests.Kubernetes;

/// <summary>
/// A test harness for one Helm release. The chart runs in a namespace with the "restricted" Pod Security level, and its clients run in a
/// second namespace.
/// </summary>
internal sealed partial class Release(Space home, Space applications) : IAsyncDisposable
{
    /// <summary>
    /// Helm options that lower the pods' resource requests, so that several tests can run in parallel on a two-core node.
    /// </summary>
    public const string SmallRequests = "--set resources.requests.cpu=50m,resources.requests.memory=128Mi";

    public Space Home => home;

    public Space Applications => applications;

    /// <summary>The client connection string printed in the notes of the last Helm install or upgrade.</summary>
    public string Servers { get; private set; } = "";

    /// <summary>Creates the namespaces for the release and its clients, without installing the chart.</summary>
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
    /// This polls instead of using Helm 4's --wait, which has a race: it assumes that an object is deleted if its watch has not reported
    /// the object yet, stops waiting, and then fails with "still exists". Polling the pods is enough, because with the default background
    /// cascade nothing else remains when Helm returns.
    /// </remarks>
    public async Task Uninstall()
    {
        await home.Type("helm uninstall quorate");
        await Until("the pods are gone", async () => await home.Read("kubectl get pods -l app.kubernetes.io/instance -o name") == "");
    }

    /// <summary>
    /// Asserts that <c>helm upgrade</c> with the given options fails and prints <paramref name="reason"/>. Returns the whole output.
    /// </summary>
    public Task<string> AssertRefused(string options, string reason) => AssertFails(UpgradeCommand(options), reason);

    public Task AssertInstallRefused(string options, string reason) => AssertFails(InstallCommand(options), reason);

    public Task<string> Quorate(string arguments, int pod = 0) => home.Type($"kubectl exec quorate-{pod} -- quorate {arguments}");

    public Task LoseVolume(int pod) => home.Recreate($"pvc/data-quorate-{pod} pod/quorate-{pod}");

    /// <summary>Returns the StatefulSet ordinal of the leader's pod, which is its server id minus one.</summary>
    public async Task<int> Leader() => (int)JsonNode.Parse(await Quorate("status --json"))!["leader"]! - 1;

    /// <summary>Drops all packets from and to a pod, as the loss of its node would.</summary>
    public async Task Silence(int pod) => await home.Type(
        $"nsenter --net --target {await home.ProcessOf($"quorate-{pod}")} sh -c 'iptables -P INPUT DROP; iptables -P OUTPUT DROP'");

    /// <summary>
    /// Waits until the given number of pods are ready and <c>quorate status</c> succeeds. Then asserts that the cluster has that many
    /// members.
    /// </summary>
    public async Task AwaitHealthy(int members)
    {
        await AwaitPods("readyReplicas", members);
        await Until("status finds no problem", async () => (await home.Try("kubectl exec quorate-0 -- quorate status")).Exit == 0);
        await AssertMembers(members);
    }

    public async Task AssertMembers(int count) =>
        Assert.Equal(count, (await Quorate("get /zookeeper/config --dir /data/quorate")).AsSpan().Count("server."));

    /// <summary>Waits until the given field of the StatefulSet's status, such as readyReplicas, equals <paramref name="count"/>.</summary>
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
