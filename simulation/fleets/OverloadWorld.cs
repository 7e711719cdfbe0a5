using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Generates random overload scenarios: a steady load of 30 to 70 % CPU, plus one disturbance that could cause a self-sustaining outage
/// (docs/fleets.md#overload). The simulated CPUs are slow, so that a few clients suffice to load them.
/// </summary>
internal static class OverloadWorld
{
    private const int Providers = 30, Writers = 3;

    private static readonly Func<Scenario, Scenario>[] Triggers = [WithStalledDisks, WithBulkWriters, WithReconnects];

    /// <summary>Draws an overload scenario with the given scenario's seed and member count.</summary>
    public static Scenario Draw(Scenario scenario) => Triggers[scenario.Choice("swarm trigger").Below(Triggers.Length)](Steady(scenario));

    /// <summary>
    /// Returns the fault-free base scenario with default settings. Its load comes from idle clients that only ping, and a few writers.
    /// </summary>
    public static Scenario Steady(Scenario scenario)
    {
        var client = new ClientPlan
        {
            Number = 0,
            SessionTimeout = TimeSpan.FromSeconds(6),
            ThinkTime = TimeSpan.FromMilliseconds(400),
            Start = TimeSpan.FromSeconds(1),
            Spread = TimeSpan.FromSeconds(4),
            Promise = Promise.Stays,
        };
        var steady = new Scenario
        {
            Seed = scenario.Seed,
            Members = scenario.Members,
            Slowdown = SlowdownFor(scenario),
            WarmUp = TimeSpan.FromSeconds(10),
            Storm = TimeSpan.FromSeconds(14),
            Clients = [client with { Number = 1, Workload = FleetClient.Provider, Count = Providers }],
        };
        return Add(steady, Writers, client with { Workload = Writer.Name });
    }

    /// <summary>
    /// Returns the given scenario with more clients and faster CPUs, at the same utilization. The CPUs must be faster for a handshake to
    /// complete within a client's timeout.
    /// </summary>
    public static Scenario Enlarged(Scenario steady)
    {
        const int Factor = 4;
        var clients = steady.Clients.Select(static plan => plan with { Promise = Promise.Recovers }).ToArray();
        // Use more than Factor times the providers to keep the CPU utilization the same, because heartbeat load does not grow with the
        // number of clients.
        var count = steady.Members switch
        {
            1 => 135,
            <= 3 => 160,
            _ => 152,
        };
        var providers = clients[0] with { Count = count };
        return steady with
        {
            Slowdown = steady.Slowdown / Factor,
            Clients = [providers, .. clients[1..].Select(static writer => writer with { ThinkTime = writer.ThinkTime / Factor })],
        };
    }

    /// <summary>
    /// Picks a random CPU slowdown factor at which the steady load uses 30 to 70 % of the busiest member's CPU. A test verifies the ranges
    /// below.
    /// </summary>
    private static int SlowdownFor(Scenario scenario)
    {
        var (least, most) = scenario.Members switch
        {
            1 => (240, 580),
            <= 3 => (140, 328),
            _ => (425 / scenario.Members, 1095 / scenario.Members),
        };
        return least + scenario.Choice("swarm steady load").Below(most - least);
    }

    /// <summary>
    /// Adds a stall of one disk or all disks, and clients that resume pinging only after the leader has logged their sessions as silent.
    /// </summary>
    private static Scenario WithStalledDisks(Scenario steady)
    {
        var chance = steady.Choice("swarm stalled disks");
        var targets = steady.Members < 3 ? "others" : Pick(ref chance, "others", "others", "follower", "leader");
        var at = (int)steady.WarmUp.TotalMilliseconds + chance.Below(1000);
        var latePinger = new ClientPlan { Number = 0, Workload = LatePinger.Name, SessionTimeout = TimeSpan.FromSeconds(4) };
        // Sometimes use a small replication window, so that the leader soon stops sending entries to a stalled follower.
        steady = steady with { Limits = steady.Limits with { InflightFrames = Pick(ref chance, 4, 64) } };
        // A stalled leader's clients may have to move to another member, so require them only to recover, not to stay connected.
        if (targets == "leader")
            steady = steady with { Clients = [.. steady.Clients.Select(static plan => plan with { Promise = Promise.Recovers })] };
        return Deployments.WithFaults(Add(steady, 3, latePinger), [$"at {at}ms stall {targets} for {2000 + chance.Below(7500)}ms"]);
    }

    /// <summary>Adds bulk writers whose data fits in the in-memory log, but takes the disks several seconds to write.</summary>
    private static Scenario WithBulkWriters(Scenario steady)
    {
        const int DiskBytesPerSecond = 300_000;
        var chance = steady.Choice("swarm bulk writers");
        var count = Pick(ref chance, 1, 4, 12);
        var bytes = Pick(ref chance, 2000, 8000);
        var flooder = new ClientPlan
        {
            Number = 0,
            Workload = Flooder.Name,
            WriteBytes = bytes,
            Operations = 5 * DiskBytesPerSecond / count / bytes,
            ThinkTime = TimeSpan.FromSeconds(3),
            SessionTimeout = TimeSpan.FromSeconds(40),
        };
        return Add(steady, count, flooder) with
        {
            Disk = new() { BytesPerSecond = DiskBytesPerSecond },
            Limits = steady.Limits with { LogRingBytes = 2 << 20, RequestBytesPerConnection = 4 << 20, WriteWindowFloor = 4096 },
        };
    }

    /// <summary>
    /// Makes all clients reconnect simultaneously, usually with TLS. One client crashes at the same time, and its session must expire
    /// despite the overload.
    /// </summary>
    private static Scenario WithReconnects(Scenario steady)
    {
        var chance = steady.Choice("swarm reconnects");
        var world = Enlarged(steady) with { Tls = chance.Below(4) > 0 };
        var providers = world.Clients[0];
        var work = providers.Count * world.Slowdown * (world.Tls ? world.TlsTime : world.ConnectionTime) / world.Members;
        var ramp = TimeSpan.FromSeconds(Math.Ceiling(2 * work.TotalSeconds));
        world = world with
        {
            Clients = [providers with { Spread = providers.Spread + ramp }, .. world.Clients.Skip(1)],
            WarmUp = world.WarmUp + 2 * ramp,
            Storm = TimeSpan.FromSeconds(30),
            Calm = world.Calm + 4 * ramp,
        };
        world = Add(world, 1, new() { Number = 0, Workload = FleetClient.Provider, SessionTimeout = TimeSpan.FromSeconds(4) });
        var at = (int)world.WarmUp.TotalMilliseconds + chance.Below(1000);
        var trigger = Pick(ref chance, "reset clients", "reset clients every 2s", "kill others for 1s", "cut clients | others for 8s");
        return Deployments.WithFaults(world, [$"at {at}ms {trigger}", $"at {at}ms crash c{world.Clients.Count} for 1s"]);
    }

    private static Scenario Add(Scenario scenario, int count, ClientPlan plan) => scenario with
    {
        Clients = [.. scenario.Clients, .. Enumerable.Range(scenario.Clients.Count + 1, count).Select(it => plan with { Number = it })],
    };
}
