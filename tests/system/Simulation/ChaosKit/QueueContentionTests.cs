using Quorate.Simulation;
using Quorate.Tests.Hosts.Recipes;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>Tests in simulated time how consumers on different connections share the backlog of a queue.</summary>
public class QueueContentionTests
{
    [Fact]
    public void Thirty_consumers_send_fewer_than_eight_requests_per_item()
    {
        const int Items = 600;
        var (taken, requests) = Drain(Items, consumers: 30, TimeSpan.Zero);
        Assert.Equal(Enumerable.Range(0, Items), taken.SelectMany(static items => items).Order());
        Assert.InRange(requests, 2 * Items, 8 * Items);
    }

    [Fact]
    public void A_consumer_that_never_pauses_does_not_starve_a_later_one()
    {
        var (taken, _) = Drain(items: 1500, consumers: 2, TimeSpan.FromMilliseconds(50));
        Assert.All(taken, static items => Assert.NotEmpty(items));
    }

    /// <summary>Starts the consumers at the given interval. Returns the items that each took, and the number of their requests.</summary>
    private static (List<int>[] Taken, int Requests) Drain(int items, int consumers, TimeSpan interval)
    {
        var taken = Enumerable.Range(0, consumers).Select(static _ => new List<int>()).ToArray();
        var requests = 0;
        Chaos.Replay("seed 1\nmembers 1\nclient 1 program=app\n", async world =>
        {
            var ensemble = world.Ensemble();
            world.Computer("app").Run(async computer =>
            {
                var network = new BreakableTransport(computer.Options(ensemble).Transport!);
                var connections = Array.ConvertAll(
                    taken, _ => new QuorateConnection(computer.Options(ensemble) with { Transport = network }));
                foreach (var connection in connections)
                    await connection.GetSessionAsync();
                for (var i = 0; i < items; i++)
                    await connections[0].Queue("/q").EnqueueAsync(BitConverter.GetBytes(i));
                network.Intercept = (op, send) =>
                {
                    requests += op == OpCode.Ping ? 0 : 1;
                    send();
                };
                await Task.WhenAll(connections.Select(Consume));
            });
            await world.CalmAsync(TimeSpan.FromMinutes(1));
        });
        return (taken, requests);

        async Task Consume(QuorateConnection connection, int number)
        {
            await Task.Delay(number * interval, connection.Time);
            while (await connection.Queue("/q").TryDequeueAsync() is { } item)
                taken[number].Add(BitConverter.ToInt32(item));
        }
    }
}
