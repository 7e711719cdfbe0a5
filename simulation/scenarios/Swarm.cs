namespace Quorate.Simulation;

/// <summary>
/// Expands a seed to a scenario: members, settings, clients and faults. Each seed omits about half of the kinds of faults, so that each
/// kind also occurs without others that might hide its effect.
/// </summary>
/// <remarks>
/// Each random choice uses its own named stream, so adding a choice does not change the others. Never base a choice on the seed modulo a
/// number: two such choices can be correlated so that some combinations never occur, and a campaign shard that runs every k-th seed would
/// see only some of the outcomes.
/// </remarks>
internal static class Swarm
{
    /// <summary>
    /// Generates the scenario for the given seed, which also selects the world (the scenario family). To force a particular world, use
    /// <see cref="WorldKind.Expand"/>.
    /// </summary>
    /// <param name="seed">The seed. Any number is valid.</param>
    /// <param name="members">The number of voters, or null to let the seed decide.</param>
    public static Scenario Expand(ulong seed, int? members = null) => WorldKinds.Of(seed, members).Expand(seed, members);

    /// <summary>
    /// Returns whether a campaign runs the given seed twice and compares the digests, to check determinism. This is true for one seed in
    /// 16.
    /// </summary>
    public static bool RunsTwice(ulong seed) => new RandomStream(seed, "second run").Below(16) == 0;

    /// <summary>
    /// Generates a general-purpose scenario. It has either an unlimited number of faults, or a limited number combined with a fault-free
    /// lull and extra writers.
    /// </summary>
    public static Scenario DrawOrdinaryWorld(Scenario plain)
    {
        var budget = FaultBudget.Draw(plain);
        var scenario = SwarmWorlds.WithMonitoring(DrawOrdinary(plain, budget));
        return budget is null ? scenario : SwarmData.Vary(budget.WithLull(scenario));
    }

    /// <summary>
    /// Adds random faults to a fault-free scenario, and varies its clients, settings and deployment. If <paramref name="budget"/> is null,
    /// the number of faults is not limited.
    /// </summary>
    public static Scenario DrawOrdinary(Scenario scenario, FaultBudget? budget = null)
    {
        var regular = SwarmClients.Vary(WithFaults(scenario, budget));
        if (scenario.Members > 1 && scenario.Choice("swarm priorities") is var priorities && priorities.Below(3) == 0)
            regular = regular with { Priorities = [.. regular.Ids.Select(_ => priorities.Below(3))] };
        var varied = scenario.Choice("swarm regular").Below(16) == 0 ? regular : SwarmWorlds.Vary(regular, budget);
        varied = scenario.Choice("swarm buffers").Below(6) == 0 ? SwarmWorlds.WithSmallBuffers(varied) : varied;
        return Deployments.Vary(SwarmWorlds.WithWitnesses(varied));
    }

    /// <summary>Returns the members, settings and ordinary clients of a seed, without faults.</summary>
    public static Scenario DrawPlain(ulong seed, int? members)
    {
        var (voters, observers) = DrawSize(seed, members);
        var core = Core(seed, voters);
        var times = new RandomStream(seed, "swarm times");
        return new()
        {
            Seed = seed,
            Members = voters,
            Observers = observers,
            Settings = DrawSettings(seed),
            Limits = DrawLimits(seed),
            Drift = Pick(ref times, 0, 50, 200, 1000),
            TimerLateness = TimeSpan.FromMicroseconds(Pick(ref times, 20, 100, 2000)),
            BatchInputs = Pick(ref times, 1, 16, 256),
            Network = Network(seed),
            Disk = Disk(seed),
            Clients = Clients(seed),
            WarmUp = TimeSpan.FromSeconds(2),
            Storm = TimeSpan.FromSeconds(Weighted(ref times, (4, 60), (8, 33), (16, 5), (30, 2))),
            Core = core,
            Others = voters == 1 ? OthersState.Well : Pick(ref times, Enum.GetValues<OthersState>()),
        };
    }

