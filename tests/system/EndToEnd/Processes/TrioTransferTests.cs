namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Tests sending SIGTERM to a leader during a reconfig that makes it the only voter, which leaves no member to transfer leadership to.
/// </summary>
[Slow]
public sealed class TrioTransferTests
{
    private const int Timeout = 60_000;
    private const int Reconfig = 16;

    [Fact(Timeout = 300_000)]
    public async Task A_leader_that_becomes_the_only_voter_during_shutdown_exits_cleanly()
    {
        var cancel = TestContext.Current.CancellationToken;
        // Use a very long election timeout, so that the leader does not step down while the followers' disks are hung.
        await using var trio = Trio.OfQuorate(
            ("standaloneEnabled", "false"), ("skipACL", "yes"), ("quorate.electionTimeout", "20000"), ("quorate.heartbeat", "50"),
            ("preAllocSize", "4096"));
        await using var first = await FaultyDisk.Below(trio.Members[0]);
        await using var second = await FaultyDisk.Below(trio.Members[1]);
        await using var third = await FaultyDisk.Below(trio.Members[2]);
        await trio.Start(cancel);
        var leader = await trio.Leader(cancel);
        var others = ((FaultyDisk[])[first, second, third]).Where((_, i) => trio.Members[i] != leader).ToList();
        var ids = trio.Members.Index().Where(member => member.Item != leader).Select(member => member.Index + 1);
        using var client = await RawClient.Connect(leader.Port, Timeout, cancel);
        // With hung disks, the followers still answer heartbeats but cannot persist the reconfig, so it stays pending.
        others.ForEach(static disk => disk.Hang());
        var change = client.Call(Reconfig, new JuteBytes().Null().Text(string.Join(',', ids)).Null().Long(-1), cancel);
        Assert.True(await leader.Prints("Changing the cluster", TimeSpan.FromMinutes(1), cancel));

        var end = leader.Terminate(cancel);
        Assert.True(await leader.Prints("Stopping:", TimeSpan.FromMinutes(1), cancel));
        others.ForEach(static disk => disk.EndHang());
        Assert.Equal(0, await end);
        Assert.Contains("Stopped.", leader.Output, StringComparison.Ordinal);
        await Assert.ThrowsAnyAsync<IOException>(() => change);
    }
}
