using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Adds unusual conditions to generated scenarios: clients that almost time out, members with different settings, and failpoints.
/// </summary>
internal static class SwarmWorlds
{
    /// <summary>
    /// Adds unusual clients, settings and failpoint faults to a scenario whose ordinary faults have already been generated.
    /// </summary>
    public static Scenario Vary(Scenario scenario, FaultBudget? budget)
    {
        var chance = scenario.Choice("swarm worlds");
        if (chance.Below(16) > 0)
            scenario = WithModerateLoad(scenario);
        if (scenario.Settings.RequiredSchemes.Count == 0 && Math.Min(scenario.Limits.Sessions, scenario.Limits.Connections) > 100)
        {
            scenario = WithClients(scenario, LatePinger.Name, Pick(ref chance, 0, 0, 1, 3));
            scenario = WithClients(scenario, Pick(ref chance, TtlRenewer.Name, Intruder.Name), chance.Below(8) == 0 ? 1 : 0);
            if (scenario.Choice("swarm containers").Below(16) == 0)
                scenario = WithClients(scenario, ContainerUser.Name, 1) with
                {
                    Settings = scenario.Settings with { ContainerCheckInterval = TimeSpan.FromMilliseconds(170) },
                };
            if (scenario.Choice("swarm held events") is var pace && pace.Below(4) == 0)
                scenario = WithClients(scenario, "listers", 3) with
                {
                    Limits = scenario.Limits with
                    {
                        PacedListBytes = Pick(ref pace, 1, 40),
                        PacedWatchers = Pick(ref pace, 1, 1, 2),
                        PacedBytesPerSecond = Pick(ref pace, 1, 1, 300),
                    },
                };
        }
        if (chance.Below(3) > 0 && scenario.ChangesMembers)
            scenario = scenario with { Settings = scenario.Settings with { StandaloneEnabled = false } };
        if (chance.Below(5) == 0)
            scenario = WithRollingChange(scenario);
        if (scenario.BatchInputs > 16 && scenario.Choice("swarm slow batches") is var batches && batches.Below(4) == 0)
            scenario = scenario with { BatchTime = scenario.Settings.HeartbeatInterval / Pick(ref batches, 6, 9, 100) };
        var habit = Pick(ref chance, Enum.GetValues<HolderHabit>());
        scenario = scenario with
        {
            Clients = [.. scenario.Clients.Select(plan => LockWorkload.Of(plan.Workload) is not null ? plan with { Habit = habit }
                : plan.Workload == Registrant.Name && plan.Number % 2 == 0 ? plan with { Workload = Registrant.LeavingName } : plan)],
            Network = scenario.Network with { EventBreaks = Pick(ref chance, 0, 0, 0, 200_000) },
            // Sometimes drop the ordinary faults, because rare states take undisturbed time to reach.
            Faults = chance.Below(3) > 0 ? scenario.Faults : [.. scenario.Faults.Where(static fault => fault.Kind == FaultKind.Reconfig)],
        };
        return scenario with { Faults = new SwarmFaults(scenario, budget: budget).DrawIrregular() };
    }

    /// <summary>
    /// In a quarter of the scenarios with locks, kills lock holders and gives lock clients a witness: a process that closes the client's
    /// session once the client has exited.
    /// </summary>
    public static Scenario WithWitnesses(Scenario scenario)
    {
        var chance = scenario.Choice("swarm witnesses");
        if (!scenario.HasQueues || chance.Below(4) > 0)
            return scenario;
        WitnessKind[] kinds = [WitnessKind.Plain, WitnessKind.Plain, .. Enum.GetValues<WitnessKind>()];
        var kills = Enumerable.Range(0, (int)scenario.Storm.TotalSeconds / 2).Select(_ => new Fault
        {
            At = scenario.WarmUp + TimeSpan.FromMilliseconds(chance.Below((int)scenario.Storm.TotalMilliseconds)),
            Duration = TimeSpan.FromMilliseconds(1 + chance.Below(Pick(ref chance, 40, 2000))),
            Kind = FaultKind.Kill,
            Targets = [FaultTarget.Holder],
        });
        return scenario with
        {
            Clients = [.. scenario.Clients.Select(plan =>
                LockWorkload.Of(plan.Workload) is null ? plan : plan with { Witness = Pick(ref chance, kinds) })],
            Faults = [.. scenario.Faults.Concat(kills).OrderBy(static fault => fault.At)],
        };
    }

