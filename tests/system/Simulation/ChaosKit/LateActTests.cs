using Quorate.Simulation;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// Tests delayed requests to a simulated external resource. They arrive even if the sender has crashed, and their fencing tokens are
/// checked both when they are sent and when they arrive.
/// </summary>
public class LateActTests
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(20);

    [Fact]
    public void A_request_arrives_although_its_sender_has_crashed()
    {
        var (received, begun) = (0, 0);
        IReadOnlyList<Act> acts = [];
        Chaos.Replay("""
            members 1
            client 1 program=a
            at 10s crash c1 for 5s keep
            """, async world =>
        {
            var ledger = world.Resource("ledger");
            world.Computer("a").Run(async computer =>
            {
                if (begun++ > 0)
                    return;
                await ledger.SendAsync(7, what: "a letter", delay: Long);
                received++;
            });
            await world.StormAsync(Faults.Crashes, TimeSpan.FromSeconds(30));
            acts = ledger.Acts;
            world.Require(ledger.NeverTwoActors, ledger.NeverAcceptsOlder, ledger.KeepsAdvancing);
        });
        Assert.Equal((2, 0), (begun, received));
        var act = Assert.Single(acts);
        Assert.True(act.IsLate && act.Accepted && act.Who == "a" && act.At - TrueTime.Start >= Long, $"{act} at {act.At}");
    }

    [Fact]
    public void A_request_that_arrives_after_a_newer_token_is_rejected_and_its_sender_is_told() => Chaos.Check(seeds: 1, async world =>
    {
        var ensemble = world.Ensemble();
        var (ledger, wasTaken) = (world.Resource("ledger"), new List<bool>());
        world.Computer("a").Run(async computer =>
        {
            await using var client = await computer.ConnectAsync(ensemble);
            var first = await client.Election("/master").AcquireLeadershipAsync();
            var late = ledger.SendAsync(first, "first", Long);
            await first.DisposeAsync();
            wasTaken.Add(await ledger.SendAsync(await client.Election("/master").AcquireLeadershipAsync(), "second", TimeSpan.Zero));
            wasTaken.Add(await late);
        });
        await world.CalmAsync(TimeSpan.FromMinutes(1));
        world.Require(ledger.NeverTwoActors, ledger.NeverAcceptsOlder);
        Assert.Equal([true, false], wasTaken);
    });

    [Fact]
    public void NeverTwoActors_compares_tokens_in_send_order_not_arrival_order() => Chaos.Check(seeds: 1, async world =>
    {
        var ledger = world.Resource("ledger");
        world.Computer("a").Run(async computer =>
        {
            ledger.Send(2, delay: Long);
            await Task.Delay(TimeSpan.FromSeconds(1), computer.Time);
            Assert.Null(ledger.NeverTwoActors.Find());
            ledger.Send(1, delay: TimeSpan.Zero);
        });
        await world.CalmAsync(TimeSpan.FromSeconds(5));
        Assert.Contains("after a had acted with the newer token", ledger.NeverTwoActors.Find()?.Text, StringComparison.Ordinal);
        Assert.Null(ledger.NeverAcceptsOlder.Find());
        world.Require(ledger.NeverAcceptsOlder);
    });

    [Fact]
    public void A_resource_that_ignores_fencing_tokens_violates_NeverAcceptsOlder()
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 1, async world =>
        {
            var ledger = world.Resource("ledger", comparesTokens: false);
            world.Computer("a").Run(async computer =>
            {
                ledger.Send(1, delay: Long);
                await Task.Delay(TimeSpan.FromSeconds(1), computer.Time);
                ledger.Act(2);
            });
            await world.CalmAsync(TimeSpan.FromSeconds(30));
            world.Require(ledger.NeverTwoActors, ledger.NeverAcceptsOlder);
        }));
        Assert.Equal("FencedResource", found.Verdict);
        Assert.Contains("late", found.Message, StringComparison.Ordinal);
    }
}
