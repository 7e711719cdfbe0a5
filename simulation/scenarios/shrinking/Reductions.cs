namespace Quorate.Simulation.Shrinking;

/// <summary>Creates scenarios that are slightly smaller or simpler than a given one. The largest reductions come first.</summary>
internal static class Reductions
{
    private static readonly int[] OperationCounts = [0, 1, 2, 3, 5, 8, 12, 20, 40, 80, 160, 320, 640, 1280, 2560, 5120, 10_240, 100_000];

    /// <summary>
    /// The number of seeds to try for a reduced scenario, including its own. Removing a client or member renumbers the later ones and so
    /// changes their random streams. The violation may then reproduce only with another seed.
    /// </summary>
    private const int SeedsTried = 4;

    /// <summary>
    /// Splits the faults into chunks of <paramref name="length"/>, starting at index <paramref name="from"/>. Returns one candidate
    /// scenario per chunk, with that chunk removed.
    /// </summary>
    public static List<Scenario> WithoutFaults(Scenario scenario, int from, int length)
    {
        var candidates = new List<Scenario>();
        for (var at = from; at < scenario.Faults.Count; at += length)
            candidates.Add(scenario with { Faults = [.. scenario.Faults.Take(at), .. scenario.Faults.Skip(at + length)] });
        return candidates;
    }

    /// <summary>Returns candidate scenarios that cap the operation count of every client, lowest cap first.</summary>
    public static List<Scenario> FewerOperations(Scenario scenario)
    {
        var most = scenario.Clients.Select(static client => client.Operations).DefaultIfEmpty().Max();
        return [.. OperationCounts.Where(count => count < most).Select(count => WithClients(
            scenario, client => client.Operations <= count ? client : client with { Operations = count }))];
    }

    /// <summary>Returns candidate scenarios in which the client with the given number performs fewer operations.</summary>
    public static List<Scenario> FewerOperations(Scenario scenario, int number) =>
        [.. OperationCounts.Append(scenario.Clients[number - 1].Operations * 3 / 4).Append(scenario.Clients[number - 1].Operations - 1)
            .Where(count => count >= 0 && count < scenario.Clients[number - 1].Operations)
            .Order()
            .Select(count => WithClients(scenario, client => client.Number == number ? client with { Operations = count } : client))];

    /// <summary>
    /// Returns candidate scenarios that each remove one client (starting with the last), or halve the process count of one client fleet.
    /// </summary>
    public static List<Scenario> FewerClients(Scenario scenario) =>
    [
        .. Enumerable.Range(1, scenario.Clients.Count).Reverse().SelectMany(gone => Reseeded(WithoutClient(scenario, gone))),
        .. scenario.Clients.Where(static fleet => fleet.Count > 1)
            .Select(fleet => WithClients(scenario, client => client == fleet ? client with { Count = client.Count / 2 } : client)),
    ];

    /// <summary>
    /// Returns candidate scenarios with fewer .NET client tasks. Each removes either one kind of task from all clients, or one task from
    /// one client. Every client keeps at least one task.
    /// </summary>
    public static List<Scenario> FewerTasks(Scenario scenario)
    {
        var candidates = new List<Scenario>();
        foreach (var kind in Enum.GetValues<DotnetTaskKind>())
            if (scenario.Clients.Any(client => HasOthers(client, kind)))
                candidates.AddRange(Reseeded(WithClients(scenario, client =>
                    HasOthers(client, kind) ? client with { Tasks = [.. client.Tasks.Where(task => task != kind)] } : client)));
        foreach (var program in scenario.Clients.Where(static client => client.Tasks.Count > 1))
            foreach (var gone in Enumerable.Range(0, program.Tasks.Count).Reverse())
                candidates.Add(WithClients(scenario, client =>
                    client == program ? client with { Tasks = [.. client.Tasks.Where((_, position) => position != gone)] } : client));
        return candidates;

        static bool HasOthers(ClientPlan client, DotnetTaskKind kind) =>
            client.Tasks.Contains(kind) && client.Tasks.Any(task => task != kind);
    }

    /// <summary>
    /// Returns candidate scenarios with fewer voters or observers. If the core (the majority that is healed after the faults) becomes too
    /// small, the voters with the lowest ids are added to it.
    /// </summary>
    public static List<Scenario> FewerMembers(Scenario scenario)
    {
        var candidates = new List<Scenario>();
        for (var members = 1; members <= scenario.Members; members += members == 1 ? 2 : 1)
            for (var observers = 0; observers <= scenario.Observers; observers++)
                if (members < scenario.Members || observers < scenario.Observers)
                    candidates.AddRange(Reseeded(WithMembers(scenario, members, observers)));
        return candidates;
    }

