using Quorate.Simulation;
using Quorate.Simulation.Actors;

namespace Quorate.Bench;

/// <summary>The scenarios for measuring the speed of the simulator.</summary>
internal static class BenchmarkScenarios
{
    /// <summary>The number of seeds per measurement. Seeds differ mainly in how many requests the clients complete.</summary>
    public const ulong Seeds = 8;

    /// <summary>
    /// Creates a 60 s fault storm on five members, with settings, limits, network, disks and faults drawn from the seed. Ten clients, with
    /// workloads assigned round-robin, send requests throughout.
    /// </summary>
    /// <param name="seed">Determines the faults and their times.</param>
    public static Scenario Storm(ulong seed)
    {
        var scenario = Swarm.DrawPlain(seed, members: 5) with
        {
            Observers = 0,
            HasAuditLog = false,
            Clients = Clients(10, TimeSpan.FromMilliseconds(20), Workload.Names),
            Storm = TimeSpan.FromSeconds(60),
            Faults = [],
        };
        return scenario with { Faults = new SwarmFaults(scenario).Draw() };
    }

    /// <summary>
    /// Creates a quiet run: three members, disks that stall occasionally, and six clients with a request every other second.
    /// </summary>
    public static Scenario Ordinary(ulong seed, TimeSpan length) => new()
    {
        Seed = seed,
        Members = 3,
        HasAuditLog = false,
        Clients = Clients(6, TimeSpan.FromSeconds(2), ["probe", "mixed", "watchers"]),
        Storm = length,
    };

    private static ClientPlan[] Clients(int count, TimeSpan think, IReadOnlyList<string> workloads)
    {
        var clients = new ClientPlan[count];
        for (var i = 0; i < count; i++)
            clients[i] = new() { Number = i + 1, Workload = workloads[i % workloads.Count], Operations = int.MaxValue, ThinkTime = think };
        return clients;
    }
}