    /// <summary>In one scenario out of eight, adds a monitoring client that sends four-letter words.</summary>
    public static Scenario WithMonitoring(Scenario scenario) =>
        scenario.Choice("swarm monitoring").Below(8) == 0 ? WithClients(scenario, MonitoringClient.Name, 1) : scenario;

    /// <summary>
    /// Lowers about half of the backpressure limits until ordinary clients hit them. These limits delay work but reject none.
    /// </summary>
    public static Scenario WithSmallBuffers(Scenario scenario)
    {
        var (chance, limits) = (scenario.Choice("swarm small buffers"), scenario.Limits);
        return scenario with
        {
            Limits = limits with
            {
                QueuedRequestBytes = Pick(ref chance, 1, 1000, limits.QueuedRequestBytes),
                RequestsOutstanding = Pick(ref chance, limits.RequestsPerConnection, limits.RequestsOutstanding),
                ReadWindowMax = Pick(ref chance, 2, limits.ReadWindowMax),
                EntriesPerBatch = Pick(ref chance, 2, limits.EntriesPerBatch),
                WorkPerBatch = Pick(ref chance, 20, limits.WorkPerBatch),
                UncommittedBytes = Pick(ref chance, 1000, limits.UncommittedBytes),
                InflightBytes = Pick(ref chance, 1000, limits.InflightBytes),
                ReplicationWindowFloor = Pick(ref chance, 1000, limits.ReplicationWindowFloor),
            },
        };
    }

    /// <summary>
    /// Lengthens the clients' think times. Busy clients use most of the simulation time, and their constant traffic keeps timeouts from
    /// ever firing.
    /// </summary>
    public static Scenario WithModerateLoad(Scenario scenario) => scenario with
    {
        Clients = [.. scenario.Clients.Select(plan => plan.Workload == "sleepers" ? plan : plan with
        {
            ThinkTime = plan.ThinkTime + scenario.Storm / (plan.Workload == "pipeline" ? 10 : plan.Operations > 1000 ? 100 : 200),
        })],
    };

    /// <summary>Adds the given number of clients with the given workload and a 2-second session timeout.</summary>
    public static Scenario WithClients(Scenario scenario, string workload, int count) => scenario with
    {
        Clients =
        [
            .. scenario.Clients,
            .. Enumerable.Range(scenario.Clients.Count + 1, count).Select(number => new ClientPlan
            {
                Number = number, Workload = workload, ThinkTime = TimeSpan.FromMilliseconds(60), SessionTimeout = TimeSpan.FromSeconds(2),
            }),
        ],
    };

    /// <summary>
    /// Simulates a rolling configuration change: each member switches to different settings and limits when it first restarts.
    /// </summary>
    private static Scenario WithRollingChange(Scenario scenario)
    {
        var chance = scenario.Choice("swarm rolling change");
        var (settings, limits) = (DrawSettings(chance.Next()), DrawLimits(chance.Next()));
        if (limits.FrameBytes != scenario.Limits.FrameBytes && scenario.Settings.SuperDigest is not null)
            limits = scenario.Limits;   // Keep the limits, because the special workloads of SwarmClients depend on the maximum frame size.
        // The checkers derive their deadlines from the initial settings, so the new timeouts must not be longer.
        var faster = settings.ElectionTimeout < scenario.Settings.ElectionTimeout ? settings : scenario.Settings;
        return scenario with
        {
            NextSettings = scenario.Settings with
            {
                ElectionTimeout = faster.ElectionTimeout,
                HeartbeatInterval = faster.HeartbeatInterval,
                MaxSessionTimeout = TimeSpan.FromSeconds(Pick(ref chance, 2, 20)),
                SnapshotEveryEntries = settings.SnapshotEveryEntries,
                SnapshotsKept = settings.SnapshotsKept,
                SegmentBytes = settings.SegmentBytes,
            },
            NextLimits = scenario.Limits with
            {
                FrameBytes = limits.FrameBytes,
                LogRingEntries = limits.LogRingEntries,
                LogRingBytes = limits.LogRingBytes,
                PeerFrameBytes = limits.PeerFrameBytes,
                InflightFrames = limits.InflightFrames,
                SnapshotBytesInFlight = limits.SnapshotBytesInFlight,
            },
        };
    }
}