    /// <summary>
    /// Draws the numbers of voters and observers for the given seed. If <paramref name="members"/> is not null, it overrides the number of
    /// voters.
    /// </summary>
    public static (int Voters, int Observers) DrawSize(ulong seed, int? members)
    {
        var size = new RandomStream(seed, "swarm size");
        var voters = members ?? Weighted(ref size, (1, 10), (3, 60), (5, 30));
        var observers = voters > 1 && size.Below(4) == 0 ? 1 + size.Below(2) : 0;
        return (voters, observers);
    }

    /// <summary>Adds special clients and the ordinary faults.</summary>
    private static Scenario WithFaults(Scenario scenario, FaultBudget? budget)
    {
        var voters = scenario.Members;
        var hasQueues = scenario.Choice("swarm queues").Below(3) == 0;
        scenario = hasQueues ? WithQueues(scenario) : WithUnusualClients(scenario);
        if (voters > 1 && scenario.Choice("swarm operator").Below(4) == 0)
            scenario = WithAbsentServers(WithOperator(scenario));
        else if (voters > 1 && scenario.Choice("swarm succession").Below(24) == 0)
            return scenario with { Faults = new SwarmFaults(scenario, budget: budget).DrawStaleLeaders() };
        else if (hasQueues && scenario.Choice("swarm tenures").Below(2) == 0)
            return scenario with { Faults = new SwarmFaults(scenario, budget: budget).DrawForLocks() };
        return scenario with { Faults = new SwarmFaults(scenario, budget: budget).Draw() };
    }

    /// <summary>
    /// Adds spare servers and an operator client that changes the membership. Any server may end up being needed for a majority, so all
    /// servers are put in the core, the set that is healed after the faults. No disk is corrupted, although the operator may wipe one.
    /// </summary>
    public static Scenario WithOperator(Scenario scenario) => scenario with
    {
        Spares = 1 + scenario.Choice("swarm spares").Below(2),
        Settings = scenario.Settings with { ReconfigEnabled = true },
        Clients = [.. scenario.Clients,
            new() { Number = scenario.Clients.Count + 1, Workload = Operator.Name, SessionTimeout = TimeSpan.FromSeconds(4) }],
        Core = [],
        Others = OthersState.Well,
    };

    /// <summary>
    /// In two seeds out of three, picks about half of the servers to stay down during the calm phase, after the faults end.
    /// </summary>
    private static Scenario WithAbsentServers(Scenario scenario)
    {
        var chance = scenario.Choice("swarm absent servers");
        return chance.Below(3) == 0 ? scenario : scenario with { Absent = [.. scenario.Ids.Where(_ => chance.Below(2) == 0)] };
    }

    /// <summary>
    /// Adds clients that contend for locks and leadership. Clocks drift either within the limits that the clients assume, or beyond them.
    /// In the second case only fencing tokens protect the resources.
    /// </summary>
    private static Scenario WithQueues(Scenario scenario)
    {
        var chance = scenario.Choice("swarm contestants");
        var (drift, reckoned) = Pick(
            ref chance, (scenario.Drift, 1000), (scenario.Drift, 1000), (100_000, 100_000), (200_000, 200_000), (300_000, 1000));
        var clients = scenario.Clients.Take(2).ToList();
        var guarded = scenario.Choice("swarm guarded").Below(2) == 0;
        var mixes = scenario.Choice("swarm mixed locks").Below(4) == 0;
        for (var workloads = 1 + chance.Below(2); workloads > 0; workloads--)
        {
            var trade = Pick(ref chance, ["contender", .. LockWorkload.Names]);
            trade = mixes && trade != "contender" ? LockWorkload.Mixer.Name : trade;
            var (session, thinkTime) = (
                TimeSpan.FromSeconds(Pick(ref chance, 2, 2, 4)), TimeSpan.FromMilliseconds(Pick(ref chance, 5, 20, 60)));
            for (var several = 2 + chance.Below(3); several > 0; several--)
                clients.Add(Next(trade, session, thinkTime) with { WritesGuarded = guarded });
        }
        if (scenario.Choice("swarm registrants").Below(2) == 0)
            for (var several = 2; several > 0; several--)
                clients.Add(Next(Registrant.Name, TimeSpan.FromSeconds(2), TimeSpan.FromMilliseconds(20)));
        if (chance.Below(4) == 0)
            clients.Add(Next(Evictor.Name, TimeSpan.FromSeconds(4), TimeSpan.FromMilliseconds(300)));
        var first = chance.Below(3) == 0 ? int.MaxValue - chance.Below(30) : 0;
        return scenario with { Drift = drift, AssumedDrift = reckoned, FirstSequenceNumber = first, Clients = clients };

        ClientPlan Next(string workload, TimeSpan session, TimeSpan thinkTime) =>
            new() { Number = clients.Count + 1, Workload = workload, SessionTimeout = session, ThinkTime = thinkTime };
    }

