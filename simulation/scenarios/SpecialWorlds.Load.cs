using static Quorate.Simulation.FaultText;
using static Quorate.Simulation.Swarm;
using static Quorate.Simulation.SwarmWorlds;

namespace Quorate.Simulation;

// Scenario generators that test overload: full logs, full queues and low memory.
internal static partial class SpecialWorlds
{
    /// <summary>
    /// Returns a scenario with the default limits and more outstanding writes than the log holds. The leader changes while the log is full.
    /// </summary>
    public static Scenario WithShippedLimits(Scenario scenario)
    {
        const int Flooders = 72;
        var chance = scenario.Choice("swarm flood");
        // Start with a wide write window, as after a period of fast flushes.
        var limits = new Limits { Connections = Scenario.SmallLimits.Connections, WriteWindowFloor = 4 << 20 };
        var flooder = new ClientPlan
        {
            Number = 0,
            Workload = Flooder.Name,
            Operations = limits.RequestsPerConnection,
            SessionTimeout = TimeSpan.FromSeconds(40),
        };
        return new()
        {
            Seed = scenario.Seed,
            Members = scenario.Members,
            Limits = limits,
            Settings = new() { ElectionTimeout = TimeSpan.FromSeconds(1) },
            Disk = new() { Flush = TimeSpan.FromMilliseconds(200) },
            Clients =
            [
                .. Enumerable.Range(1, Flooders).Select(number => flooder with { Number = number }),
                new() { Number = Flooders + 1, Workload = LatePinger.Name },
            ],
            WarmUp = TimeSpan.FromSeconds(8),
            Storm = TimeSpan.FromSeconds(6),
            Faults = [Parse($"at {8100 + chance.Below(600)}ms {Pick(ref chance, "pause", "kill")} leader for 4s")],
        };
    }

    /// <summary>
    /// Adds writers that keep a small log full all the time, and clients that pause. Some pause for longer than their session timeout, and
    /// their sessions must expire in time. Others pause for most of it, and their sessions must survive. There are no other faults.
    /// </summary>
    public static Scenario WithFullLog(Scenario scenario)
    {
        const int Writers = 12, Others = 6;
        var chance = scenario.Choice("swarm crowd members");
        var storm = TimeSpan.FromSeconds(16);
        var clients = new List<ClientPlan>();
        var faults = new List<Fault>();
        for (var number = 1; number <= Writers; number++)
            clients.Add(Endless(number, number == 1 ? "pipeline" : Flooder.Name, TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(8)));
        for (var number = Writers + 1; number <= Writers + Others; number++)
        {
            clients.Add(Endless(number, "probe", TimeSpan.FromMilliseconds(400), TimeSpan.FromSeconds(2)));
            var isDead = number % 2 == 0;
            for (var at = 200 + chance.Below(1000); at < storm.TotalMilliseconds; at += isDead ? (int)storm.TotalMilliseconds : 4000)
                faults.Add(Parse($"at {2000 + at}ms pause c{number} for {(isDead ? 16_000 : 1000 + chance.Below(900))}ms"));
        }
        return scenario with
        {
            Storm = storm,
            Clients = clients,
            Settings = scenario.Settings with { SegmentBytes = 262_144, SnapshotEveryEntries = 200 },
            Network = new(),
            Disk = new() { Flush = TimeSpan.FromMilliseconds(Pick(ref chance, 20, 40, 40)) },
            Limits = scenario.Limits with { LogRingEntries = 16, ZxidCounter = uint.MaxValue, RequestsPerConnection = 16 },
            Faults = [.. faults.OrderBy(static fault => fault.At)],
        };
    }

    /// <summary>
    /// Changes leaders while all queues are full, often enough that earlier leaders are reelected. No client may be left waiting.
    /// </summary>
    public static Scenario WithOverload(Scenario scenario)
    {
        var chance = scenario.Choice("swarm overload");
        string[] endings = ["transfer leader", "transfer leader", "cut leader | others for 400ms", "pause leader for 400ms"];
        return WithClients(scenario with
        {
            Settings = new() { ElectionTimeout = TimeSpan.FromMilliseconds(150), HeartbeatInterval = TimeSpan.FromMilliseconds(50) },
            Disk = new() { Flush = TimeSpan.FromMilliseconds(20), Stalls = 0 },
            Limits = Pick(ref chance, Scenario.SmallLimits, Scenario.SmallLimits, WithSmallBuffers(scenario).Limits)
                with
            { LogRingEntries = 16, RequestsPerConnection = 8, RequestsOutstanding = Pick(ref chance, 24, 1000) },
            Clients = Crowd(12, Flooder.Name, TimeSpan.FromMilliseconds(200)),
            Faults = [.. Enumerable.Range(0, 7).Select(turn => Parse($"at {2300 + 500 * turn}ms {Pick(ref chance, endings)}"))],
        }, "churn", 3);
    }

