using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Generates random service discovery scenarios, in which service instances and their callers lose their connections to the cluster.
/// </summary>
internal static class DiscoveryWorld
{
    private const int StormSeconds = 16;

    /// <summary>Derives a discovery scenario from a fault-free scenario. Half of the seeds also get the ordinary faults.</summary>
    public static Scenario Draw(Scenario scenario)
    {
        var chance = scenario.Choice("swarm discovery");
        var instances = 1 + chance.Below(5);
        var clients = new List<ClientPlan>();
        for (var number = 1; number <= instances + 2; number++)
            clients.Add(new()
            {
                Number = number,
                Workload = number > instances ? Caller.Name : Pick(ref chance, Registrant.SteadyName, Registrant.ChangingName),
                ThinkTime = TimeSpan.FromMilliseconds(number > instances ? Pick(ref chance, 4, 10) : 60),
                SessionTimeout = TimeSpan.FromSeconds(Pick(ref chance, 2, 2, 4)),
            });
        scenario = scenario with { Clients = clients, Storm = TimeSpan.FromSeconds(StormSeconds) };
        List<Fault> faults = chance.Below(2) == 0 ? [.. new SwarmFaults(scenario).Draw()] : [];
        var members = string.Join(',', scenario.Ids);
        for (var several = 2 + chance.Below(5); several > 0; several--)
        {
            var some = string.Join(',', Enumerable.Range(1, 1 + chance.Below(instances)).Select(static number => $"c{number}"));
            var (one, caller) = ($"c{1 + chance.Below(instances)}", $"c{instances + 1 + chance.Below(2)}");
            var what = Pick(
                ref chance, $"cut {some} | {members}", $"cut {some},{caller} | {members}", $"cut {one} | {members}", $"kill {members}",
                $"cut {some} | {caller}", $"kill {one}", $"pause {one}");
            var at = chance.Below(StormSeconds * 1000 - 2000);
            var duration = 1 + chance.Below(Math.Min(10_000, StormSeconds * 1000 - at));
            Add(at, what, duration);
        }
        if (instances > 1 && chance.Below(2) == 0)
        {
            // Cut one instance off from the cluster. At about the time its session expires, cut a caller off from all other instances, so
            // that the only instance it can reach is the one that is leaving the registry.
            var (at, session) = (chance.Below(3000), (int)clients[0].SessionTimeout.TotalMilliseconds);
            var others = string.Join(',', Enumerable.Range(2, instances - 1).Select(static number => $"c{number}"));
            Add(at, $"cut c1 | {members}", session + 9000);
            Add(at + session + chance.Below(1000) - 500, $"cut {others} | c{instances + 1}", 1000 + chance.Below(7000));
        }
        return scenario with { Faults = [.. faults.OrderBy(static fault => fault.At)] };

        void Add(int at, string what, int duration) =>
            faults.Add(FaultText.Parse($"at {(int)scenario.WarmUp.TotalMilliseconds + at}ms {what} for {duration}ms"));
    }
}
