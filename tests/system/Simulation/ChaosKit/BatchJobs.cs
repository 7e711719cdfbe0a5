using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// Example batch jobs with a hand-written leader election: the client with the lowest ephemeral sequential znode is the leader.
/// </summary>
internal static class BatchJobs
{
    private const string Root = "/batch";

    /// <summary>A deliberately buggy job: once elected, it acts as leader forever, even after its session has expired.</summary>
    public static async Task Naive(ChaosComputer computer, ChaosEnsemble ensemble, ChaosResource ledger)
    {
        await using var client = await computer.ConnectAsync(ensemble);
        var own = await CreateCandidate(client);
        while (true)
        {
            ledger.Act(own.Stat.Czxid.Value);
            await Task.Delay(TimeSpan.FromMilliseconds(200), computer.Time);
        }
    }

    /// <summary>Acts only while the session is certainly alive, and rejoins the election after the session expires.</summary>
    public static async Task Careful(ChaosComputer computer, ChaosEnsemble ensemble, ChaosResource ledger)
    {
        while (true)
        {
            await using var client = await computer.ConnectAsync(ensemble);
            var own = await CreateCandidate(client);
            while (!client.Ended.IsCompleted)
            {
                if (client.Now < client.FenceAt)
                    ledger.Act(own.Stat.Czxid.Value);
                await Task.Delay(TimeSpan.FromMilliseconds(200), computer.Time);
            }
        }
    }

    private static async Task<CreatedZnode> CreateCandidate(QuorateSession client)
    {
        if (await client.ExistsAsync(Root) is null)
            try
            {
                await client.CreateAsync(Root);
            }
            catch (NodeExistsException)
            {
                // Another job created the root znode first.
            }
        var own = await client.CreateAsync(Root + "/n-", kind: ZnodeKind.EphemeralSequential);
        while (true)
        {
            var candidates = await client.WatchChildrenAsync(Root);
            if (candidates.Value.Names.Order(StringComparer.Ordinal).First() == own.Path[(Root.Length + 1)..])
                return own;
            await candidates.Changed;
        }
    }

    /// <summary>
    /// Runs the given job on three machines under faults, and checks that only one acts at a time and that work continues.
    /// </summary>
    public static async Task World(
        ChaosWorld world, Func<ChaosComputer, ChaosEnsemble, ChaosResource, Task> job, Faults faults, TimeSpan storm)
    {
        var ensemble = world.Ensemble(members: 3);
        var ledger = world.Resource("ledger");
        foreach (var name in (string[])["job-1", "job-2", "job-3"])
            world.Computer(name).Run(computer => job(computer, ensemble, ledger));
        await world.StormAsync(faults, storm);
        await world.CalmAsync(TimeSpan.FromMinutes(1));
        world.Require(ledger.NeverTwoActors, ledger.NeverAcceptsOlder, ledger.KeepsAdvancing);
    }
}
