namespace Quorate.Simulation;

/// <summary>
/// A complete description of a simulated world: its members and clients, their behaviour, and all faults with their times. Everything else,
/// such as latencies, follows from the seed through named random streams. The swarm expands a seed to a scenario, and the scenario can then
/// be replayed without the swarm.
/// </summary>
internal sealed record Scenario
{
    /// <summary>The maximum number of voters, and also of observers and of spares.</summary>
    public const int MembersMax = 32;

    /// <summary>The maximum number of processes in a fleet (a group of identical clients).</summary>
    public const int FleetMax = 10_000;

    public ulong Seed { get; init; } = 1;

    /// <summary>The number of voters. Their ids begin with 1.</summary>
    public int Members { get; init; } = 3;

    /// <summary>The number of observers. Their ids follow those of the voters.</summary>
    public int Observers { get; init; }

    /// <summary>The number of spare servers with empty disks, which a reconfig can add. Their ids follow those of the observers.</summary>
    public int Spares { get; init; }

    /// <summary>The settings of all members, except for the id and the list of members.</summary>
    public Settings Settings { get; init; } = new();

    /// <summary>The leader election priority of each server, in id order. Servers beyond the end of the list have priority 0.</summary>
    public IReadOnlyList<int> Priorities { get; init; } = [];

    /// <summary>
    /// Per-member overrides of the server.N configuration lines: member <c>Reader</c> is configured with <c>Line</c> instead of that
    /// server's default addresses.
    /// </summary>
    public IReadOnlyList<(ServerId Reader, EnsembleMember Line)> Lines { get; init; } = [];

    public Limits Limits { get; init; } = SmallLimits;

    /// <summary>The settings that a member uses after its first restart, as in a rolling config change; null if unchanged.</summary>
    public Settings? NextSettings { get; init; }

    /// <summary>The limits that a member uses after its first restart; null if unchanged.</summary>
    public Limits? NextLimits { get; init; }

    /// <summary>The maximum drift of the clocks, in parts per million.</summary>
    public int Drift { get; init; } = 200;

    /// <summary>The bound on clock drift that lock clients assume when they compute their leases, in parts per million.</summary>
    public int AssumedDrift { get; init; } = 1000;

    /// <summary>
    /// The initial sequence counter of each container znode. A high value makes lock queues run out of sequence numbers early.
    /// </summary>
    public int FirstSequenceNumber { get; init; }

    /// <summary>The average delay with which a process's timers fire.</summary>
    public TimeSpan TimerLateness { get; init; } = TimeSpan.FromMicroseconds(100);

    /// <summary>
    /// The fixed CPU time of a batch. This default and the next three come from the measurements in bench/docs/simulator.md.
    /// </summary>
    public TimeSpan BatchTime { get; init; } = TimeSpan.FromMicroseconds(16);

    /// <summary>The additional time for each input of a batch.</summary>
    public TimeSpan InputTime { get; init; } = TimeSpan.FromTicks(14);

    /// <summary>The additional CPU time for each client or member that a batch sends data to. It models the socket system calls.</summary>
    public TimeSpan SendTime { get; init; } = TimeSpan.FromMicroseconds(9);

    /// <summary>The additional CPU time per 1,000 bytes that the kernel touches (kernel/docs/design/limits.md#work).</summary>
    public TimeSpan WorkTime { get; init; } = TimeSpan.FromTicks(2);

    /// <summary>The time to accept and close a client socket. Every connection attempt costs this, even an abandoned one.</summary>
    public TimeSpan AcceptTime { get; init; } = TimeSpan.FromMicroseconds(15);

    /// <summary>The time to set up an admitted connection. Its session and requests are charged separately, per batch.</summary>
    public TimeSpan ConnectionTime { get; init; } = TimeSpan.FromMicroseconds(30);

    /// <summary>The additional CPU time for a mutual TLS handshake. It is charged in two steps, one round trip apart.</summary>
    public TimeSpan TlsTime { get; init; } = TimeSpan.FromMicroseconds(3560);

    /// <summary>Whether clients connect with TLS.</summary>
    public bool Tls { get; init; }

    /// <summary>Whether audit logging is enabled on the members.</summary>
    public bool HasAuditLog { get; init; } = true;

    /// <summary>The factor by which the CPU times above are multiplied for members.</summary>
    public int Slowdown { get; init; } = 1;

