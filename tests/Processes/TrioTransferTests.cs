using Quorate.Tests.Foreign;
using Quorate.Tests.Transcripts;

namespace Quorate.Tests.Processes;

/// <summary>A leader is stopped during a change of members after which it is the only voter.</summary>
public sealed class TrioTransferTests
{
    private const int Timeout = 60_000;
    private const int Reconfig = 16;

    [Fact(Timeout = 300_000)]
    public async Task A_leader_that_becomes_the_only_voter_while_it_stops_stops_in_order()
    {
        var cancel = TestContext.Current.CancellationToken;
        // The leader must not step down while the others are suspended, however long that takes.
        await using var trio = Trio.OfQuorate(
            ("standaloneEnabled", "false"), ("skipACL", "yes"), ("quorate.electionTimeout", "20000"), ("quorate.heartbeat", "50"));
        await trio.Start(cancel);
        var leader = await trio.Leader(cancel);
        var others = trio.Others(leader);
        var ids = trio.Members.Index().Where(member => member.Item != leader).Select(member => member.Index + 1);
        using var client = await RawClient.Connect(leader.Port, Timeout, cancel);
        foreach (var member in others)
            member.Signal(Signals.Stop);
        var change = client.Call(Reconfig, new JuteBytes().Null().Text(string.Join(',', ids)).Null().Long(-1), cancel);
        Assert.True(await leader.Prints("Changing the ensemble", TimeSpan.FromMinutes(1), cancel));

        var end = leader.Terminate(cancel);
        Assert.True(await leader.Prints("Stopping:", TimeSpan.FromMinutes(1), cancel));
        foreach (var member in others)
            member.Signal(Signals.Continue);
        Assert.Equal(0, await end);
        Assert.Contains("Stopped.", leader.Output, StringComparison.Ordinal);
        await Assert.ThrowsAnyAsync<IOException>(() => change);
    }
}
