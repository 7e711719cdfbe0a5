using static Quorate.Simulation.FaultText;
using static Quorate.Simulation.Swarm;
using static Quorate.Simulation.SwarmWorlds;

namespace Quorate.Simulation;

// Scenario generators for standard ZooKeeper clients, which use none of Quorate's extensions.
internal static partial class SpecialWorlds
{
    /// <summary>
    /// Has Java clients poll a follower whose reports of session activity (touch reports) are never confirmed by the leader. The follower
    /// must disconnect these clients before the leader can expire their sessions. One seed in six has no outage, and there the
    /// clients' reads must keep all sessions alive.
    /// </summary>
    public static Scenario WithUnheardFollower(Scenario scenario)
    {
        var chance = scenario.Choice("swarm unheard follower");
        var outage = Pick(
            ref chance, "drop follower -> leader for 8s touchReport", "hold follower -> leader for 8s touchReport",
            "drop leader -> follower for 8s confirmed", "cut follower -> others for 8s");
        List<Fault> faults = [Parse($"at {3000 + chance.Below(1000)}ms {outage}")];
        if (chance.Below(2) == 0)
            // The follower repeatedly loses and regains contact with the leader.
            faults.Add(Parse("at 4s cut leader -> follower for 1100ms every 1500ms"));
        var hasOutage = scenario.Choice("swarm heard follower").Below(6) > 0;
        return scenario with
        {
            Storm = TimeSpan.FromSeconds(10),
            Network = new() { Datagrams = true },
            Clients = [.. Enumerable.Range(1, 4 * scenario.Members).Select(Poller)],
            Faults = hasOutage ? faults : [],
            Expectations = hasOutage ? [] : [new(ScenarioValueText.Name(RunEvent.Expirations), 0, 0)],
        };

        ClientPlan Poller(int number) => new()
        {
            Number = number,
            Workload = JavaPoller.Name,
            ThinkTime = TimeSpan.FromMilliseconds(Pick(ref chance, 200, 800, 4000)),
            SessionTimeout = TimeSpan.FromSeconds(Pick(ref chance, 4, 4, 6, 18)),
        };
    }

    /// <summary>
    /// Pauses clients that the server is throttling, with the maximum session timeout set to many hours. Their sessions must expire based
    /// on their own short timeouts, not on that maximum.
    /// </summary>
    public static Scenario WithFrozenClients(Scenario scenario)
    {
        var chance = scenario.Choice("swarm frozen clients");
        return WithClients(scenario with
        {
            Storm = TimeSpan.FromSeconds(20),
            Settings = new() { MinSessionTimeout = TimeSpan.FromSeconds(2), MaxSessionTimeout = TimeSpan.FromHours(17) },
            Limits = scenario.Limits with { RequestsPerConnection = 50 },
            Clients = [],
            Faults = [Parse("at 3s pause c1 for 20s"), Parse($"at 3s pause c2 for {2000 + chance.Below(8000)}ms")],
        }, SlowReaderClient.Name, 3);
    }
}