    /// <summary>The maximum number of inputs in a batch.</summary>
    public int BatchInputs { get; init; } = 256;

    /// <summary>The number of consecutive failed starts after which the simulator stops restarting a member.</summary>
    public int FailedStartsMax { get; init; } = 3;

    public NetworkPlan Network { get; init; } = new();

    /// <summary>The network zone of each server, in id order. Servers beyond the end of the list are in zone 1.</summary>
    public IReadOnlyList<int> Zones { get; init; } = [];

    /// <summary>Overrides of the latency and bandwidth in <see cref="Network"/> for particular pairs of zones.</summary>
    public IReadOnlyList<ZoneLink> Links { get; init; } = [];

    public DiskPlan Disk { get; init; } = new();

    /// <summary>The ZooKeeper cluster whose data the voters and observers take over, or null if they start with empty disks.</summary>
    public ZooKeeperPlan? ZooKeeper { get; init; }

    /// <summary>
    /// The ZooKeeper data that a second, unrelated cluster starts from. The second cluster is simulated only if a stranger or swap fault
    /// needs it.
    /// </summary>
    public ZooKeeperPlan? OtherZooKeeper { get; init; }

    public IReadOnlyList<ClientPlan> Clients { get; init; } = [];

    /// <summary>
    /// One plan per client process: first <see cref="Clients"/>, then the extra processes of each client with a count above 1. Extra
    /// process i of client n is numbered n + i × <c>Clients.Count</c>.
    /// </summary>
    public IEnumerable<ClientPlan> Processes => Clients.Concat(Clients.SelectMany(fleet =>
        Enumerable.Range(1, fleet.Count - 1).Select(i => fleet with { Number = fleet.Number + i * Clients.Count })));

    public IReadOnlyList<Fault> Faults { get; init; } = [];

    /// <summary>The events that must occur, so that the scenario tests what it was written for.</summary>
    public IReadOnlyList<Expectation> Expectations { get; init; } = [];

    /// <summary>The names of planted bugs, each of which makes the scenario fail. Only quorate-planted-bugs checks them.</summary>
    public IReadOnlyList<string> FailsWith { get; init; } = [];