    /// <summary>
    /// Randomly adds clients with unusual behavior, such as only waiting for watch events, requesting a different session timeout at each
    /// reconnect, or sending requests faster than they read the replies.
    /// </summary>
    private static Scenario WithUnusualClients(Scenario scenario)
    {
        var chance = scenario.Choice("swarm oddities");
        var clients = scenario.Clients.ToList();
        if (chance.Below(3) == 0)
            for (var several = 1 + chance.Below(2); several > 0; several--)
                Join("sleepers", Pick(ref chance, 4, 8), Pick(ref chance, 5, 20, 60));
        if (chance.Below(4) == 0)
            Join(TimeoutNegotiator.Name, 8, 20);
        if (chance.Below(4) == 0)
            Join(SlowReaderClient.Name, Pick(ref chance, 2, 2, 4), 20);
        if (chance.Below(4) == 0)
            for (var several = 2; several > 0; several--)
                Join("syncers", 8, Pick(ref chance, 10, 40));
        return scenario with { Clients = clients };

        void Join(string workload, int session, int think) =>
            clients.Add(Endless(clients.Count + 1, workload, TimeSpan.FromMilliseconds(think), TimeSpan.FromSeconds(session)));
    }

    /// <summary>Returns a client with so many operations that it stays busy for the whole fault phase.</summary>
    public static ClientPlan Endless(int number, string workload, TimeSpan thinkTime, TimeSpan sessionTimeout) =>
        new() { Number = number, Workload = workload, Operations = 1_000_000, ThinkTime = thinkTime, SessionTimeout = sessionTimeout };

    /// <summary>Returns one of the values, each with the same probability.</summary>
    internal static T Pick<T>(ref RandomStream chance, params ReadOnlySpan<T> values) => values[chance.Below(values.Length)];

    /// <summary>Returns one of the values, with a probability in proportion to its weight.</summary>
    internal static T Weighted<T>(ref RandomStream chance, params (T Value, int Weight)[] values)
    {
        var rest = chance.Below(values.Sum(static it => it.Weight));
        var index = 0;
        while (rest >= values[index].Weight)
            rest -= values[index++].Weight;
        return values[index].Value;
    }

    /// <summary>Returns a random majority of the smallest size.</summary>
    private static List<ServerId> Core(ulong seed, int voters)
    {
        var chance = new RandomStream(seed, "swarm core");
        var ids = Enumerable.Range(1, voters).Select(static id => new ServerId((byte)id)).ToList();
        while (ids.Count > voters / 2 + 1)
            ids.RemoveAt(chance.Below(ids.Count));
        return ids;
    }

    public static Settings DrawSettings(ulong seed)
    {
        var chance = new RandomStream(seed, "swarm settings");
        var election = TimeSpan.FromMilliseconds(Pick(ref chance, 150, 300, 500, 1000));
        return new()
        {
            ElectionTimeout = election,
            LeaderlessTimeout = 6 * election,
            HeartbeatInterval = election / Pick(ref chance, 3, 5, 10),
            MinSessionTimeout = TimeSpan.FromSeconds(2),
            MaxSessionTimeout = TimeSpan.FromSeconds(20),
            HandshakeTimeout = TimeSpan.FromSeconds(Pick(ref chance, 2, 10)),
            LinearizableReads = chance.Below(4) == 0,
            ContainerCheckInterval = TimeSpan.FromSeconds(Pick(ref chance, 1, 5)),
            SnapshotEveryEntries = Pick(ref chance, 3, 20, 200, 100_000),
            SnapshotsKept = 1 + chance.Below(3),
            SegmentBytes = Pick(ref chance, 4096, 16_384, 262_144),
        };
    }

