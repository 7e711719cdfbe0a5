using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Randomizes how a scenario's cluster is deployed and operated: CPU speed, availability zones, rolling upgrades and restores.
/// </summary>
internal static class Deployments
{
    /// <summary>Adds deployment variations to a scenario whose faults have already been drawn.</summary>
    public static Scenario Vary(Scenario scenario) =>
        HungDisks.Vary(WithUpgrade(WithTimeForHandshakes(WithZones(WithSlowProcessors(scenario)))));

    /// <summary>
    /// Returns a scenario in which writers keep slow CPUs busy. The cluster must sustain its throughput without a leader change.
    /// </summary>
    public static Scenario BusyProcessors(Scenario plain) => ScenarioText.Parse($"""
        seed {plain.Seed}
        process slowdown=30
        {string.Join('\n', Enumerable.Range(1, 12).Select(static number => $"client {number} workload=writer think=2ms"))}
        warm-up 1s
        storm 3s
        expect setData 3000
        expect elections 1..1
        """);

    /// <summary>
    /// Returns a scenario in which a writer reaches only the distant member, while the two nearby members form a busy quorum without that
    /// member.
    /// </summary>
    public static Scenario FarZone(Scenario plain) => ScenarioText.Parse($"""
        seed {plain.Seed}
        limits inflightFrames=4
        zones 1,1,2
        link 1 2 floor=30ms
        client 1 workload=syncers think=4ms operations=100000
        client 2 workload=writer zone=2
        warm-up 1s
        storm 8s
        at 0s cut c1 | 3 for 9s
        at 0s cut c2 | 1,2 for 9s
        expect setData 12
        """);

    /// <summary>
    /// Adds cutovers (restores or imports): either one amid the usual random faults, or two without those faults. Consecutive cutovers
    /// assume that few elections happen between them.
    /// </summary>
    public static Scenario WithCutovers(Scenario scenario)
    {
        var chance = scenario.Choice("swarm cutovers");
        var isTwice = chance.Below(2) == 0;
        scenario = SwarmWorlds.WithModerateLoad(SwarmWorlds.WithClients(scenario, Pick(ref chance, "locker", "contender"), 2) with
        {
            Core = [],
            Others = OthersState.Well,
            Storm = TimeSpan.FromSeconds(isTwice ? 22 : 14),
            Limits = scenario.Limits with { ZxidCounter = uint.MaxValue },
            Network = isTwice ? new() : scenario.Network,
            Disk = isTwice ? new() : scenario.Disk,
        });
        scenario = scenario with
        {
            Clients = [.. scenario.Clients.Select(static plan => plan.Workload == "probe" ? plan with { Workload = "watchers" } : plan)],
            Faults = isTwice ? [] : [.. new SwarmFaults(scenario).Draw().Where(static it => !it.IsCorruption && it.Kind != FaultKind.Jump)],
        };
        // A restore waits for maxSessionTimeout, and the new cluster must start while the clients are still active.
        var longest = scenario.Clients.Select(static plan => plan.SessionTimeout).Append(scenario.Settings.MinSessionTimeout).Max();
        scenario = scenario with { Settings = scenario.Settings with { MaxSessionTimeout = longest } };
        string[] faults = ["at 2.5s backup leader", "at 3s kill leader for 200ms", Cutover(4000), Cutover(16_000)];
        return WithFaults(scenario, isTwice ? faults : faults[..^1]);

        string Cutover(int at) =>
            $"at {at + chance.Below(1500)}ms {Pick(ref chance, "restore", "restore", "import")} {1 + chance.Below(scenario.Members)}";
    }

    /// <summary>
    /// In one of five scenarios, slows the members' CPUs so much that the batch time, summed over all servers, is up to a fifth of the
    /// heartbeat interval.
    /// </summary>
    private static Scenario WithSlowProcessors(Scenario scenario)
    {
        var chance = scenario.Choice("swarm processors");
        var round = (scenario.BatchTime + scenario.SendTime).Ticks * scenario.Servers * Pick(ref chance, 5, 10, 40);
        var slowdown = Math.Min(scenario.Settings.HeartbeatInterval.Ticks / round, SlowdownThatPingsAllow(scenario));
        return chance.Below(5) > 0 ? scenario : scenario with { Slowdown = (int)Math.Max(1, slowdown), BatchInputs = 256 };
    }

    /// <summary>Returns the largest CPU slowdown factor at which a member can still answer all clients' pings in time.</summary>
    /// <remarks>
    /// A pong is due within a third of the session timeout. A ping waits for two batches, the one in progress and its own, each of which
    /// may answer all clients. The second factor of two allows for new connections using half of the CPU.
    /// </remarks>
    private static long SlowdownThatPingsAllow(Scenario scenario)
    {
        var batch = scenario.BatchTime + (scenario.InputTime + scenario.SendTime) * scenario.Clients.Count;
        var timeout = scenario.Clients.Select(static plan => plan.SessionTimeout).DefaultIfEmpty(TimeSpan.MaxValue).Min();
        return timeout.Ticks / 3 / (2 * 2 * batch.Ticks);
    }