    /// <summary>Resets settings, limits and properties to their defaults. Values that are zero stay zero.</summary>
    public static List<Scenario> WithDefaults(Scenario scenario)
    {
        var defaults = new Scenario();
        var limits = ResetEach(Knobs.Limits, scenario.Limits, defaults.Limits).Select(limits => scenario with { Limits = limits });
        var settings =
            ResetEach(Knobs.Settings, scenario.Settings, defaults.Settings).Select(settings => scenario with { Settings = settings });
        var network = ResetEach(Knobs.Network, scenario.Network, defaults.Network).Select(network => scenario with { Network = network });
        var disk = ResetEach(Knobs.Disk, scenario.Disk, defaults.Disk).Select(disk => scenario with { Disk = disk });
        return
        [
            scenario with
            {
                Settings = ResetAll(Knobs.Settings, scenario.Settings, defaults.Settings),
                Limits = ResetAll(Knobs.Limits, scenario.Limits, defaults.Limits),
                Network = ResetAll(Knobs.Network, scenario.Network, defaults.Network),
                Disk = ResetAll(Knobs.Disk, scenario.Disk, defaults.Disk),
            },
            scenario with { Others = OthersState.Well }, scenario with { Core = [] }, scenario with { HasLongCalm = false },
            scenario with { ChecksBaseline = false },
            scenario with { Absent = [] }, scenario with { NextSettings = null }, scenario with { NextLimits = null },
            scenario with { Links = [] }, .. scenario.Links.Select(link => scenario with { Links = [.. scenario.Links.Except([link])] }),
            scenario with { Zones = [] }, WithClients(scenario, static client => client with { Zone = 1 }),
            WithClients(scenario, static client => client with { WritesGuarded = false }),
            WithClients(scenario, static client => client with { Habit = default }),
            WithClients(scenario, static client => client with { Witness = default }),
            scenario with { ZooKeeper = null }, scenario with { OtherZooKeeper = null },
            .. Simpler(scenario.ZooKeeper).Select(plan => scenario with { ZooKeeper = plan }),
            .. Simpler(scenario.OtherZooKeeper).Select(plan => scenario with { OtherZooKeeper = plan }),
            .. limits, .. settings, .. network, .. disk, .. ResetEach(Knobs.Process, scenario, defaults),
        ];
    }

    /// <summary>Removes random variation: latencies become constant, clocks exact and timers punctual.</summary>
    public static List<Scenario> WithoutVariation(Scenario scenario)
    {
        var (network, disk) = (scenario.Network with { Tail = default }, scenario.Disk with { Tail = default, Stalls = 0 });
        var steady = scenario with { Network = network, Disk = disk, Drift = 0, TimerLateness = default };
        // Try other seeds only if there was variation to remove. Otherwise the shrinker could loop forever, changing nothing but the seed.
        var others = ScenarioText.Print(steady) == ScenarioText.Print(scenario) ? [] : Reseeded(steady);
        return [.. others, scenario with { Network = network }, scenario with { Disk = disk }, scenario with { Drift = 0 },
            scenario with { TimerLateness = default }];
    }

    /// <summary>
    /// Returns candidate scenarios that each halve a duration, round a fault's start time, or remove one of a fault's targets.
    /// </summary>
    public static List<Scenario> Shorter(Scenario scenario)
    {
        // The calm keeps its length. It is the deadline for recovery, and with a shorter one the scenario could fail even after a fix.
        List<Scenario> candidates = scenario.HasPrograms ? [] :
        [
            scenario with { Storm = Half(scenario.Storm) },
            scenario with { WarmUp = Half(scenario.WarmUp) },
        ];
        return [.. candidates, .. scenario.Faults.SelectMany((fault, i) => Smaller(fault).Select(smaller => With(scenario, i, smaller)))];
    }

    private static IEnumerable<Fault> Smaller(Fault fault)
    {
        if (fault.Lasts)
            yield return fault with { Duration = Half(fault.Duration) };
        foreach (var unit in (int[])[1000, 100, 10])
            yield return fault with { At = TimeSpan.FromMilliseconds(Math.Round(fault.At.TotalMilliseconds / unit) * unit) };
        foreach (var target in fault.Targets.Count > 1 ? fault.Targets : [])
            yield return fault with { Targets = [.. fault.Targets.Where(other => other != target)] };
        foreach (var target in fault.Receivers.Count > 1 ? fault.Receivers : [])
            yield return fault with { Receivers = [.. fault.Receivers.Where(other => other != target)] };
    }

