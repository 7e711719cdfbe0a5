using Quorate.Cli.Data;
using Quorate.Hosts.Memory;
using Quorate.Tests.Hosts.Recipes;

namespace Quorate.Tests.Hosts.Command;

/// <summary>Tests how <c>quorate delete -r</c> reads a subtree.</summary>
public sealed class SubtreePortionTests
{
    [Fact]
    public async Task The_parents_of_a_level_are_listed_together_and_follow_their_children()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
        var log = new RequestLog(new MemoryTransport(ensemble));
        await using var client =
            await QuorateSession.ConnectAsync(new QuorateOptions { ConnectionString = "member-1", Transport = log }, cancel);
        var creating = client.Transaction().Create("/a");
        for (var n = 0; n < 100; n++)
            creating.Create($"/a/{n}").Create($"/a/{n}/leaf");
        await creating.CommitAsync(cancel);
        log.Sent.Clear();

        var portion = new SubtreePortion(client, cancel);
        await portion.Read("/a");

        // A listing and the requests that depend on it are one round trip apart, so each change of the operation marks one.
        Assert.Equal(3, log.Sent.Zip(log.Sent.Skip(1)).Count(static pair => pair.First != pair.Second));
        Assert.Equal((201, true), (portion.Paths.Count, portion.IsComplete));
        var deleting = client.Transaction();
        portion.Paths.ForEach(path => deleting.Delete(path));
        await deleting.CommitAsync(cancel);
    }
}
