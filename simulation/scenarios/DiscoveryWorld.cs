using Quorate.Simulation.Actors;
using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>The world of the swarm in which callers call the instances of a service, while either of them lose the ensemble.</summary>
internal static class DiscoveryWorld
{
    private const int StormSeconds = 16;

    /// <summary>Returns such a world with the members of a scenario without faults. Half of them also have the ordinary faults.</summary>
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
            faults.Add(FaultText.Parse($"at {(int)scenario.WarmUp.TotalMilliseconds + at}ms {what} for {duration}ms".Split(' ')));
        }
        return scenario with { Faults = [.. faults.OrderBy(static fault => fault.At)] };
    }
}