    /// <summary>The duration of the first phase, without faults.</summary>
    public TimeSpan WarmUp { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>The duration of the phase with faults.</summary>
    public TimeSpan Storm { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The time that the healthy majority gets to converge after the storm.</summary>
    public TimeSpan Calm { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Whether the calm phase is extended until any election timeouts that were raised during the faults should be back to normal.
    /// </summary>
    public bool HasLongCalm { get; init; }

    /// <summary>Whether the run ends with the <see cref="Baseline"/> check.</summary>
    public bool ChecksBaseline { get; init; }

    /// <summary>
    /// The majority of members that is healed in the calm phase and must then make progress. <see cref="FaultAtlas"/> limits the disk
    /// corruption that these members may suffer.
    /// </summary>
    /// <remarks>The core matters only in the calm phase. By default all members belong to it.</remarks>
    public IReadOnlyList<ServerId> Core { get => field.Count > 0 ? field : [.. Ids]; init; } = [];

    /// <summary>The state of the members outside <see cref="Core"/> during the calm phase.</summary>
    public OthersState Others { get; init; }

    /// <summary>
    /// In a run with reconfigs, the servers that are kept down during the calm phase unless they are needed for a quorum.
    /// </summary>
    public IReadOnlyList<ServerId> Absent { get; init; } = [];

    /// <summary>The number of servers: voters, observers and spares.</summary>
    public int Servers => Members + Observers + Spares;

    /// <summary>Whether the scenario runs user code. The code then decides how long each phase lasts.</summary>
    public bool HasPrograms => Clients.Any(static client => client.Program is not null);

    /// <summary>
    /// Whether all clocks stay within <see cref="AssumedDrift"/>. If so, a client must never act as the holder of a lock that it has lost.
    /// </summary>
    public bool IsWithinBound =>
        Drift <= AssumedDrift && Faults.All(fault => fault.Kind != FaultKind.Rate || Math.Abs(fault.Amount) <= AssumedDrift);

    /// <summary>
    /// Whether the run checks that a holder stops before the next one starts. That requires clocks within the drift bound, and that no
    /// client deletes another's lock znode, because a holder always learns of such a deletion late.
    /// </summary>
    public bool ChecksStaleHolders => IsWithinBound && !HasEvictions;

    /// <summary>Whether clients contend for locks or leadership.</summary>
    public bool HasQueues => Clients.Any(static client => LockWorkload.Of(client.Workload) is not null);

    /// <summary>Whether a client runs the .NET client and its recipes.</summary>
    public bool HasDotnetClients => Clients.Any(static client => client.Workload == DotnetComputer.Workload);

    /// <summary>Whether a client evicts lock holders and waiters by deleting their znodes.</summary>
    public bool HasEvictions => Clients.Any(static client => client.Workload == Evictor.Name);

    /// <summary>Whether a reconfig or the autopilot may change members or roles. A wipe changes only a disk id.</summary>
    public bool ChangesMembers => Settings.Autopilot || Clients.Any(static client => client.Workload == Operator.Name);

    /// <summary>Whether machines are replaced without regard to the core.</summary>
    public bool HasReplacements => Has(FaultKind.Replace, FaultKind.Reimage);

    public bool HasStrangers => Has(FaultKind.Stranger, FaultKind.Swap);

    public bool HasMoves => Has(FaultKind.Move, FaultKind.Clone);

    /// <summary>Whether a restore, import or export may replace the original cluster with a new one.</summary>
    public bool HasCutovers => Has(FaultKind.Restore, FaultKind.Import, FaultKind.Export);

    public IEnumerable<ServerId> Ids => Enumerable.Range(1, Servers).Select(static id => new ServerId((byte)id));

    /// <summary>Reduced server limits, so that many simulated clusters fit into the memory of one process.</summary>
    public static Limits SmallLimits { get; } = new()
    {
        FrameBytes = 32 << 10,
        IdentityBytes = 4 << 10,
        LogRingBytes = 256 << 10,
        LogRingEntries = 1 << 12,
        PeerFrameBytes = 128 << 10,
        InflightBytes = 1 << 20,
        RequestBytesPerConnection = 1 << 20,
        SnapshotBytesInFlight = 256 << 10,
        UncommittedBytes = 4 << 20,
        Connections = 1000,
        Sessions = 10_000,
    };

    /// <summary>Returns the random stream with the given name, derived from the seed, for use in generating the scenario.</summary>
    public RandomStream Choice(string name) => new(Seed, name);

    public int ZoneOf(int node) => node >= Servers ? Clients[node - Servers].Zone : node < Zones.Count ? Zones[node] : 1;

    /// <summary>
    /// Returns the IP address of the client on the given network node, and the identities that a server's host authenticates it as.
    /// </summary>
    public (string Address, Checking.ProvenIdentity[] Verified) OriginOf(int node) => (
        Clients[node - Servers].Address ?? string.Create(CultureInfo.InvariantCulture, $"10.1.0.{node}"),
        Clients[node - Servers].Identity.Split(':', 2) is [var scheme, var id] ? [new(scheme, id)] : []);

    /// <summary>Returns why the scenario cannot run, or null if it can.</summary>
    public string? Check()
    {
        var core = Core.Distinct().Count();
        if (Core.Any(id => id.Value > Servers || id.Value == 0) || Core.Count(id => id.Value <= Members) <= Members / 2
            || core != Core.Count)
            return $"the core {string.Join(',', Core)} is not a majority of {Members} members";
        var hasOperator = ChangesMembers && !Settings.Autopilot;
        var mayBeAbsent = hasOperator && Others == OthersState.Well && Absent.All(Ids.Contains);
        if (Absent.Count > 0 && !mayBeAbsent)
            return "absent= needs servers that exist, others=well, and a client with workload=operator";
        foreach (var fault in Faults)
        {
            foreach (var target in fault.Targets.Concat(fault.Receivers))
                if ((target.Kind == FaultTargetKind.Member && (target.Number < 1 || target.Number > Servers))
                    || (target.Kind == FaultTargetKind.Client && (target.Number < 1 || target.Number > Clients.Count)))
                    return $"{target} does not exist: {FaultText.Print(fault)}";
            if (fault.AffectsFrames && !Network.Datagrams)
                return $"frames can be lost or reordered only with datagrams=yes: {FaultText.Print(fault)}";
            if (fault.AffectsFrames
                && fault.Targets.Concat(fault.Receivers)
                    .Any(static target => target.Kind is FaultTargetKind.Client or FaultTargetKind.Clients))
                return $"frames can be selected by kind only between members: {FaultText.Print(fault)}";
            if (fault.IsCorruption && (!fault.IsEffectKnown || ChangesMembers)
                && fault.Targets.Any(target => target.Kind != FaultTargetKind.Member || Core.Contains(new((byte)target.Number))))
                return "the only corruption allowed on core members is journal or snapshot rot, "
                    + $"and only if the membership does not change: {FaultText.Print(fault)}";
        }
        foreach (var client in Clients)
            if (client.Program is null && !WorkloadFactory.Workloads.Contains(client.Workload))
                return $"unknown workload {client.Workload}. Known workloads: {string.Join(", ", WorkloadFactory.Workloads)}";
        foreach (var client in Clients)
            if (client.WritesGuarded && LockWorkload.Of(client.Workload) is null)
                return $"client {client.Number} cannot use guarded writes, because only these workloads hold locks: "
                    + $"{string.Join(", ", LockWorkload.Names)}";
        if (Faults.Any(static it => it.Kind == FaultKind.Restore) && Clients.Any(static it => it is { Workload: "probe", Program: null }))
            return "a restore loses writes, which the probe workload reports: choose another workload";
        if ((CheckMigrations() ?? CheckMoves() ?? CheckAutopilot() ?? CheckDotnetClients()) is { } problem)
            return problem;
        if (HasReplacements && (Members < 3 || ChangesMembers || ZooKeeper is not null || Others != OthersState.Well))
            return "replace and reimage need three or more members, others=well, and no reconfigs, autopilot or zookeeper";
        if (Drift is < 0 or >= 1_000_000 || AssumedDrift is < 0 or >= 1_000_000)
            return "drift and reckoned must be from 0 to 999999ppm";
        if (Faults.Any(static fault => fault is { Kind: FaultKind.Rate, Amount: <= -1_000_000 or >= 1_000_000 }))
            return "a rate must be from -999999ppm to 999999ppm";
        if (Slowdown < 1 || BatchInputs < 1 || Clients.Any(static it => it.NameCount < 1)
            || Links.Select(static link => link.Plan).Append(Network).Any(static it => it.BytesPerSecond < 1) || Disk.BytesPerSecond < 1)
            return "inputs, names, slowdown and bandwidth must be at least 1";
        if (Clients.FirstOrDefault(static it => it.ThinkTime < TimeSpan.FromMilliseconds(1)) is { } hasty)
            return $"client {hasty.Number} must think for at least 1ms";
        foreach (var client in Clients)
            if (client.Count != 1 && (client.Count is < 1 or > FleetMax || !FleetClient.Runs(client) || client.Witness != default))
                return $"client {client.Number} is not a valid fleet: use 1 to {FleetMax} providers, consumers or waiters, and no witness";
            else if (client.Start < TimeSpan.Zero || client.Start + client.Spread > WarmUp + Storm)
                return $"client {client.Number} must start before the storm ends";
            else if (client.WriteBytes < 0 || client.WriteBytes > Limits.FrameBytes)
                return $"the data size (bytes=) of client {client.Number} must fit in a frame";
            else if (client.SessionTimeout.TotalMilliseconds is < 1 or > int.MaxValue)
                return $"the session timeout of client {client.Number} must be from 1ms to 24 days";
        foreach (var expectation in Expectations)
            if (!Expectation.Names.Contains(expectation.What))
                return $"unknown expectation {expectation.What}. Known expectations: {string.Join(", ", Expectation.Names)}";
        if ((Faults.Any(static fault => fault.Kind == FaultKind.Reconfig) || (Spares > 0 && !Settings.Autopilot))
            && !(ChangesMembers && Settings.ReconfigEnabled && Servers > 1))
            return "spares and reconfigs need several servers, a client with workload=operator, and settings reconfig=yes";
        try
        {
            _ = (Limits.Validated(), NextLimits?.Validated());
            foreach (var id in Ids)
                _ = (SettingsOf(id).Validated(), SettingsOf(id, NextSettings).Validated());
        }
        catch (ArgumentException e)
        {
            return e.Message;
        }
        return null;
    }

    /// <summary>
    /// The newest release's format version. In an upgrade scenario this is a test-only future version, and the real release plays the
    /// previous one.
    /// </summary>
    public uint NewestFormat => Has(FaultKind.Downgrade) ? FormatVersion.ForTests : FormatVersion.Newest;

    /// <summary>
    /// Returns the settings of the given server. A spare's configuration lists the members and the spare itself, whereas the members'
    /// configurations list no spares.
    /// </summary>
    /// <param name="id">The server.</param>
    /// <param name="common">The settings of all members, or null for <see cref="Settings"/>.</param>
    public Settings SettingsOf(ServerId id, Settings? common = null) => (common ?? Settings) with
    {
        Id = id,
        Priority = Priorities.ElementAtOrDefault(id.Value - 1),
        FourLetterWordsAllowed = ["*"],
        SuperDigest = ChangesMembers ? Operator.SuperDigest : Settings.SuperDigest,
        Ensemble = Servers == 1
            ? []
            : [.. Ids.Where(one => one == id || one.Value <= Members + Observers).Select(one => LineOf(id, one) with
            {
                IsObserver = one.Value > Members && one.Value <= Members + Observers,
            })],
    };

    private string? CheckMigrations()
    {
        if (ZooKeeper is { IsValid: false } || OtherZooKeeper is { IsValid: false })
            return "a zookeeper needs an epoch from 1 to 1048576, and up to 100000 transactions: 8 more than its elections and orphans";
        if (ZooKeeper is not null && (HasCutovers || Has(FaultKind.Downgrade)))
            return "members that take over from a zookeeper cannot restore, import, export or downgrade";
        if (ZooKeeper is not null && Settings.ReadOnlyMode)
            return "the model does not know a zookeeper's state until the first leader is elected, so readOnly must be off";
        if (Has(FaultKind.Export) && Has(FaultKind.Backup, FaultKind.Restore, FaultKind.Import, FaultKind.Downgrade))
            return "a scenario with an export cannot back up, restore, import or downgrade";
        return null;
    }

    private string? CheckMoves()
    {
        var hasOperator = Settings.ReconfigEnabled && Clients.Any(static client => client.Workload == Operator.Name);
        var hasOtherAddresses = Settings.Autopilot || ZooKeeper is not null || HasCutovers || HasStrangers;
        if (HasMoves && (Servers == 1 || !hasOperator || hasOtherAddresses))
            return "move and clone need what a reconfig needs, and cannot be combined with the autopilot or other clusters";
        return null;
    }

    private string? CheckAutopilot()
    {
        if (!Settings.Autopilot)
            return Has(FaultKind.Want, FaultKind.NewDisk, FaultKind.OldDisk) ? "want, newDisk and oldDisk need autopilot=yes" : null;
        if (Servers == 1 || ZooKeeper is not null || HasCutovers || HasStrangers || Has(FaultKind.Reconfig))
            return "the autopilot needs several servers, and cannot be combined with reconfigs or other clusters";
        if (Faults.FirstOrDefault(fault => fault.Wanted.Select(static line => line.Id).Except(Ids).Any()) is { } wrong)
            return $"a wanted server does not exist: {FaultText.Print(wrong)}";
        return null;
    }

    private string? CheckDotnetClients()
    {
        if (HasDotnetClients && HasCutovers)
            return "the checkers of the workload dotnet cannot follow a restore, an import or an export";
        foreach (var client in Clients)
            if (client.Workload != DotnetComputer.Workload && client.Tasks.Count > 0)
                return $"client {client.Number} cannot have tasks, because only the workload dotnet runs them";
            else if (client.Workload == DotnetComputer.Workload && (client.Tasks.Count == 0 || client.Witness != WitnessKind.None))
                return $"client {client.Number} needs tasks, as in tasks=calls,lock, and cannot have a witness";
            else if (client.RequestTimeout <= TimeSpan.Zero)
                return $"the request timeout of client {client.Number} must be positive";
        return null;
    }

    private bool Has(params FaultKind[] kinds) => Faults.Any(fault => kinds.Contains(fault.Kind));

    private EnsembleMember LineOf(ServerId reader, ServerId id) =>
        Lines.FirstOrDefault(it => it.Reader == reader && it.Line.Id == id).Line ?? AddressBook.LineAt(subnet: 0, id);
}

/// <summary>The state of the members outside the core in the calm phase.</summary>
internal enum OthersState
{
    /// <summary>The members outside the core are healthy, too.</summary>
    Well,
    /// <summary>The members outside the core are down.</summary>
    Down,
    /// <summary>The members outside the core run, but can neither send nor receive.</summary>
    CutOff,
    /// <summary>The members outside the core can send, but receive nothing.</summary>
    OnlySends,
    /// <summary>The members outside the core can receive, but cannot send.</summary>
    OnlyReceives,
}

/// <summary>A client and its workload.</summary>
internal sealed record ClientPlan
{
    /// <summary>The number of the client, from 1. Scenarios write it as c1.</summary>
    public required int Number { get; init; }

    /// <summary>The name of the workload: probe, or one of <see cref="Actors.Workload.Names"/>.</summary>
    public string Workload { get; init; } = "probe";

    public int Zone { get; init; } = 1;

    /// <summary>The IP address of the client's computer, or null for one in 10.1.0.0/24.</summary>
    public string? Address { get; init; }

    /// <summary>The identity that servers authenticate this client as, such as x509:CN=bob; empty for none.</summary>
    public string Identity { get; init; } = "";

    /// <summary>The requests that the "script" workload sends.</summary>
    public IReadOnlyList<ScriptedRequest> Script { get; init; } = [];

    /// <summary>
    /// The number of identical client processes. More than one form a fleet, which shares its network links and is hit by faults as a
    /// whole.
    /// </summary>
    public int Count { get; init; } = 1;

    /// <summary>The earliest time at which a process starts.</summary>
    public TimeSpan Start { get; init; }

    /// <summary>The time after <see cref="Start"/> within which each process starts.</summary>
    public TimeSpan Spread { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The machine's name if this client runs user code, or null if it runs a built-in workload.</summary>
    public string? Program { get; init; }

    /// <summary>The number of operations. After the last, the client only keeps its session alive.</summary>
    public int Operations { get; init; } = 1000;

    /// <summary>
    /// The number of distinct child names that the client uses under a znode. Few names cause frequent conflicts between clients; many
    /// names cause many watches and long child lists.
    /// </summary>
    public int NameCount { get; init; } = 3;

    /// <summary>The client-side limit on outstanding requests, for workloads that run recipes.</summary>
    public int MaxOutstandingRequests { get; init; } = 10_000;

    /// <summary>The mean time between a reply and the next request.</summary>
    public TimeSpan ThinkTime { get; init; } = TimeSpan.FromMilliseconds(10);

    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromSeconds(8);

    /// <summary>The tasks of the "dotnet" workload. They share one session.</summary>
    public IReadOnlyList<DotnetTaskKind> Tasks { get; init; } = [];

    /// <summary>The request timeout of the "dotnet" workload.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Whether the client writes while it holds a lock, using transactions that fail if its lock znode is gone.</summary>
    public bool WritesGuarded { get; init; }

    /// <summary>The requests that a contender sends while it holds a lock.</summary>
    public HolderHabit Habit { get; init; }

    /// <summary>
    /// The kind of witness on the client's machine: a process that closes the client's session once the client has exited. The witness
    /// survives when the client process is killed, but not when the machine crashes.
    /// </summary>
    public WitnessKind Witness { get; init; }

    /// <summary>The data size in bytes: per write for the flooder workload, or per znode for the filler workload.</summary>
    public int WriteBytes { get; init; }

    /// <summary>The service guarantee that <see cref="Checking.LoadRecovery"/> checks for this client.</summary>
    public Promise Promise { get; init; }
}

/// <summary>
/// The level of service that a client with a steady background load must receive during and after an overload or a fault.
/// </summary>
internal enum Promise
{
    /// <summary>No guarantee: the client is not part of the steady load.</summary>
    None,
    /// <summary>The client is served again within a time limit after the disturbance.</summary>
    Recovers,
    /// <summary>
    /// In addition to recovering, the client keeps its connection and gets replies to its pings. Only an injected fault may delay its other
    /// requests.
    /// </summary>
    Stays,
}

/// <summary>
/// The kind of request that a client sends while it holds a lock. This matters because only replies that the leader has confirmed may
/// extend the client's lease.
/// </summary>
internal enum HolderHabit
{
    /// <summary>Only the pings of the client.</summary>
    Pings,
    /// <summary>Reads, which any member answers.</summary>
    Reads,
    /// <summary>Syncs, which the leader confirms.</summary>
    Syncs,
}
