using System.Text.RegularExpressions;

namespace Quorate.Tests.Kubernetes;

/// <summary>End-to-end tests of the Helm chart in which a member loses its volume or its network, or a Helm command fails.</summary>
public sealed partial class FailureStories
{
    [Fact]
    public async Task A_lost_volume_is_replaced_and_upgrades_that_would_lose_the_majority_are_rejected()
    {
        await using var release = await Release.Start("lost-volume");
        var clients = await Workload.Start(release);
        await release.LoseVolume(0);
        await release.AwaitHealthy(3);
        await clients.AssertUndisturbed();

        await release.LoseVolume(0);
        await Until("the leader warns", () => release.Home.Log("quorate-?").Contains("lost its data again", StringComparison.Ordinal));
        await release.AwaitHealthy(3);
        await release.Quorate("members replace 1 --wait 120", pod: 1);
        await clients.AssertUndisturbed();

        await release.Silence(0);
        await release.AwaitPods("readyReplicas", 2);
        Assert.NotEqual(0, (await release.Home.Try("helm test quorate")).Exit);
        await release.AssertRefused("--set members=1", "would have no majority. Not ready: quorate-0.");
        var refusal = await release.AssertRefused("--set image.tag=next", "now would lose the majority. Not ready: quorate-0.");
        var force = ForceOption().Match(refusal).Value;
        await release.Upgrade($"--set image.tag=next {force} --dry-run=server");

        // Helm remembers "--set force=N" through --reuse-values, but it must not bypass the majority check of a later upgrade. An upgrade
        // that restarts no pod is allowed without it.
        await release.Upgrade($"{force} --wait=hookOnly");
        await release.AssertRefused("--set image.tag=next", "now would lose the majority");
        await release.Upgrade("--set networkPolicy.enabled=true --wait=hookOnly");

        await release.Home.Type("kubectl delete pod/quorate-0");
        await release.AwaitHealthy(3);
    }

    [Fact]
    public async Task No_session_expires_when_a_member_drops_all_packets()
    {
        await using var release = await Release.Start("silent-member");
        var applications = release.Applications;
        await release.AwaitHealthy(3);
        await applications.StartClient("crowd", release.Servers, "python3 -u /client.py crowd");
        await Until("all sessions are open", () => applications.Said("crowd", "waits").Count > 0);

        var silenced = Now;
        await release.Silence((await release.Leader() + 1) % 3);
        // The pod turns unready after three failed probes. That takes longer than its clients need to notice that it is unreachable.
        await release.AwaitPods("readyReplicas", 2);
        await Until("the member's clients have moved", () => Count("SUSPENDED") > 0 && Count("CONNECTED") >= Count("SUSPENDED"));

        Note($"{Count("SUSPENDED")} sessions have moved");
        Assert.Equal(0, Count("LOST"));

        int Count(string state) => applications.Said("crowd", state, silenced).Count;
    }

    [Fact]
    public async Task The_next_upgrade_repairs_a_failed_install_and_a_failed_upgrade()
    {
        await using var release = await Release.Prepare("repair");
        var install = $"helm install quorate {Deploy}/chart {Release.SmallRequests} --set members=5,image.tag=wrong --timeout 20s";
        Assert.NotEqual(0, (await release.Home.Try(install)).Exit);
        // Shrinking from five members needs "force", because the chart cannot know that the removed members' volumes are empty.
        await release.Upgrade("--set members=3,image.tag=next,force=2");
        await release.AwaitHealthy(3);

        await release.Upgrade("--set image.tag=wrong --wait=hookOnly");
        await release.AwaitPods("readyReplicas", 2);
        await release.Upgrade("--set image.tag=next");
        await release.AwaitHealthy(3);
    }

    [GeneratedRegex(@"--set force=\d+")]
    private static partial Regex ForceOption();
}
