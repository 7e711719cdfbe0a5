using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>Batch jobs with their own election: the client with the lowest ephemeral sequential znode is the master.</summary>
internal static class BatchJobs
{
    private const string Root = "/batch";

    /// <summary>Assumes that a master stays the master. That is the mistake.</summary>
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
                // Another job has created it.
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

    /// <summary>Runs the same job on three computers.</summary>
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
