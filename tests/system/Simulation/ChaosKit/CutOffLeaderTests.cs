using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>Tests an application that wins a leader election and keeps writing to the cluster during network partitions.</summary>
[Slow]
public class CutOffLeaderTests
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    [Fact]
    public void A_partitioned_leader_stops_at_its_lease_deadline_even_during_a_write() => Chaos.Check(seeds: 30, async world =>
    {
        var ensemble = world.Ensemble(members: 3);
        var ledger = world.Resource("ledger");
        foreach (var name in (string[])["job-1", "job-2", "job-3"])
            world.Computer(name).Run(async computer =>
            {
                await using var connection = new QuorateConnection(computer.Options(ensemble));
                await foreach (var client in connection.GetSessionsAsync())
                    while (!client.Ended.IsCompleted)
                        try
                        {
                            await client.EnsureExistsAsync("/batch/done");
                            await using var election = client.Election("/batch/leader");
                            await using var leadership = await election.AcquireLeadershipAsync();
                            await Work(leadership, client, ledger);
                        }
                        catch (QuorateException)
                        {
                            await Task.Delay(Pause, computer.Time);
                        }
            });

        await world.StormAsync(Faults.Partitions | Faults.Delays | Faults.Leadership, TimeSpan.FromMinutes(5));
        await world.CalmAsync(TimeSpan.FromMinutes(1));
        world.Require(ledger.NeverTwoActors, ledger.KeepsAdvancing);
    });

    private static async Task Work(Leadership leadership, QuorateSession client, ChaosResource ledger)
    {
        while (leadership.MayAct)
            try
            {
                ledger.Act(leadership);
                await Task.Delay(Pause, client.Time);
                await leadership.Transaction().SetData("/batch/done", "41"u8.ToArray()).CommitAsync();
            }
            catch (QuorateException)
            {
                // Retry while still the leader, even if disconnected.
            }
        var late = client.Now - leadership.Handle.Deadline;
        if (late > 2 * Pause)
            throw new InvalidOperationException($"The leader stopped {late.TotalSeconds} s after its deadline.");
    }
}