    public static Limits DrawLimits(ulong seed)
    {
        var chance = new RandomStream(seed, "swarm limits");
        var frame = Pick(ref chance, 4096, 32_768);
        return Scenario.SmallLimits with
        {
            FrameBytes = frame,
            LogRingEntries = Pick(ref chance, 16, 64, 4096),
            LogRingBytes = Pick(ref chance, 4 * frame + 8192, 512 << 10),
            PeerFrameBytes = Pick(ref chance, frame + 8192, 128 << 10),
            InflightFrames = Pick(ref chance, 1, 4, 64),
            RequestsPerConnection = Pick(ref chance, 2, 50, 1000),
            SnapshotBytesInFlight = Pick(ref chance, 1, 4096, 262_144),
            ZxidCounter = Pick(ref chance, 60u, 255u, uint.MaxValue, uint.MaxValue),
            CachedListBytes = Pick(ref chance, 1, 16, 1024),
            WriteWindowFloor = Pick(ref chance, 64, 4096, 32_768, 32_768),
            HoldsOneState = new RandomStream(seed, "swarm one state").Below(16) == 0,
        };
    }

    private static NetworkPlan Network(ulong seed)
    {
        var chance = new RandomStream(seed, "swarm network");
        var plan = new NetworkPlan
        {
            Datagrams = chance.Below(3) == 0,
            Floor = TimeSpan.FromMicroseconds(Pick(ref chance, 50, 200, 2000, 20_000)),
            Tail = TimeSpan.FromMicroseconds(Pick(ref chance, 50, 500, 5000)),
            BytesPerSecond = Pick(ref chance, 1_000_000, 20_000_000, 1_000_000_000),
            Capacity = Pick(ref chance, 1 << 20, 8 << 20),
        };
        return plan with
        {
            Loss = chance.Below(2) == 0 ? 0 : plan.Datagrams ? Pick(ref chance, 1000, 20_000, 150_000) : Pick(ref chance, 20, 500),
            Duplication = chance.Below(2) == 0 ? 0 : Pick(ref chance, 1000, 50_000),
            Reordering = chance.Below(2) == 0 ? 0 : Pick(ref chance, 1000, 100_000),
            ClientBreaks = chance.Below(2) == 0 ? 0 : Pick(ref chance, 100, 2000),
        };
    }

    private static DiskPlan Disk(ulong seed)
    {
        var chance = new RandomStream(seed, "swarm disk");
        return new()
        {
            Access = TimeSpan.FromMicroseconds(Pick(ref chance, 5, 20, 200)),
            Flush = TimeSpan.FromMicroseconds(Pick(ref chance, 30, 300, 5000)),
            Tail = TimeSpan.FromMicroseconds(Pick(ref chance, 10, 100, 3000)),
            Stalls = Pick(ref chance, 0, 200, 5000),
            Stall = TimeSpan.FromMilliseconds(Pick(ref chance, 20, 200)),
        };
    }

    private static ClientPlan[] Clients(ulong seed)
    {
        var chance = new RandomStream(seed, "swarm clients");
        var workloads = new RandomStream(seed, "swarm workloads");
        var clients = new ClientPlan[1 + chance.Below(6)];
        for (var i = 0; i < clients.Length; i++)
            clients[i] = Endless(
                i + 1, Pick(ref workloads, ["probe", .. Workload.Names]),
                TimeSpan.FromMilliseconds(Pick(ref chance, 2, 20, 100)), TimeSpan.FromSeconds(Pick(ref chance, 2, 4, 8)));
        return clients;
    }
}
