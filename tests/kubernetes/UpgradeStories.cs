namespace Quorate.Tests.Kubernetes;

/// <summary>Restarts of all members, each of which gives a pod a new address while DNS still has the former one.</summary>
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
            // Without the pause between restarts, only the readiness of the members protects the majority.
            var haste = upgrade > 3 ? "--set minReadySeconds=0" : "";
            await release.Upgrade($"--set image.tag={tag} {haste}");
            Assert.Empty(before.Intersect(await Pods()));
            await clients.AssertUndisturbed();
        }

        async Task<string[]> Pods() => (await release.Home.Field("pods", ".items[*].metadata.uid")).Split(' ');
    }
}
