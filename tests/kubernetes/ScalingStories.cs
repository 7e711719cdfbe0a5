namespace Quorate.Tests.Kubernetes;

/// <summary>End-to-end tests that resize the cluster by changing only the Helm value "members".</summary>
public sealed class ScalingStories
{
    [Fact]
    public async Task Scaling_up_and_down_between_one_and_five_members_does_not_disturb_clients()
    {
        await using var release = await Release.Start("scale", "--set members=1");
        var clients = await Workload.Start(release);
        foreach (var members in (int[])[3, 5, 3, 1, 3])
        {
            await release.Upgrade($"--set members={members}");
            await release.AssertMembers(members);
            await release.AwaitHealthy(members);
            await clients.AssertUndisturbed();
        }

        // "helm rollback" returns to one pod without shrinking the three-member cluster, so the quorum is lost. The documented remedy is to
        // upgrade to three members again.
        await release.Home.Type("helm rollback quorate; kubectl wait --for delete pod/quorate-1 pod/quorate-2 --timeout 5m");
        await release.Upgrade("--set members=3");
        await release.AwaitHealthy(3);
        await clients.AwaitWrites();
    }

    [Fact]
    public async Task Curator_keeps_its_session_when_an_upgrade_removes_the_leader_and_restarts_all_other_members()
    {
        await using var release = await Release.Start("shrink", "--set members=5");
        await release.Home.Enforce("privileged");   // the Curator pod mounts the node's Java as a hostPath volume
        var clients = await Workload.Start(release, release.Home);
        await release.AwaitHealthy(5);
        await release.Quorate("leader move 5");
        var address = await release.Home.Field("service/quorate-4", ".spec.clusterIP");

        await release.Upgrade("--set members=3,image.tag=next");

        Assert.Equal(address, await release.Home.Field("service/quorate-4", ".spec.clusterIP"));
        await release.AwaitHealthy(3);
        await AssertRefusesConnections(release, address);
        await clients.AssertUndisturbed();
    }

    /// <summary>
    /// Asserts that a removed member's address refuses connections. If it dropped packets instead, kazoo would hang there for its whole
    /// session timeout. The address is probed directly, because the workload's clients would try it only by chance.
    /// </summary>
    private static async Task AssertRefusesConnections(Release release, string address)
    {
        await release.Home.StartClient("probe", release.Servers, $"python3 -u /client.py probe {address}");
        await Until("the connection attempt ends", () => release.Home.Said("probe", "probed").Count > 0);
        Assert.Equal("ECONNREFUSED", release.Home.Said("probe", "probed")[0].Details);
    }
}
