using static Quorate.Simulation.FaultText;
using static Quorate.Simulation.Swarm;
using static Quorate.Simulation.SwarmWorlds;

namespace Quorate.Simulation;

/// <summary>The worlds of the swarm that have a single purpose. Random faults would destroy the state that they need.</summary>
internal static class SpecialWorlds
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
        >= 2950 when scenario.Members <= 3 => WithBacklog(Quiet(scenario)),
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
        >= 2140 and < 2200 => WithSnapshotsUnderHeldEvents(WithSnapshotsUnderListeners(Quiet(scenario))),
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

    /// <summary>
    /// Returns a world with the limits that ship, and with more outstanding writes than the log holds. Leadership changes while it is full.
    /// </summary>
    private static Scenario WithShippedLimits(Scenario scenario)
    {
        const int Flooders = 72;
        var chance = scenario.Choice("swarm flood");
        // The window is as wide as after a time with fast disks.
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
    private static Scenario WithFullLog(Scenario scenario)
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

    /// <summary>Ends terms while all queues are full, so often that former leaders lead again. No client may be left waiting.</summary>
    private static Scenario WithOverload(Scenario scenario)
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

    /// <summary>Makes the members late for every batch. The session of a client that stops must expire in time all the same.</summary>
    private static Scenario WithBusyMembers(Scenario scenario)
    {
        var readers = 6 * scenario.Members;
        return WithClients(scenario with
        {
            Storm = TimeSpan.FromSeconds(18),
            Settings = new() { ElectionTimeout = TimeSpan.FromMilliseconds(300), MinSessionTimeout = TimeSpan.FromSeconds(2) },
            BatchTime = TimeSpan.FromMilliseconds(25),
            Limits = scenario.Limits with { AnswerBytesPerBatch = 1 },
            Clients = Crowd(readers, "readers", TimeSpan.FromMilliseconds(1)),
            Faults = [Parse($"at 2.5s pause c{readers + 1} for 18s")],
        }, LatePinger.Name, 3);
    }

    /// <summary>Pauses a member again and again. The sessions of a silent client and of a held one that stops must expire.</summary>
    private static Scenario WithRegularPauses(Scenario scenario) => WithClients(WithClients(scenario with
    {
        Storm = TimeSpan.FromSeconds(40),
        Settings = new() { MinSessionTimeout = TimeSpan.FromSeconds(2), MaxSessionTimeout = TimeSpan.FromSeconds(2) },
        Limits = scenario.Limits with { RequestsPerConnection = 50 },
        Clients = [],
        Faults = [Parse("at 3s pause c1 for 40s"), .. Enumerable.Range(6, 80).Select(n => Parse($"at {500 * n}ms pause 1 for 300ms"))],
    }, SlowReaderClient.Name, 1), Intruder.Name, 1);

    /// <summary>Lets bursts of requests queue up in punctual members. A session whose ping waits behind them must not expire.</summary>
    private static Scenario WithBacklog(Scenario scenario) => WithClients(scenario with
    {
        Storm = TimeSpan.FromSeconds(12),
        BatchTime = TimeSpan.FromMilliseconds(2),
        BatchInputs = 1,
        Clients = Crowd(4, "pipeline", TimeSpan.FromMilliseconds(100)),
    }, LatePinger.Name, 12);

    /// <summary>Lets connections wait several batches for a turn. A session whose ping waits for its turn must not expire.</summary>
    /// <remarks>The load comes and goes, because a steady delay of all pings would endanger no session.</remarks>
    private static Scenario WithWaitingTurns(Scenario scenario)
    {
        var readers = Crowd(16 * scenario.Members, "readers", TimeSpan.FromMilliseconds(60));
        return WithClients(scenario with
        {
            Storm = TimeSpan.FromSeconds(8),
            Settings = new() { MinSessionTimeout = TimeSpan.FromSeconds(2) },
            BatchTime = TimeSpan.FromMilliseconds(6),
            Limits = scenario.Limits with { FramesPerBatch = 1 + scenario.Choice("swarm turns").Below(3) },
            Clients = readers,
            Faults = [Parse($"at 3s pause {string.Join(',', readers.Select(static it => $"c{it.Number}"))} for 800ms every 1300ms")],
        }, LatePinger.Name, 12 * scenario.Members);
    }

    /// <summary>Lets slow and fast clients read large znodes from members with little memory.</summary>
    /// <remarks>Half of these worlds have the ordinary faults. In the others, slow clients pause until the host closes them.</remarks>
    private static Scenario WithLittleMemory(Scenario scenario)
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

    /// <summary>Caches even short replies, and lets new znodes take the slots of those that were read, among the ordinary faults.</summary>
    private static Scenario WithReusedSlots(Scenario scenario)
    {
        scenario = scenario with
        {
            Limits = scenario.Limits with { CachedListBytes = 1 },
            Clients = Crowd(3, Recycler.Name, TimeSpan.FromMilliseconds(150)),
        };
        return scenario with { Faults = new SwarmFaults(scenario).Draw() };
    }

    /// <summary>Lets an operator move the leadership among members with priorities. Many moves outlast a probation.</summary>
    private static Scenario WithMovesUnderPriorities(Scenario scenario)
    {
        const int StormMilliseconds = 20_000;
        var chance = scenario.Choice("swarm moves");
        var faults = new List<Fault>();
        for (var at = 0; at < StormMilliseconds; at += 1 + chance.Below(Pick(ref chance, 20, 5000, 5000, 5000)))
        {
            var move = $"ask {Pick(ref chance, "leader", "follower")} moveLeadership {chance.Below(scenario.Members + 1)}";
            var other = Pick(ref chance, "transfer leader", "restart leader", "kill follower for 400ms", "cut leader | others for 400ms");
            faults.Add(Parse($"at {(int)scenario.WarmUp.TotalMilliseconds + at}ms {Pick(ref chance, move, move, other)}"));
        }
        return scenario with
        {
            Storm = TimeSpan.FromMilliseconds(StormMilliseconds),
            Settings = new() { ElectionTimeout = TimeSpan.FromMilliseconds(150), HeartbeatInterval = TimeSpan.FromMilliseconds(50) },
            Priorities = [.. scenario.Ids.Select(id => id.Value + chance.Below(2))],
            Clients = Crowd(2, "mixed", TimeSpan.FromMilliseconds(200)),
            Faults = faults,
        };
    }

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

    /// <summary>Resets a disk to an older copy. The other members know what it held, so its server must stop.</summary>
    private static Scenario WithRevertedDisk(Scenario scenario) => scenario with
    {
        Faults = [Parse($"at 3s revert {scenario.Ids.Except(scenario.Core).First()} for 2s")],
        Expectations = [new(ScenarioValueText.Name(RunEvent.Failures), 1)],
    };

    /// <summary>
    /// Resets a disk to a copy from before its last start, when the other members have restarted and cannot refuse it. They have all
    /// writes, and their restarts in turn send clients to the member before and after.
    /// </summary>
    private static Scenario WithAcceptedCopy(Scenario scenario) => WithClients(scenario with
    {
        Members = 3,
        Observers = 0,
        Core = [new(1), new(2)],
        Storm = TimeSpan.FromSeconds(13),
        Faults =
        [
            Parse("at 2.5s revert 3 for 6.5s"), Parse("at 3s kill 3 for 200ms"),
            Parse("at 4.5s kill 1 for 200ms"), Parse("at 5.5s kill 2 for 200ms"),
            Parse("at 7s kill 3 for 2.5s"), Parse("at 8s kill 1 for 500ms"), Parse("at 8s kill 2 for 500ms"),
            Parse("at 11.5s kill 1 for 200ms"), Parse("at 12.5s kill 2 for 200ms"),
        ],
    }, Writer.Name, 3);

    /// <summary>
    /// Leaves a damaged voter, a voter that is behind, and an observer. No voter can be elected until the observer has repaired the first.
    /// </summary>
    private static Scenario WithRepairByObserver(Scenario scenario) => scenario with
    {
        Members = 3,
        Observers = 1,
        Core = [new(1), new(2), new(4)],
        Others = OthersState.Down,
        Faults =
        [
            Parse($"at 3s enable 4 for {1 + scenario.Seed % 2 * 3000}ms evictEntries"),
            Parse("at 3s rot 1 journal"), Parse("at 3.1s kill 2 for 4s"),
            Parse("at 6.5s pause c1 for 1s"), Parse("at 6.9s kill 1,3 for 1s"),
        ],
    };

    /// <summary>Lets the observer delete its journal, so that it has the lost entries only in its snapshot.</summary>
    private static Scenario WithRepairBySnapshot(Scenario scenario) => scenario with
    {
        Settings = scenario.Settings with { SnapshotsKept = 1, SegmentBytes = 8192 },
        Faults = [Parse("at 2.5s enable 4 for 5s evictEntries"), .. scenario.Faults, Parse("at 6.6s snapshot 4")],
    };

    /// <summary>Damages a member that is cut off, and again before it is repaired. The same leader must send it entries twice.</summary>
    private static Scenario WithRepeatedDamage(Scenario scenario) => scenario with
    {
        Core = [],
        Limits = scenario.Limits with { InflightFrames = 1 },
        Faults =
        [
            Parse("at 4s cut 1 | others for 2s"), Parse("at 4s enable others for 3s splitAppend"),
            .. Enumerable.Range(1, 3).SelectMany(static turn =>
                (Fault[])[Parse($"at {4000 + 400 * turn}ms rot 1 journal"), Parse($"at {4001 + 400 * turn}ms kill 1 for 1ms")]),
        ],
    };

    /// <summary>Cuts the power during the first write of a repair. The damaged member is then needed for a majority.</summary>
    private static Scenario WithInterruptedRepair(Scenario scenario) => scenario with
    {
        Members = 3,
        Observers = 0,
        Core = [new(1), new(2)],
        Others = OthersState.Down,
        Faults =
        [
            Parse("at 3s rot 1 journal"), Parse("at 3.5s cut 1 | others for 1s"), Parse("at 3.5s kill 1 for 100ms"),
            Parse("at 4.4s crash 1 for 3s tear before journal"),
        ],
    };

    /// <summary>
    /// Leaves a single voter, and damages its only snapshot, which is older or newer than the change. It must refuse to start until the
    /// operator restores a copy of its disk.
    /// </summary>
    private static Scenario WithDamageAfterShrinking(Scenario scenario)
    {
        var chance = scenario.Choice("swarm shrinking");
        return WithSingleVoter(
            scenario, $"at {Pick(ref chance, "2.4s", "6s")} snapshot 1",
            "at 7s crash 1 for 100ms keep", "at 7.01s revert 1 for 1s", "at 7.02s rot 1 snapshot");
    }

    /// <summary>
    /// Lets a single voter grow to an ensemble, and damages its snapshot or its journal. The others must repair it, also after a second
    /// start.
    /// </summary>
    private static Scenario WithDamageAfterGrowing(Scenario scenario)
    {
        var chance = scenario.Choice("swarm growing");
        return WithSingleVoter(
            scenario, "at 5s reconfig 2,3 add", $"at {Pick(ref chance, "3.5s", "4.9s", "6.5s")} snapshot 1",
            $"at 7s rot 1 {Pick(ref chance, "journal", "snapshot")}", "at 7.01s kill 1 for 100ms",
            $"at 7.02s cut 1 | others for {Pick(ref chance, "10ms", "1s")}", "at 7.5s kill 1 for 100ms");
    }

    /// <summary>Cuts off the leader of two before it appends its own removal. Only that member can be elected afterwards.</summary>
    private static Scenario WithInterruptedRemovalOfLeader(Scenario scenario) => WithOperator(scenario) with
    {
        Members = 2,
        Spares = 0,
        Settings = scenario.Settings with { StandaloneEnabled = false, ReconfigEnabled = true },
        Network = new() { Datagrams = true },
        Faults = [Parse("at 2.5s enable 1,2 for 1s stayJoint"), Parse("at 2.6s reconfig leader remove"), Parse("at 3.4s cut 1 | 2 for 2s")],
    };

    /// <summary>
    /// Leaves a follower as the only voter, and loses its answers, so that the change is not committed. It is too far behind in applying
    /// to elect itself. Another member asks for its vote, before or after a restart in which it takes the change for committed.
    /// </summary>
    private static Scenario WithOnlyVoterAndRival(Scenario scenario)
    {
        var chance = scenario.Choice("swarm only voter");
        return WithInterruptedRemovalOfLeader(scenario with { Clients = Crowd(16, Writer.Name, TimeSpan.FromMilliseconds(10)) }) with
        {
            Members = 3,
            Limits = Scenario.SmallLimits,
            Disk = new() { Stalls = 0 },
            BatchTime = TimeSpan.FromMilliseconds(8),
            WarmUp = TimeSpan.FromSeconds(1),
            Faults =
            [
                Parse("at 1s enable follower for 3s slowApply"), Parse("at 2.5s enable others for 500ms stayJoint"),
                Parse("at 2.6s reconfig follower only"), Parse("at 2.95s cut follower -> others for 1s"),
                Parse("at 3.2s enable others for 1s campaignNow"), Parse($"at {3200 + chance.Below(600)}ms kill follower for 10ms"),
            ],
        };
    }

    /// <summary>Starts a member so often that only a snapshot keeps the number of its segments bounded. No other snapshot is due.</summary>
    private static Scenario WithManyStarts(Scenario scenario) => scenario with
    {
        Members = 1,
        Core = [],
        Disk = new() { Stalls = 0 },
        Storm = TimeSpan.FromSeconds(9),
        Faults = [.. Enumerable.Range(0, 40).Select(static turn => Parse($"at {3000 + 200 * turn}ms kill 1 for 10ms"))],
        Expectations = [new(ScenarioValueText.Name(RunEvent.SnapshotsWritten), 1)],
    };

    /// <summary>Removes all voters but the first, which keeps a single snapshot, and adds further faults.</summary>
    private static Scenario WithSingleVoter(Scenario scenario, params string[] faults) => WithOperator(scenario) with
    {
        Members = 3,
        Core = [new(2), new(3)],
        Settings = scenario.Settings with { StandaloneEnabled = false, SnapshotsKept = 1, ReconfigEnabled = true },
        Storm = TimeSpan.FromSeconds(7),
        Faults = [.. faults.Append("at 2.5s reconfig 1 only").Select(Parse).OrderBy(static fault => fault.At)],
    };

    /// <summary>Damages a cut-off leader with entries that no other member has. A later term without them repairs it.</summary>
    private static Scenario WithDamageOfFormerLeader(Scenario scenario) => WithClients(scenario with
    {
        Core = [],
        Storm = TimeSpan.FromSeconds(6),
        Faults = [Parse("at 4s cut leader | others for 2s"), Parse("at 5.9s rot former journal"), Parse("at 5.91s kill former for 10ms")],
    }, Writer.Name, 4);

    /// <summary>Breaks connections after half of all watch events. A client then often has only some of the events of a write.</summary>
    private static Scenario WithBreaksBetweenEvents(Scenario scenario) =>
        WithClients(WithClients(scenario with { Network = new() { EventBreaks = 500_000 } }, "watchers", 4), "sleepers", 2);

    /// <summary>Cuts off each member for long enough to need a snapshot, and too briefly to lose its idle clients.</summary>
    private static Scenario WithSnapshotsUnderListeners(Scenario scenario) => scenario with
    {
        Storm = TimeSpan.FromSeconds(6),
        Settings = scenario.Settings with { SnapshotEveryEntries = 3, SnapshotsKept = 1, SegmentBytes = 4096 },
        Limits = scenario.Limits with { LogRingEntries = 16 },
        Clients =
        [
            .. Crowd(9, "sleepers", TimeSpan.FromMilliseconds(20))
                .Select(static plan => plan.Number > 3 ? plan : plan with { Workload = "watchers" }),
        ],
        Faults = [.. Enumerable.Range(1, 3).Select(static id => Parse($"at {1500 + id * 1500}ms cut {id} | others for 1s"))],
    };

    /// <summary>Restarts a member while it replaces its journal by a snapshot, or before it has begun the next journal.</summary>
    private static Scenario WithRestartAtInstall(Scenario scenario) => scenario with
    {
        Settings = scenario.Settings with { SnapshotsKept = 1, SegmentBytes = 4096 },
        Limits = scenario.Limits with { LogRingEntries = 16 },
        Faults = [Parse("at 2s kill follower for 1s"), Parse("at 2.8s snapshot others"),
            Parse($"at 3s crash others for 9ms on {(scenario.Seed % 3 == 0 ? "snapshotReceived" : "snapshotInstalled")}")],
    };

    /// <summary>Damages the snapshot that a leader must send, or that of a follower which then crashes during its repair.</summary>
    private static Scenario WithDamageAtCatchUp(Scenario scenario)
    {
        string[] faults = scenario.Seed / 64 % 2 == 0
            ? ["at 2s pause c1 for 400ms", "at 2.1s enable 3 for 300ms campaignNow", "at 2.5s kill 1 for 1.5s",
                "at 3.5s snapshot others", "at 3.9s rot 3 snapshot"]
            : ["at 2s enable others for 3s evictEntries", "at 2.5s snapshot others", "at 3.5s rot 3 snapshot",
                "at 3.5s kill 3 for 9ms", "at 3.5s crash 3 for 9ms on snapshotInstalled"];
        return scenario with { Members = 3, Core = [new(1), new(2)], Faults = [.. faults.Select(Parse)] };
    }

    /// <summary>Stops members before they flush batches that span segments. A kill leaves these batches in the page cache.</summary>
    private static Scenario WithStopsBetweenSegments(Scenario scenario) => scenario with
    {
        Settings = new() { SegmentBytes = 4096 },
        Disk = new() { Flush = TimeSpan.FromMilliseconds(5), Stalls = 0 },
        Clients = Crowd(4, Writer.Name, TimeSpan.FromMilliseconds(20)),
        Faults = [.. Enumerable.Range(4, 8).Select(static n =>
            Parse($"at {500 * n}ms {(n % 3 == 0 ? "crash" : "kill")} others for 9ms before journal"))],
    };

    /// <summary>Makes a follower forward writes again that are in the log. The copies arrive when their sessions are silent.</summary>
    private static Scenario WithLateCopies(Scenario scenario) => WithClients(scenario with
    {
        Settings = new() { MinSessionTimeout = TimeSpan.FromSeconds(2) },
        Network = new() { Datagrams = true },
        Faults = [Parse("at 3s drop leader -> follower for 1.5s append"), Parse("at 3.1s hold follower -> leader for 1.4s forward"),
            Parse("at 3.1s pause clients for 1.6s")],
    }, Writer.Name, 6);

    /// <summary>Lets silent sessions send syncs, while the leader often has no room for the entry that ends a silence.</summary>
    private static Scenario WithSyncsAfterSilence(Scenario scenario) => scenario with
    {
        Settings = new() { MinSessionTimeout = TimeSpan.FromSeconds(2) },
        Disk = new() { Flush = TimeSpan.FromMilliseconds(10), Stalls = 0 },
        Clients = [.. scenario.Clients, .. Enumerable.Range(2, 9).Select(static number => new ClientPlan
        {
            Number = number, Workload = ScriptedClient.Name, Script = [.. Enumerable.Repeat(ScriptedRequest.Parse(["2s", "sync", "/"]), 3)],
            ThinkTime = TimeSpan.FromMilliseconds(1050 + 17 * number), SessionTimeout = TimeSpan.FromSeconds(2),
        })],
        Faults = [Parse("at 2s enable others for 3s upkeepFull")],
    };

    /// <summary>Lets a single server grow. During or after the change it is cut off with an entry of its own, and restarts.</summary>
    private static Scenario WithGrowth(Scenario scenario, int cutAt) => WithOperator(scenario) with
    {
        Spares = 2,
        Faults = [Parse("at 2.5s reconfig 2,3 add"), Parse($"at {cutAt}ms cut 1 | others for 1.5s"),
            Parse($"at {cutAt + 200}ms {(cutAt % 2 == 0 ? "kill" : "crash")} 1 for 100ms")],
    };

    /// <summary>Cuts off a single server in a joint membership. It is the majority of the old voters, and must confirm no sync.</summary>
    private static Scenario WithCutWhileJoint(Scenario scenario) => WithClients(WithOperator(scenario) with
    {
        Spares = 2,
        Faults = [Parse("at 2.4s enable 1 for 2s stayJoint"), Parse("at 2.5s reconfig 2,3 add"), Parse("at 3.5s cut 1 | others for 1.5s")],
    }, "syncers", 4);

    /// <summary>Lets the followers apply and answer writes long before their leader does. A sync must still show these writes.</summary>
    private static Scenario WithLeaderBehind(Scenario scenario) => WithClients(scenario with
    {
        BatchTime = TimeSpan.FromMilliseconds(4),
        Limits = Scenario.SmallLimits with { RequestsPerConnection = 16 },
        Clients = [.. Crowd(4, Flooder.Name, TimeSpan.FromMilliseconds(200)).Select(static plan => plan with { Operations = 100 })],
        Faults = [Parse("at 2s enable leader for 3s slowApply")],
    }, "syncers", 4);

    /// <summary>Loses forwarded proposals and their copies, while later ones arrive. With few clients, no later loss hides one.</summary>
    private static Scenario WithLostForwards(Scenario scenario) => scenario with
    {
        Settings = new() { ElectionTimeout = TimeSpan.FromMilliseconds(150), HeartbeatInterval = TimeSpan.FromMilliseconds(50) },
        Disk = new() { Stalls = 0 },
        Network = new() { Datagrams = true, Floor = TimeSpan.FromMilliseconds(5) },
        Clients = Crowd(3, BatchWriter.Name, TimeSpan.FromMilliseconds(10)),
        Faults = [.. Enumerable.Range(0, 160).Select(n =>
            Parse($"at {2000 + 25 * n + scenario.Choice($"swarm drop {n}").Below(15)}ms drop others -> leader for 10ms forward"))],
    };

    /// <summary>Cuts off members so briefly that they still hold events when their snapshot arrives.</summary>
    private static Scenario WithSnapshotsUnderHeldEvents(Scenario scenario) => scenario with
    {
        Network = new() { Datagrams = true },
        Limits = scenario.Limits with { PacedListBytes = 1, PacedWatchers = 1, PacedBytesPerSecond = 1 },
        Clients = [.. Crowd(24, "listers", TimeSpan.FromMilliseconds(150))
            .Select(static plan => plan.Number > 3 ? plan : plan with { Workload = "watchers", ThinkTime = TimeSpan.FromMilliseconds(8) })],
        Faults = [.. Enumerable.Range(0, 9).Select(static i => Parse($"at {2200 + i * 650}ms cut {1 + i % 3} | others for 250ms"))],
    };

    /// <summary>Drops the entries of a leader, and not its heartbeats, for much longer than it may lead like that (S-25).</summary>
    private static Scenario WithOnlyHeartbeats(Scenario scenario) => scenario with
    {
        Storm = TimeSpan.FromSeconds(8),
        Network = new() { Datagrams = true },
        Faults = [Parse("at 3s drop leader -> others for 8s append")],
    };

    /// <summary>Moves leadership each time before a dead session can time out. The session must expire all the same (S-73).</summary>
    private static Scenario WithTransfersBeforeExpiry(Scenario scenario) => WithClients(scenario with
    {
        Storm = TimeSpan.FromSeconds(40),
        Clients = [],
        Faults = [.. Enumerable.Range(0, 12).Select(static turn => Parse($"at {3400 + turn * 3400}ms transfer leader"))],
    }, Intruder.Name, 1);

    /// <summary>Moves leadership often, while many clients are at the edge of their timeouts.</summary>
    private static Scenario WithLateClientsAndTransfers(Scenario scenario)
    {
        var chance = scenario.Choice("swarm late clients");
        return WithClients(scenario with
        {
            Storm = TimeSpan.FromSeconds(12),
            Clients = [new() { Number = 1, Workload = TimeoutNegotiator.Name }, new() { Number = 2, Workload = TimeoutNegotiator.Name }],
            Faults =
            [
                .. Enumerable.Range(1, 8).Select(turn => Parse(
                    $"at {500 + turn * 1500}ms {Pick(ref chance, "transfer leader", "cut leader | others for 1s", "pause leader for 1s")} "
                    + $"on {Pick(ref chance, "silenceAppended", "silenceEnded", "expiryAppended")}")),
            ],
        }, LatePinger.Name, 8);
    }
}