    /// <summary>Lets slow and fast clients read large znodes from members with little memory.</summary>
    /// <remarks>
    /// Half of the scenarios have the ordinary random faults. In the other half, the slow clients pause until the server closes their
    /// connections.
    /// </remarks>
    public static Scenario WithLittleMemory(Scenario scenario)
    {
        var chance = scenario.Choice("swarm little memory");
        var clients = Crowd(4 * scenario.Members + 2, "large", TimeSpan.FromMilliseconds(150));
        scenario = Quiet(scenario) with
        {
            Settings = scenario.Settings with { MaxSessionTimeout = TimeSpan.FromSeconds(8) },
            Limits = Scenario.SmallLimits with
            {
                ClientBytes = Pick(ref chance, 384 << 10, 512 << 10, 768 << 10),
                RequestsPerConnection = Pick(ref chance, 4, 1000),
                ReadWindowMax = Pick(ref chance, 2, Scenario.SmallLimits.ReadWindowMax),
            },
            Clients = [.. clients.Select(static plan => plan.Number % 3 == 0 ? plan : plan with { Workload = "largeslow" })],
        };
        if (chance.Below(2) == 0)
            return scenario with { Faults = new SwarmFaults(scenario).Draw() };
        var slow = scenario.Clients.Where(static plan => plan.Workload == "largeslow").Select(static plan => $"c{plan.Number}");
        return scenario with { Faults = [Parse($"at 3s pause {string.Join(',', slow)} for 2800ms")] };
    }

    /// <summary>
    /// Tests for stale cached replies: even short replies are cached, and clients delete and create znodes so that new znodes reuse the
    /// tree slots of cached ones. The ordinary random faults also apply.
    /// </summary>
    public static Scenario WithReusedSlots(Scenario scenario)
    {
        scenario = scenario with
        {
            Limits = scenario.Limits with { CachedListBytes = 1 },
            Clients = Crowd(3, Recycler.Name, TimeSpan.FromMilliseconds(150)),
        };
        return scenario with { Faults = new SwarmFaults(scenario).Draw() };
    }

    /// <summary>
    /// Slows down the leader's state machine, so that followers apply and acknowledge writes long before the leader applies them. A read
    /// after a sync must still see these writes.
    /// </summary>
    public static Scenario WithLeaderBehind(Scenario scenario) => WithClients(scenario with
    {
        BatchTime = TimeSpan.FromMilliseconds(4),
        Limits = Scenario.SmallLimits with { RequestsPerConnection = 16 },
        Clients = [.. Crowd(4, Flooder.Name, TimeSpan.FromMilliseconds(200)).Select(static plan => plan with { Operations = 100 })],
        Faults = [Parse("at 2s enable leader for 3s slowApply")],
    }, "syncers", 4);

    /// <summary>
    /// Drops forwarded proposals and their retries, while later proposals arrive. There are few clients, so that one loss does not mask
    /// another.
    /// </summary>
    public static Scenario WithLostForwards(Scenario scenario) => scenario with
    {
        Settings = new() { ElectionTimeout = TimeSpan.FromMilliseconds(150), HeartbeatInterval = TimeSpan.FromMilliseconds(50) },
        Disk = new() { Stalls = 0 },
        Network = new() { Datagrams = true, Floor = TimeSpan.FromMilliseconds(5) },
        Clients = Crowd(3, BatchWriter.Name, TimeSpan.FromMilliseconds(10)),
        Faults = [.. Enumerable.Range(0, 160).Select(n =>
            Parse($"at {2000 + 25 * n + scenario.Choice($"swarm drop {n}").Below(15)}ms drop others -> leader for 10ms forward"))],
    };
}
