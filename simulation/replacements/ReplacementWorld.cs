using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>Generates scenarios in which all machines are replaced by empty ones.</summary>
internal static class ReplacementWorld
{
    private const int SecondsPerMachine = 7;

    /// <summary>Derives a scenario from a fault-free one with a single writer.</summary>
    public static Scenario Draw(Scenario quiet)
    {
        var chance = quiet.Choice("swarm replacements");
        var ids = quiet.Ids.ToList();
        var order = new List<ServerId>();
        while (ids.Count > 0)
        {
            order.Add(ids[chance.Below(ids.Count)]);
            ids.Remove(order[^1]);
        }
        var scenario = quiet with
        {
            Core = [],
            Others = OthersState.Well,
            Clients = [quiet.Clients[0] with { ThinkTime = TimeSpan.FromMilliseconds(200) }],
        };
        return chance.Below(3) == 0 ? TooFast(scenario, order, ref chance) : InTurn(scenario, order, ref chance);
    }

    /// <summary>Replaces each machine once or twice, waiting for its client port, while one member at a time is disturbed.</summary>
    private static Scenario InTurn(Scenario scenario, List<ServerId> order, ref RandomStream chance)
    {
        // The second round stands for an image that is rolled out and back.
        List<ServerId> turns = order.Count == 3 && chance.Below(2) == 0 ? [.. order, .. order] : order;
        var storm = SecondsPerMachine * turns.Count;
        List<string> faults = [.. turns.Select(static (id, turn) => $"at {3000 + turn}ms replace {id}")];
        if (chance.Below(2) == 0)
            faults.AddRange(order.Select(static id => $"at 2.5s enable {id} for 400ms evictEntries").Append("at 2.6s snapshot leader"));
        for (var second = 4; second < storm; second += 5 + chance.Below(10))
        {
            var (id, time) = (order[chance.Below(order.Count)], 100 + chance.Below(1500));
            var fault = Pick(
                ref chance, $"kill {id} for {time}ms", $"crash {id} for {time}ms", $"pause {id} for {time}ms", $"restart {id}",
                $"cut {id} | others for {time}ms", "transfer leader");
            faults.Add($"at {1000 * second + chance.Below(1000)}ms {fault}");
        }
        // A pause or a cut can raise the election timeout, and the autopilot needs up to two surveys of two timeouts for each machine.
        var slowestRound = order.Count * (4 * scenario.Settings.ElectionTimeoutMax + TimeSpan.FromSeconds(2));
        var raisesTimeout = faults.Exists(static fault => fault.Contains(" pause ") || fault.Contains(" cut "));
        var length = TimeSpan.FromSeconds(raisesTimeout ? Math.Max(storm, slowestRound.TotalSeconds) : storm);
        return Deployments.WithFaults(scenario with { Storm = length }, faults) with
        {
            Expectations = [new(ScenarioValueText.Name(FaultClass.Wipe), order.Count)],
        };
    }

    /// <summary>
    /// Replaces a majority simultaneously, and then the others. The first replacements may restart when no member is left to remind them
    /// of the cluster. At last, an operator restores a backup.
    /// </summary>
    private static Scenario TooFast(Scenario scenario, List<ServerId> order, ref RandomStream chance)
    {
        var majority = order.Count / 2 + 1;
        var (first, rest) = (string.Join(',', order.Take(majority)), string.Join(',', order.Skip(majority)));
        List<string> faults =
        [
            "at 2.5s backup leader", $"at 4s reimage {first} for {1 + chance.Below(500)}ms", $"at 7s reimage {rest} for 1s",
            $"at 13s restore {order[chance.Below(order.Count)]}",
        ];
        if (chance.Below(3) > 0)
            faults.Add($"at 7.2s crash {first} for {1 + chance.Below(1500)}ms");
        return Deployments.WithFaults(scenario with { Storm = TimeSpan.FromSeconds(14) }, faults);
    }
}
