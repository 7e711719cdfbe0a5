namespace Quorate.Simulation.Actors;

/// <summary>Creates the program that a simulated client runs, from the workload name in its plan.</summary>
internal static class WorkloadFactory
{
    public static IReadOnlyList<string> Workloads { get; } =
    [
        DotnetComputer.Workload,
        "probe", RawClient.Name, Obstructor.Name, Operator.Name, .. Workload.Names, .. Workload.Special, .. LockWorkload.Names,
        Registrant.Name, Evictor.Name, TimeoutNegotiator.Name, SlowReaderClient.Name, ReadOnlyClient.Name,
        .. LockWorkload.Special.Select(static workload => workload.Name), Registrant.SteadyName, Caller.Name, NaiveJob.Name, Writer.Name,
        LatePinger.Name, Flooder.Name, TtlRenewer.Name, Intruder.Name, Registrant.LeavingName, Registrant.ChangingName,
        FleetClient.Provider, FleetClient.Consumer, FleetClient.Waiter, ScriptedClient.Name, Registrant.FailingName, RawClient.HastyName,
        BatchWriter.Name, ContainerUser.Name, TtlNodeOwner.Name, Recycler.Name, MonitoringClient.Name, JavaPoller.Name, Filler.Name,
    ];

    /// <summary>
    /// Creates the program for the given client plan. After a crash, <paramref name="progress"/> lets the new instance resume where the
    /// previous one stopped.
    /// </summary>
    public static IActor Create(ClientPlan plan, IActorPorts ports, World world, WorkloadProgress progress)
    {
        if (LockWorkload.Of(plan.Workload) is { } workload)
            return new ContenderClient(plan, workload, ports, world.LockHistory, SettingsOf(plan, world), world.Actors[plan.Number - 1]);
        return plan.Workload switch
        {
            Registrant.Name or Registrant.SteadyName or Registrant.LeavingName or Registrant.ChangingName or Registrant.FailingName =>
                new Registrant(plan, ports, world.HistoryCheckers.Registry, SettingsOf(plan, world)),
            _ when FleetClient.Runs(plan) => new FleetClient(plan, ports),
            LatePinger.Name => new LatePinger(plan, ports),
            JavaPoller.Name => new JavaPoller(plan, ports),
            Flooder.Name => new Flooder(plan, ports, world),
            BatchWriter.Name => new BatchWriter(plan, ports),
            TtlRenewer.Name => new TtlRenewer(plan, ports),
            ContainerUser.Name => new ContainerUser(plan, ports),
            TtlNodeOwner.Name => new TtlNodeOwner(plan, ports),
            Recycler.Name => new Recycler(plan, ports),
            Filler.Name => new Filler(plan, ports, progress, world.Scenario.Limits.FrameBytes),
            MonitoringClient.Name => new MonitoringClient(plan, ports),
            Intruder.Name => new Intruder(plan, ports, world.HistoryCheckers.Expiry),
            Caller.Name => new Caller(plan, ports, SettingsOf(plan, world), world.Checkers, callee => Call(world, plan.Number, callee)),
            NaiveJob.Name => new NaiveJob(plan, ports, SettingsOf(plan, world), world.LockHistory),
            Writer.Name => new Writer(plan, ports, SettingsOf(plan, world), progress),
            Evictor.Name => new Evictor(plan, ports, world.LockHistory, SettingsOf(plan, world)),
            TimeoutNegotiator.Name => new TimeoutNegotiator(plan, ports),
            SlowReaderClient.Name => new SlowReaderClient(plan, ports, world.Scenario.Limits.RequestsPerConnection),
            ReadOnlyClient.Name => new ReadOnlyClient(plan, ports),
            ScriptedClient.Name => new ScriptedClient(plan, ports, progress, world.Checkers),
            "probe" => new Probe(plan, ports, world.Checkers),
            Obstructor.Name => new Obstructor(plan, ports, SettingsOf(plan, world)),
            RawClient.Name or RawClient.HastyName => new RawClient(plan, ports, world.Scenario, world.Checkers),
            Operator.Name => new Operator(plan, ports, world.ReconfigQueue, world.Checkers),
            _ => new SimClient(ports, Workload.Of(plan), plan.Number, progress, world.Scenario),
        };
    }

    /// <summary>
    /// Creates the witness: the process on a client's machine that closes the client's session once the client has exited.
    /// </summary>
    public static IActor CreateWitness(ClientPlan plan, IActorPorts ports, World world, ActorComputer owner) =>
        new WitnessActor(plan, ports, owner, SettingsOf(plan, world));

    private static ClientSettings SettingsOf(ClientPlan plan, World world) => new()
    {
        Servers = world.MemberIds.Count,
        SessionTimeout = plan.SessionTimeout,
        ClockDrift = world.Scenario.AssumedDrift,
        FrameBytes = world.Scenario.Limits.FrameBytes,
        SetWatchesBytes = 1024,
        MaxOutstandingRequests = plan.MaxOutstandingRequests,
    };

    private static CallOutcome Call(World world, int caller, int callee) =>
        world.Actors[callee - 1] is not { IsUp: true } called || called.PausedUntil > world.Now
            || !world.Network.IsClear(world.Actors[caller - 1].Node, called.Node) ? CallOutcome.Unreachable
        : world.Scenario.Clients[callee - 1].Workload == Registrant.FailingName ? CallOutcome.Failed : CallOutcome.Succeeded;
}