    /// <summary>
    /// Caps the scenario's batch time, so that a session handshake can complete before the client gives up and tries the next member.
    /// </summary>
    /// <remarks>
    /// A handshake must commit a log entry, so it takes four hops: from the client through the leader to a follower, and back. It may wait
    /// for a running batch each time it reaches a member, and the follower takes three more batches to make the entry durable.
    /// </remarks>
    private static Scenario WithTimeForHandshakes(Scenario scenario)
    {
        const int Hops = 4, Batches = 6;
        var sessionTimeout = scenario.Clients.Min(static plan => plan.SessionTimeout);
        var timeout = ProtocolSession.CalmReplyTimeout(sessionTimeout, scenario.Servers);
        var hop = scenario.Links.Select(static link => link.Plan).Append(scenario.Network).Max(static plan => plan.Floor + plan.Tail);
        var timeForBatches = timeout - Hops * hop - scenario.Disk.Flush - scenario.Disk.Tail;
        var batchTimeMax = timeForBatches / (Batches * scenario.Slowdown);
        return scenario.BatchTime <= batchTimeMax ? scenario : scenario with { BatchTime = batchTimeMax };
    }

    /// <summary>
    /// In one of five scenarios, spreads the machines over availability zones, and adds zone-wide power failures, partitions and slow DNS
    /// lookups.
    /// </summary>
    private static Scenario WithZones(Scenario scenario)
    {
        var chance = scenario.Choice("swarm zones");
        if (chance.Below(5) > 0)
            return scenario;
        var zones = 2 + chance.Below(2);
        var faults = Enumerable.Range(0, chance.Below(4)).Select(_ => $"at {During(scenario, ref chance)}ms " + Pick(
            ref chance, "crash Z", "cut Z | others,clients", "cut Z -> others,clients", $"lookup Z by {chance.Below(3000)}ms",
            $"lookup others,clients by {chance.Below(3000)}ms").Replace("Z", $"z{1 + chance.Below(zones)}", StringComparison.Ordinal)
            + $" for {1 + chance.Below(4000)}ms");
        return WithFaults(scenario, faults) with
        {
            Zones = [.. scenario.Ids.Select(_ => 1 + chance.Below(zones))],
            Clients = [.. scenario.Clients.Select(plan => plan with { Zone = 1 + chance.Below(zones) })],
            Links = [.. Enumerable.Range(1, zones == 2 ? 1 : 3).Select(zone => new ZoneLink(zone, zone % zones + 1, scenario.Network with
            {
                Floor = TimeSpan.FromMilliseconds(Pick(ref chance, 1, 5, 30)),
                BytesPerSecond = Pick(ref chance, 2_000_000, 100_000_000),
            }))],
        };
    }

    /// <summary>
    /// Adds a rolling upgrade from the previous release. An operator keeps trying to commit the upgrade while members are upgraded, rolled
    /// back and crashed.
    /// </summary>
    private static Scenario WithUpgrade(Scenario scenario)
    {
        var chance = scenario.Choice("swarm upgrade");
        // The number of spare servers that run the newest release from the start, and so are not downgraded initially.
        var newSpares = scenario.Choice("swarm new spares").Below(6) == 0 ? scenario.Spares : 0;
        if (chance.Below(8) > 0 && newSpares == 0)
            return scenario;
        var faults = scenario.Ids.SkipLast(newSpares).Select(id => $"at 0s downgrade {id} for {During(scenario, ref chance)}ms").ToList();
        scenario = scenario with { Storm = scenario.Storm + TimeSpan.FromSeconds(5) };
        for (var at = During(scenario, ref chance) / 2; at < (scenario.WarmUp + scenario.Storm).TotalMilliseconds; at += 1500)
        {
            var one = 1 + chance.Below(scenario.Servers);
            faults.Add($"at {at}ms commit {1 + chance.Below(scenario.Members)} for 200ms");
            faults.Add($"at {at + 100 + chance.Below(120)}ms " + Pick(
                ref chance, $"clog others -> {one} for 300ms", $"slow {one} for 500ms x100", $"crash {one} for 100ms before superblock",
                $"kill {one} for 100ms after superblock"));
            if (chance.Below(3) == 0)
                faults.Add($"at {at + 190 + chance.Below(40)}ms downgrade {one} for 1s");
        }
        return WithFaults(scenario, faults);
    }

    /// <summary>Returns a random time within the scenario's storm phase, in milliseconds since the start of the run.</summary>
    public static int During(Scenario scenario, ref RandomStream chance) =>
        (int)scenario.WarmUp.TotalMilliseconds + chance.Below((int)scenario.Storm.TotalMilliseconds);

    public static Scenario WithFaults(Scenario scenario, IEnumerable<string> lines) =>
        scenario with { Faults = [.. scenario.Faults.Concat(lines.Select(FaultText.Parse)).OrderBy(static fault => fault.At)] };
}
