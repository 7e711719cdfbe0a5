using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>The worlds of the swarm that have a single purpose. Random faults would destroy the state that they need.</summary>
internal static partial class SpecialWorlds
{
    /// <summary>Returns a special world with the members of a scenario without faults. Returns null for most seeds.</summary>
    public static Scenario? Draw(Scenario scenario) => scenario.Choice("swarm special").Below(3000) switch
    {
        _ when scenario.Seed % 32 == 31 => DiscoveryWorld.Draw(scenario),
        _ when scenario.Seed % 32 == 14 => FleetWorld.Draw(scenario),
        _ when scenario.Seed % 32 == 11 => OverloadWorld.Draw(scenario),
        0 => WithShippedLimits(scenario),
        _ when scenario.Members == 1 && scenario.Seed % 32 == 30 => WithRegularPauses(Quiet(scenario)),
        <= 25 => WithFullLog(scenario),
        >= 2985 when scenario.Members <= 3 => WithBusyMembers(Quiet(scenario)),
        >= 2950 when scenario.Members <= 3 => WithQueuedInputs(Quiet(scenario)),
        >= 2300 and < 2400 => Deployments.WithCutovers(scenario),
        >= 2940 and < 2950 => WithManyStarts(Quiet(scenario)),
        _ when scenario.Choice("swarm overloaded").Below(32) == 0 => WithOverload(Quiet(scenario)),
        _ when scenario.Seed % 64 == 56 => WithStopsBetweenSegments(Quiet(scenario)),
        _ when scenario.Members == 1 && scenario.Seed % 32 == 25 =>
            WithGrowth(Quiet(scenario), 2500 + scenario.Choice("swarm growth").Below(600)),
        _ when scenario.Members == 1 && scenario.Seed % 64 == 41 => WithCutWhileJoint(Quiet(scenario)),
        _ when scenario.Seed % 128 is 16 or 32 => WithReusedSlots(scenario),
        _ when scenario.Seed % 64 == 34 => WithLittleMemory(scenario),
        _ when scenario.Seed % 128 == 27 => WithWaitingTurns(Quiet(scenario)),
        _ when scenario.Members < 3 => null,
        _ when scenario.Seed % 32 == 6 => HungDisks.Draw(Quiet(scenario)),
        _ when scenario.Choice("swarm installs").Below(64) == 0 => WithRestartAtInstall(Quiet(scenario)),
        <= 75 => WithRevertedDisk(Quiet(scenario)),
        <= 100 => WithRepairByObserver(Quiet(scenario)),
        <= 115 => WithOnlyHeartbeats(Quiet(scenario)),
        <= 130 => WithTransfersBeforeExpiry(Quiet(scenario)),
        <= 200 => WithLateClientsAndTransfers(scenario),
        <= 240 => WithRepeatedDamage(Quiet(scenario)),
        <= 270 => WithRepairBySnapshot(WithRepairByObserver(Quiet(scenario))),
        <= 300 => WithInterruptedRepair(Quiet(scenario)),
        <= 320 => WithBreaksBetweenEvents(Quiet(scenario)),
        <= 350 => WithAcceptedCopy(Quiet(scenario)),
        <= 380 => WithDamageAfterShrinking(Quiet(scenario)),
        <= 420 => WithDamageAfterGrowing(Quiet(scenario)),
        <= 450 => WithDamageOfFormerLeader(Quiet(scenario)),
        <= 480 => WithSnapshotsUnderListeners(Quiet(scenario)),
        <= 510 => WithInterruptedRemovalOfLeader(Quiet(scenario)),
        >= 2140 and < 2200 => WithSnapshotsUnderDelayedEvents(WithSnapshotsUnderListeners(Quiet(scenario))),
        >= 2400 and < 2410 => Deployments.BusyProcessors(scenario.Seed),
        >= 2410 and < 2430 => Deployments.FarZone(scenario.Seed),
        >= 2895 and < 2920 => WithOnlyVoterAndRival(Quiet(scenario)),
        _ when scenario.Seed % 64 == 20 => WithDamageAtCatchUp(WithRestartAtInstall(Quiet(scenario))),
        _ when scenario.Seed % 64 == 26 => WithLateCopies(Quiet(scenario)),
        _ when scenario.Seed % 64 == 42 => WithSyncsAfterSilence(Quiet(scenario)),
        _ when scenario.Seed % 64 == 48 => WithLeaderBehind(Quiet(scenario)),
        _ when scenario.Seed % 64 == 52 => WithMovesUnderPriorities(Quiet(scenario)),
        _ when scenario.Seed % 64 == 55 => WithLostForwards(Quiet(scenario)),
        _ => null,
    };

    private static List<ClientPlan> Crowd(int count, string workload, TimeSpan thinkTime) =>
        [.. Enumerable.Range(1, count).Select(number => Endless(number, workload, thinkTime, TimeSpan.FromSeconds(8)))];

    /// <summary>Returns a healthy world with a steady writer, whose journals keep all entries.</summary>
    private static Scenario Quiet(Scenario scenario) => new()
    {
        Seed = scenario.Seed,
        Members = scenario.Members,
        Core = scenario.Core,
        Limits = scenario.Limits with { ZxidCounter = uint.MaxValue },
        Disk = scenario.Disk with { Stalls = 0 },
        Clients = [new() { Number = 1, Workload = Writer.Name, ThinkTime = TimeSpan.FromMilliseconds(20) }],
        Storm = TimeSpan.FromSeconds(4),
    };
}
