namespace Quorate.Tests.Kubernetes;

/// <summary>End-to-end tests of rolling upgrades. Each restarted pod gets a new IP address while DNS still returns the old one.</summary>
public sealed class UpgradeStories
{
    [Fact]
    public async Task Ten_rolling_upgrades_disturb_no_client()
    {
        await using var release = await Release.Start("rolling");
        var clients = await Workload.Start(release);
        for (var upgrade = 1; upgrade <= 10; upgrade++)
        {
            var before = await Pods();
            var tag = upgrade % 2 == 1 ? "next" : "";
            // Later upgrades drop the pause between pod restarts, to check that the readiness probe alone keeps a majority available.
            var haste = upgrade > 3 ? "--set minReadySeconds=0" : "";
            await release.Upgrade($"--set image.tag={tag} {haste}");
            Assert.Empty(before.Intersect(await Pods()));
            await clients.AssertUndisturbed();
        }

        async Task<string[]> Pods() => (await release.Home.Field("pods", ".items[*].metadata.uid")).Split(' ');
    }
}
