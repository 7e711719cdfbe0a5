using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>The world in which links lose packets or are congested. The leadership must move only if that helps.</summary>
internal static class BadLinks
{
    public static Scenario Draw(Scenario quiet)
    {
        var chance = quiet.Choice("swarm bad links");
        var scenario = quiet with
        {
            Storm = TimeSpan.FromSeconds(60),
            Disk = new() { Stalls = 0 },
            Clients = [quiet.Clients[0] with { ThinkTime = TimeSpan.FromMilliseconds(Pick(ref chance, 300, 5000)) }],
        };
        return chance.Below(8) switch
        {
            0 => Deployments.WithFaults(scenario, [Impair("follower", ref chance)]),
            1 => Deployments.WithFaults(scenario, scenario.Ids.Select(static id => $"at 10s congest {id} -> others for 53s by 40ms")),
            2 => WithDistantLeader(scenario),
            3 or 4 => Deployments.WithFaults(scenario, [Impair("leader", ref chance)]),
            _ => WithSickFavorite(scenario, ref chance),
        };
    }

    private static Scenario WithDistantLeader(Scenario scenario) => scenario with
    {
        Priorities = [1],
        Zones = [2],
        Links = [new(1, 2, new() { Floor = TimeSpan.FromMilliseconds(30), Tail = TimeSpan.FromMilliseconds(3) })],
    };

    /// <summary>Impairs the member with the highest priority. Later, a member loses its measurements or its connections.</summary>
    private static Scenario WithSickFavorite(Scenario scenario, ref RandomStream chance)
    {
        var temptation = Pick(
            ref chance, "restart 1", "restart leader", "transfer leader", "cut 1 | others for 3s", "ask leader moveLeadership 1");
        string[] faults = [Impair("1", ref chance), $"at {40_000 + chance.Below(10_000)}ms {temptation}"];
        return Deployments.WithFaults(scenario, faults) with { Priorities = [1] };
    }

    private static string Impair(string member, ref RandomStream chance)
    {
        var links = Pick(ref chance, $"{member} | others", $"{member} -> others", $"others -> {member}");
        if (chance.Below(2) == 0)
            return $"at 10s congest {links} for 53s by {Pick(ref chance, 20, 40, 100)}ms";
        return $"at 10s retransmit {links} for 53s {Pick(ref chance, 100_000, 200_000, 300_000)}ppm";
    }
}
