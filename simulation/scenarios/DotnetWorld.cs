using static Quorate.Simulation.Actors.DotnetTaskKind;
using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Generates random scenarios with the usual faults, in which most clients are test programs that use the .NET client and its recipes.
/// </summary>
internal static class DotnetWorld
{
    /// <summary>A limit on outstanding requests that is low enough for a program's concurrent tasks to hit.</summary>
    private const int FewRequests = 4;

    /// <summary>Groups of tasks that work on the same znodes, each with the percentage of scenarios that include it.</summary>
    private static readonly (DotnetTaskKind[] Tasks, int Percent)[] Subjects =
    [
        ([Calls, Calls, Watches, Watches], 50), ([Calls, Cache], 25), ([DotnetTaskKind.Lock, DotnetTaskKind.Lock], 40),
        ([ReadWriteLock, ReadWriteLock], 15), ([DotnetTaskKind.Semaphore, DotnetTaskKind.Semaphore], 15),
        ([Election, Election, Observer], 20), ([DotnetTaskKind.Registration, View], 40), ([Group], 15), ([Counter], 15),
        ([Queue, Queue], 15), ([DotnetTaskKind.Barrier], 10), ([DoubleBarrier], 10),
    ];

    public static Scenario Draw(Scenario plain)
    {
        var chance = plain.Choice("swarm dotnet");
        List<DotnetTaskKind> tasks = [];
        while (tasks.Count == 0)
            foreach (var subject in Subjects)
                if (chance.Below(100) < subject.Percent)
                    tasks.AddRange(subject.Tasks);
        List<ClientPlan> clients = [];
        for (var count = 2 + chance.Below(2); clients.Count < count;)
            clients.Add(DrawProgram(clients.Count + 1, tasks, ref chance));
        if (chance.Below(4) == 0)
            clients[0] = clients[0] with { Tasks = [.. clients[0].Tasks, DotnetTaskKind.Evictor] };
        if (chance.Below(3) == 0)
            clients.Add(plain.Clients[0] with { Number = clients.Count + 1 });
        // Break client connections often, because the client's handling of lost replies is exercised only if a connection breaks while a
        // request is in flight.
        var network = plain.Network with { ClientBreaks = Pick(ref chance, 0, 2000, 10_000, 30_000) };
        var budget = FaultBudget.Draw(plain);
        var scenario = WithTimeForRequests(DrawOrdinary(plain with { Clients = clients, Network = network }, budget));
        return budget is null ? scenario : budget.WithLull(scenario);
    }

    private static ClientPlan DrawProgram(int number, List<DotnetTaskKind> tasks, ref RandomStream chance)
    {
        var thinkTime = TimeSpan.FromMilliseconds(Pick(ref chance, 5, 20, 40) * tasks.Count);
        var plan = Endless(number, DotnetComputer.Workload, thinkTime, TimeSpan.FromSeconds(Pick(ref chance, 2, 2, 4))) with
        {
            Tasks = tasks,
            RequestTimeout = TimeSpan.FromMilliseconds(Pick(ref chance, 100, 300, 1000, 30_000)),
        };
        return chance.Below(4) == 0 ? plan with { MaxOutstandingRequests = FewRequests } : plan;
    }

    /// <summary>
    /// Raises any client request timeout that is too short for this scenario's network, disks and CPUs. With such a timeout, no call could
    /// succeed even on a healthy cluster.
    /// </summary>
    private static Scenario WithTimeForRequests(Scenario scenario)
    {
        const int Hops = 12, Batches = 24;
        var hop = scenario.Links.Select(static link => link.Plan).Append(scenario.Network).Max(static plan => plan.Floor + plan.Tail);
        var batch = (scenario.BatchTime + scenario.SendTime * scenario.Servers) * scenario.Slowdown;
        var least = TimeSpan.FromMilliseconds(Math.Ceiling((Hops * (hop + scenario.Disk.Flush) + Batches * batch).TotalMilliseconds));
        return scenario with
        {
            Clients = [.. scenario.Clients.Select(plan => plan.RequestTimeout < least ? plan with { RequestTimeout = least } : plan)],
        };
    }
}
