using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Generates random scenarios with lossy or congested links, to test that leadership moves only when that improves matters.
/// </summary>
internal static class BadLinks
{
    /// <summary>The highest rate at which chrony slews a clock by default, in parts per million.</summary>
    private const int SlewRate = 83_333;

    public static Scenario Draw(Scenario quiet)
    {
        var chance = quiet.Choice("swarm bad links");
        var scenario = quiet with
        {
            Storm = TimeSpan.FromSeconds(60),
            Disk = new() { Stalls = 0 },
            Clients = [quiet.Clients[0] with { ThinkTime = TimeSpan.FromMilliseconds(Pick(ref chance, 300, 5000)) }],
        };
        return chance.Below(10) switch
        {
            0 => Deployments.WithFaults(scenario, [Impair("follower", ref chance)]),
            1 => Deployments.WithFaults(scenario, scenario.Ids.Select(static id => $"at 10s congest {id} -> others for 53s by 40ms")),
            2 => WithDistantLeader(scenario),
            3 or 4 => WithFailingHandovers(Deployments.WithFaults(scenario, [Impair("leader", ref chance)])),
            5 => WithSlewingLeader(scenario, [], ref chance),
            6 => WithFailingHandovers(WithSlewingLeader(scenario, [Impair("leader", ref chance)], ref chance)),
            _ => WithFailingHandovers(WithSickFavorite(scenario, ref chance)),
        };
    }

    /// <summary>
    /// In two of three scenarios, drops the leader's TimeoutNow messages, so that its first leadership transfers fail. The leader must then
    /// keep leading and retry.
    /// </summary>
    /// <remarks>The drops end early enough for another attempt within the time that <see cref="LinkRule"/> allows.</remarks>
    private static Scenario WithFailingHandovers(Scenario scenario)
    {
        var chance = scenario.Choice("swarm failing handover");
        if (chance.Below(3) == 0)
            return scenario;
        return Deployments.WithFaults(scenario, [$"at 10s drop leader -> others for {Pick(ref chance, 22, 26)}s timeoutNow"]) with
        {
            Network = scenario.Network with { Datagrams = true },
        };
    }

    private static Scenario WithDistantLeader(Scenario scenario) => scenario with
    {
        Priorities = [1],
        Zones = [2],
        Links = [new(1, 2, new() { Floor = TimeSpan.FromMilliseconds(30), Tail = TimeSpan.FromMilliseconds(3) })],
    };

    /// <summary>
    /// Makes the leader's clock run fast or slow, as during an NTP correction. The resulting error in its latency measurements must neither
    /// look like a bad link nor hide one.
    /// </summary>
    private static Scenario WithSlewingLeader(Scenario scenario, string[] faults, ref RandomStream chance)
    {
        var slew = $"at 10s rate leader for 53s {Pick(ref chance, SlewRate, -SlewRate)}ppm";
        return Deployments.WithFaults(scenario, [slew, .. faults]) with { Drift = SlewRate, AssumedDrift = SlewRate };
    }

    /// <summary>
    /// Degrades the links of the member with the highest priority. A later restart, leadership transfer or partition then makes a member
    /// lose its link measurements or connections, which could wrongly move the leadership back to the degraded member.
    /// </summary>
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