    private static IEnumerable<ZooKeeperPlan> Simpler(ZooKeeperPlan? plan) => plan is null ? [] : ResetEach(Knobs.ZooKeeper, plan, new());

    /// <summary>
    /// Returns copies of the given record: first one with all options reset to their defaults, then one per option with only that option
    /// reset.
    /// </summary>
    private static IEnumerable<T> ResetEach<T>(Knob<T>[] knobs, T record, T defaults) =>
        [ResetAll(knobs, record, defaults), .. knobs.Select(knob => Reset(knob, record, defaults))];

    private static T ResetAll<T>(Knob<T>[] knobs, T record, T defaults) =>
        knobs.Aggregate(record, (record, knob) => Reset(knob, record, defaults));

    private static T Reset<T>(Knob<T> knob, T record, T defaults) =>
        knob.Get(record) is "0" or "0s" ? record : knob.Set(record, knob.Get(defaults));

    private static IEnumerable<Scenario> Reseeded(Scenario scenario) =>
        Enumerable.Range(0, SeedsTried).Select(offset => scenario with { Seed = scenario.Seed + (ulong)offset });

    /// <summary>Halves a time and rounds it to seconds or milliseconds, but never to zero, since a fault needs a duration.</summary>
    private static TimeSpan Half(TimeSpan span) =>
        TimeSpan.FromMilliseconds(
            span >= TimeSpan.FromSeconds(2) ? (long)span.TotalSeconds / 2 * 1000 : Math.Max(1, (long)span.TotalMilliseconds / 2));

    private static Scenario With(Scenario scenario, int place, Fault fault) =>
        scenario with { Faults = [.. scenario.Faults.Select((other, i) => i == place ? fault : other)] };

    private static Scenario WithClients(Scenario scenario, Func<ClientPlan, ClientPlan> change) =>
        scenario with { Clients = [.. scenario.Clients.Select(change)] };

    private static Scenario WithoutClient(Scenario scenario, int gone) => scenario with
    {
        Clients = [.. scenario.Clients.Where(client => client.Number != gone).Select((client, i) => client with { Number = i + 1 })],
        Faults = MapTargets(scenario.Faults, target => target.Kind != FaultTargetKind.Client || target.Number < gone
            ? target
            : target.Number == gone ? null : FaultTarget.Client(target.Number - 1)),
    };

    /// <summary>
    /// Changes the member count. Voters keep the lowest ids, observers follow, and faults on removed members are dropped.
    /// </summary>
    private static Scenario WithMembers(Scenario scenario, int members, int observers)
    {
        var core = scenario.Core.Where(id => id.Value <= members).ToList();
        for (var id = 1; id <= members && core.Count <= members / 2; id++)
            if (!core.Contains(new((byte)id)))
                core.Add(new((byte)id));
        return scenario with
        {
            Members = members,
            Observers = observers,
            Core = [.. core.OrderBy(static id => id.Value)],
            Others = members == 1 ? OthersState.Well : scenario.Others,
            Faults = MapTargets(scenario.Faults, target => target.Kind != FaultTargetKind.Member || target.Number <= members
                ? target
                : target.Number > scenario.Members && target.Number - scenario.Members <= observers
                    ? FaultTarget.Member(new((byte)(target.Number - scenario.Members + members)))
                    : null),
        };
    }

    /// <summary>
    /// Applies <paramref name="change"/> to the targets and receivers of every fault, dropping those that map to null. Removes a fault that
    /// is left with no targets, or with no receivers if it needs them.
    /// </summary>
    private static List<Fault> MapTargets(IReadOnlyList<Fault> faults, Func<FaultTarget, FaultTarget?> change) =>
    [
        .. faults.Select(fault => fault with { Targets = Changed(fault.Targets, change), Receivers = Changed(fault.Receivers, change) })
            .Where(static fault => fault.Targets.Count > 0 && (fault.Receivers.Count > 0 || !fault.HasTwoSides)),
    ];

    private static List<FaultTarget> Changed(IReadOnlyList<FaultTarget> targets, Func<FaultTarget, FaultTarget?> change) =>
        [.. targets.Select(change).OfType<FaultTarget>()];
}
